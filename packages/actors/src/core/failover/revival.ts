// A thread that stands in for lost ones makes their actors again: those of which enough was kept (checkpoints.ts).
//
// Invariants: what is made again has a higher epoch than before. With its checkpoint an actor goes on; without, it
// begins anew, and its children end with its old life. One that is quarantined is not made again. Nothing is made again
// that lives, or that another heir makes again. Whoever is told that all is done has been told before where those are
// that live elsewhere.

// Why that holds, whoever else is lost meanwhile:
// - It begins when every survivor has noticed the loss, so that it has read all that the lost one had sent, and then
//   spoken: of what it hosts, has given away and not heard of, or knows of where it has gone. A move raises the epoch,
//   so who has spoken early of an actor that has gone on has spoken of it with too low an epoch, but it was then, and
//   is therefore, alive. One that was lost before it could speak has left its vault instead.
// - Of an actor that several lost threads have in their vaults, the one with the highest epoch makes its heir the one
//   who revives it. So each heir looks at the others' vaults: as late as it can, but in any case before it speaks to
//   such an heir, as that one waits for that, and empties them when it is done (`#look`). An heir that came when this
//   one had begun is spoken to only when this one is done, as it does wait for it, and this one not for that. Any other
//   is spoken to at once. So nobody waits in a circle.
// - An heir that is lost before it is done leaves all of it to the next: what it has made again is in its own vault.
import type { Address } from '../actors/address.ts'
import { interestedIn } from '../moving/arrivals.ts'
import type { Cell } from '../turns/cell.ts'
import type { ActorId } from '../errors.ts'
import { MOVED, REVIVED } from '../frames/move-frame.ts'
import { type HeldFrame, wordsOf } from '../frames/frame.ts'
import * as life from '../supervision/lifecycle.ts'
import { nameKey } from '../behaviors/protocol.ts'
import { FIRST_FAR } from '../platform.ts'
import { birthsOf, type SavedActor, savedActors } from './checkpoint-reader.ts'
import { threadNumbers } from '../values/local-numbers.ts'
import { type LiveRoute, routeOf } from '../moving/live-route.ts'
import type { FailoverThread } from './thread.ts'

/** How long an heir waits for nodes that it did not know when it began. */
const OTHER_NODES_TIMEOUT_MS = 2_000
const POLL_INTERVAL_MS = 5

interface Task {
  readonly lost: readonly number[]
  readonly quarantined: ReadonlySet<ActorId>
}

export class Revival {
  readonly #core: FailoverThread
  /** What is to be done: the first is being done. */
  readonly #tasks: Task[] = []
  /**
   * Those that were there when the first task began; those of them that have not spoken yet, while it waits for that.
   */
  #others: ReadonlySet<number> = new Set()
  #silent: Set<number> | undefined = undefined
  /** By lost thread: who has spoken, and had noticed that loss. */
  readonly #noticed = new Map<number, Set<number>>()
  /** Frames for actors that are not known here yet. */
  readonly #unknown = new Map<ActorId, HeldFrame[]>()
  /** What is to be said to other heirs when this task is done. */
  #later: (() => void)[] = []
  /** Those that are known to have ended. */
  readonly #ended = new Set<ActorId>()
  /** By actor: with which epoch another lost thread had it. */
  readonly #elsewhere = new Map<ActorId, number>()

  constructor(core: FailoverThread) {
    this.#core = core
  }

  /** Whether it is still to be found out which of the actors that this thread answers for live. */
  get isOpen(): boolean {
    return this.#tasks.length > 0
  }
  begin(lost: readonly number[], quarantined: readonly string[]): void {
    this.#tasks.push({ lost, quarantined: new Set(quarantined as ActorId[]) })
    if (this.#tasks.length === 1) this.#listen()
  }
  /**
   * A thread has told of all that it knows. That counts if it has noticed the loss of all whom this one stands in for.
   */
  spoken(from: number, noticed: readonly number[]): void {
    for (const lost of noticed) {
      if (lost >= FIRST_FAR && this.#core.peers.isRevived(lost) && !this.#isDue(lost)) continue
      this.#noticed.set(lost, (this.#noticed.get(lost) ?? new Set<number>()).add(from))
    }
    if (this.#silent !== undefined && this.#hasSpoken(from)) this.#hear(from)
  }
  /** A thread will not speak any more. */
  lost(thread: number): void {
    this.#hear(thread)
  }
  #hear(from: number): void {
    if (this.#silent?.delete(from)) this.#checkSilent()
  }
  /** It speaks once for each loss: maybe before this one knows that it has something to do. */
  #hasSpoken(thread: number): boolean {
    return this.#tasks[0]!.lost.every(lost => this.#noticed.get(lost)?.has(thread) === true)
  }
  #isDue(thread: number): boolean {
    return this.#tasks.some(({ lost }) => lost.includes(thread))
  }
  /** Speaks to another heir, now or when this one is done. */
  speaksTo(heir: number, speak: () => void): void {
    if (this.#tasks.length === 0) speak()
    else if (this.#others.has(heir)) this.#lookAndSpeak(speak)
    else this.#later.push(speak)
  }
  /** Keeps a frame for an actor that is not known here, while it may be revived. */
  keepsUnknown(address: Address, own: () => HeldFrame): boolean {
    if (this.#tasks.length === 0) return false
    const { id } = address
    const frames = this.#unknown.get(id)
    if (frames === undefined) this.#unknown.set(id, [own()])
    else frames.push(own())
    return true
  }
  ended(id: ActorId): void {
    if (this.#tasks.length > 0) this.#ended.add(id)
  }
  hasEnded(id: ActorId): boolean {
    return this.#ended.has(id)
  }
  /** Something is known of an actor: what was kept for it goes its way. */
  known(id: ActorId): void {
    const frames = this.#unknown.get(id)
    if (frames === undefined) return
    this.#unknown.delete(id)
    const { routes, inbound } = this.#core
    for (const own of frames) routes.dispatch(inbound.target(wordsOf(own), 0), own)
  }

  #listen(): void {
    const { lost } = this.#tasks[0]!
    const { nodes, places, retirements, stalls } = this.#core
    const told = retirements.partedFrom(lost[0]!)
    const others = nodes.everywhere.filter(thread => !lost.includes(thread) && told?.has(thread) !== false)
    this.#others = new Set(others)
    const silent = (this.#silent = new Set(others.filter(thread => !this.#hasSpoken(thread))))
    const request = { nodes: [places.node(lost[0]!)] }
    for (const thread of silent)
      stalls.requestVouch(
        thread,
        request,
        () => silent.has(thread),
        () => this.#hear(thread),
      )
    this.#checkSilent()
  }
  #checkSilent(): void {
    if (this.#silent?.size !== 0) return
    this.#silent = undefined
    // not in the middle of a loss: all of it counts
    void Promise.resolve().then(() => this.#run())
  }

  async #run(): Promise<void> {
    const core = this.#core
    const { lost, quarantined } = this.#tasks[0]!
    this.readOtherVaults()
    const names = await this.#revive(lost, quarantined)
    if (lost[0]! < FIRST_FAR && core.places.self !== '') await this.#hearOtherNodes()
    for (const thread of lost) {
      core.platform.emptyVault(thread)
      if (thread >= FIRST_FAR) this.#noticed.delete(thread) // one of this process may be left to it again
    }
    this.#tellOrigins()
    const told = threadNumbers(lost)
    for (const thread of core.nodes.everywhere) core.calls.send(thread, 'revived', [told, names])
    this.#tasks.shift()
    core.takeover.revived(lost)
    core.names.revived(core.platform.thread, names)
    if (this.#tasks.length === 0) this.#end()
    const later = this.#later
    this.#later = []
    for (const speak of later) this.#lookAndSpeak(speak)
    if (this.#tasks.length > 0) this.#listen()
  }
  /**
   * A new thread begins before it is told of the other nodes. They may have actors that were spawned on the lost thread,
   * and those must not count as ended. A thread that has itself begun after the loss never speaks, hence the timeout.
   */
  async #hearOtherNodes(): Promise<void> {
    const { nodes, platform, stalls } = this.#core
    const until = platform.now() + OTHER_NODES_TIMEOUT_MS
    const isHeard = (thread: number): boolean =>
      this.#others.has(thread) || this.#hasSpoken(thread) || stalls.isBlocked(thread)
    while (!(nodes.areKnown && nodes.hosts.every(isHeard)) && platform.now() < until && !this.#core.closing)
      await this.#core.sleep(POLL_INTERVAL_MS)
  }
  #end(): void {
    this.#elsewhere.clear()
    this.#ended.clear()
    for (const id of [...this.#unknown.keys()]) this.known(id)
  }

  async #revive(lost: readonly number[], quarantined: ReadonlySet<ActorId>): Promise<string[]> {
    const names: string[] = []
    for (const saved of newest(this.#core, lost)) {
      const { address, name } = saved
      if (this.#ended.has(address.id)) continue
      if (!this.#livesElsewhere(saved)) {
        if (quarantined.has(address.id)) {
          this.#core.emit('quarantined', { actor: address.id })
          continue
        }
        const cell = await made(this.#core, saved)
        if (cell === undefined) continue
        // there may have been news while its behavior was being loaded
        if (!this.#ended.has(address.id) && !this.#livesElsewhere(saved)) this.#place(cell, saved)
      }
      if (name !== undefined) names.push(nameKey(address.protocol.name, name))
    }
    return names
  }
  #livesElsewhere({ address, epoch }: SavedActor): boolean {
    const known = this.#core.routes.of(address)
    const route = routeOf(known)
    if (known.cell !== undefined || (this.#elsewhere.get(address.id) ?? -1) > epoch) return true
    if (route === undefined || route.resident) return route !== undefined
    // of what was on a lost thread, its vault tells
    return route.epoch > epoch && !route.guessed && !this.#core.peers.hasLost(route.place)
  }

  #place(cell: Cell, { epoch, hasState }: SavedActor): void {
    const core = this.#core
    const { address } = cell
    const { routes, platform, outbound, timers, peers } = core
    const { more } = cell
    // higher also than that of a move which it had committed, and which never came to be
    more.epoch = Math.max(epoch + 1, address.route?.epoch ?? 0) + 1
    more.reborn = !hasState
    core.directory.add(cell)
    routes.revived(cell)
    this.known(address.id)
    // the board knows who stands in for its origin, before this thread may have heard of it
    for (const thread of interestedIn(cell).add(peers.standIn(address.home)).add(platform.current(address.home))) {
      if (thread >= 0 && thread !== platform.thread)
        outbound.handoff(thread, address, MOVED, REVIVED, more.epoch, platform.thread)
    }
    for (const timer of more.timers?.values() ?? []) if (!timer.idle) timers.set(timer, timer.due)
    if (hasState) core.checkpoints.arrived(cell)
    else core.checkpoints.placed(cell)
    core.emit('revived', { actor: address.id, checkpoint: hasState })
    life.revive(cell, hasState)
  }

  // ── other heirs ─────────────────────────────────────────────────────────────────────────────────────────────

  /** Notes what the vaults of others have that were lost and are not revived yet. */
  readOtherVaults(): void {
    const { takeover, routes, peers } = this.#core
    for (const thread of peers.reviving) {
      for (const { address, epoch } of birthsOf(this.#core, thread)) {
        const { id } = address
        this.#elsewhere.set(id, Math.max(epoch, this.#elsewhere.get(id) ?? 0))
        if (!address.local) continue
        const route = routes.routeTo(address)
        route.heard(thread, epoch)
        takeover.check(route)
      }
    }
  }
  #lookAndSpeak(speak: () => void): void {
    if (this.#tasks.length > 0) this.readOtherVaults()
    speak()
  }
  /** To those who answer for an actor that lives: before they hear that all is done, and take it for lost. */
  #tellOrigins(): void {
    for (const route of this.#core.routes.all()) {
      const { address, origin, self, epoch, place } = route
      // nobody has inherited from an origin that was lost: it is less than 0
      if (origin < 0 || origin === self || !hasGone(this.#core, route)) continue
      this.#core.outbound.handoff(origin, address, MOVED, 0, epoch, place)
    }
  }
}

/**
 * Whether it is known where an actor has gone from its origin: else that, too, may be but where all is sent that nobody
 * knows of.
 */
function hasGone(core: FailoverThread, { phase, epoch, place, origin, self }: LiveRoute): boolean {
  return phase === 'away' && epoch > 0 && place !== origin && place !== self && !core.peers.hasLost(place)
}
/** Where actors that have moved are, with their epochs, as far as that is known here. */
export function* whereabouts({ core }: FailoverThread): Iterable<[address: Address, epoch: number, place: number]> {
  const { directory, routes, platform } = core
  for (const { address, extra } of directory) {
    const epoch = address.route?.epoch ?? extra?.epoch ?? 0
    if (epoch > 0) yield [address, epoch, platform.thread]
  }
  for (const route of routes.all()) {
    const { address, epoch, place, phase, self } = route
    // of a commit that may not arrive nobody is told; until it has it can still come back here
    if (phase === 'given' && epoch > 1) yield [address, epoch - 1, self]
    else if (hasGone(core, route)) yield [address, epoch, place]
  }
}
/** Tells an heir of all that lives here, or elsewhere as this thread knows, and that it might take for lost. */
export function tellAll(core: FailoverThread, heir: number): void {
  for (const [address, epoch, place] of whereabouts(core)) {
    if (place !== heir) core.outbound.handoff(heir, address, MOVED, 0, epoch, place)
  }
}

/** An actor may be in the vaults of several that were lost one after the other. */
function newest(core: FailoverThread, lost: readonly number[]): Iterable<SavedActor> {
  const all = new Map<ActorId, SavedActor>()
  for (const thread of lost) {
    for (const saved of savedActors(core, thread)) {
      const known = all.get(saved.address.id)
      if (known === undefined || known.epoch < saved.epoch) all.set(saved.address.id, saved)
    }
  }
  return all.values()
}

async function made(core: FailoverThread, saved: SavedActor): Promise<Cell | undefined> {
  try {
    return await saved.actor()
  } catch (error) {
    const { id } = saved.address
    core.emit('fault', { actor: id, method: 'revive', error: core.failures.portable(error), decision: 'stop' })
    return undefined
  }
}
