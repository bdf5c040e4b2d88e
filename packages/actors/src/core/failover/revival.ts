// Revives the actors of lost threads on their replacement, from the records in their vaults (checkpoints.ts).
//
// Invariants:
// - A revived actor has a higher epoch than before.
// - An actor with a checkpoint resumes. One without restarts, and the children of its old incarnation stop.
// - An actor is not revived if it is quarantined, is alive elsewhere, or is revived by another replacement.
// - A thread receives the locations of the actors that live elsewhere before the notice that the revival is done.

// Why the invariants hold, even if more threads are lost meanwhile:
// - A revival starts when every survivor has read all frames of the lost thread and sent its report: the actors it
//   hosts, has handed off without confirmation, or knows the location of. A move raises the epoch. So an early report
//   may have too low an epoch, but still proves that the actor is alive. For a survivor that is lost before it reports,
//   its vault takes the place of the report.
// - If several lost threads have an actor in their vaults, the replacement of the one with the highest epoch revives
//   it. So each replacement reads the other vaults (`readOtherVaults`) as late as possible, but before it reports to
//   another replacement, which waits for that report and empties its vaults when done.
// - A replacement that started after this one gets its report only when this one is done; this one does not wait for
//   it. Any other gets its report at once. So there is no circular wait.
// - A replacement that is lost before it is done leaves everything to the next. The actors it revived are in its own
//   vault.
import type { Address } from '../actors/address.ts'
import { threadsInterestedIn } from '../moving/arrivals.ts'
import type { Cell } from '../turns/cell.ts'
import type { ActorId } from '../errors.ts'
import { MOVED, REVIVED } from '../frames/move-frame.ts'
import { type HeldFrame, wordsOf } from '../frames/frame.ts'
import * as life from '../supervision/lifecycle.ts'
import { nameKey } from '../behaviors/protocol.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import { spawnRecordsOf, type SavedActor, savedActors } from './checkpoint-reader.ts'
import { judgeMoveInDoubt, type Verdict } from './moves-in-doubt.ts'
import { threadNumbers } from '../values/local-numbers.ts'
import { type LiveRoute, routeOf } from '../moving/live-route.ts'
import type { FailoverThread } from './thread.ts'

/**
 * How long a lost thread's replacement waits for reports of actor locations from nodes that it did not know when it
 * started.
 */
const OTHER_NODES_TIMEOUT_MS = 2_000
const POLL_INTERVAL_MS = 5

interface Task {
  readonly lost: readonly number[]
  readonly quarantined: ReadonlySet<ActorId>
}

export class Revival {
  /** Called when it is known which actors are alive, and where. */
  readonly onEnd: (() => void)[] = []
  readonly #core: FailoverThread
  /** The queue of revivals, each of which restores the actors of some lost threads here. The first is in progress. */
  readonly #tasks: Task[] = []
  /**
   * The threads that existed when this thread began to revive a lost thread's actors; and, while it waits, those that
   * have not reported their actor locations yet.
   */
  #others: ReadonlySet<number> = new Set()
  #unreported: Set<number> | undefined = undefined
  /** By lost thread: the surviving threads that have reported their actor locations since they noticed that loss. */
  readonly #noticed = new Map<number, Set<number>>()
  /** By actor id: frames held during a revival, because it is not known yet whether or where their actor lives. */
  readonly #unknown = new Map<ActorId, HeldFrame[]>()
  /**
   * This thread's reports of actor locations to the replacements of other lost threads, deferred until it has finished
   * reviving actors itself.
   */
  #deferredReports: (() => void)[] = []
  /** The actors that are known to have stopped, and must not be revived. */
  readonly #ended = new Set<ActorId>()
  /**
   * By actor id: the highest epoch (move count) found in the checkpoints of another lost thread. Only the latest copy
   * is revived.
   */
  readonly #elsewhere = new Map<ActorId, number>()

  constructor(core: FailoverThread) {
    this.#core = core
  }

  /** True while a revival is pending, so it is not known yet which actors of the replaced threads are alive. */
  get isOpen(): boolean {
    return this.#tasks.length > 0
  }
  begin(lost: readonly number[], quarantined: readonly string[]): void {
    this.#tasks.push({ lost, quarantined: new Set(quarantined as ActorId[]) })
    if (this.#tasks.length === 1) this.#awaitReports()
  }
  /**
   * Records that `from` has reported all actor locations that it knows. The report counts only once `from` has noticed
   * the loss of every thread in the current revival.
   */
  onReport(from: number, noticed: readonly number[]): void {
    for (const lost of noticed) {
      if (lost >= FIRST_REMOTE_THREAD && this.#core.peers.isRevived(lost) && !this.#isDue(lost)) continue
      this.#noticed.set(lost, (this.#noticed.get(lost) ?? new Set<number>()).add(from))
    }
    if (this.#unreported !== undefined && this.#hasReported(from)) this.#markReported(from)
  }
  /** Stops waiting for a thread's report of actor locations, because that thread is now lost too. */
  lost(thread: number): void {
    this.#markReported(thread)
  }
  #markReported(from: number): void {
    if (this.#unreported?.delete(from)) this.#runIfAllReported()
  }
  /**
   * True if `thread` has reported its actor locations since it noticed the loss of every thread whose actors are being
   * revived. A report may arrive before the revival starts.
   */
  #hasReported(thread: number): boolean {
    return this.#tasks[0]!.lost.every(lost => this.#noticed.get(lost)?.has(thread) === true)
  }
  #isDue(thread: number): boolean {
    return this.#tasks.some(({ lost }) => lost.includes(thread))
  }
  /**
   * Sends this thread's report of actor locations to another replacement. If that one started after this thread's
   * current revival, the report waits until the revival is done.
   */
  reportTo(replacement: number, sendReport: () => void): void {
    if (this.#tasks.length === 0) sendReport()
    else if (this.#others.has(replacement)) this.#readVaultsAndReport(sendReport)
    else this.#deferredReports.push(sendReport)
  }
  /** Holds a frame for an unknown actor that may still be revived. Returns false if no revival is pending. */
  keepsUnknown(address: Address, heldFrame: () => HeldFrame): boolean {
    if (this.#tasks.length === 0) return false
    const { id } = address
    const frames = this.#unknown.get(id)
    if (frames === undefined) this.#unknown.set(id, [heldFrame()])
    else frames.push(heldFrame())
    return true
  }
  ended(id: ActorId): void {
    if (this.#tasks.length > 0) this.#ended.add(id)
  }
  hasEnded(id: ActorId): boolean {
    return this.#ended.has(id)
  }
  /** Dispatches the frames that were held for an actor, now that its location or its end is known. */
  releaseFrames(id: ActorId): void {
    const frames = this.#unknown.get(id)
    if (frames === undefined) return
    this.#unknown.delete(id)
    const { routes, inbound } = this.#core
    for (const heldFrame of frames) routes.dispatch(inbound.target(wordsOf(heldFrame), 0), heldFrame)
  }

  #awaitReports(): void {
    const { lost } = this.#tasks[0]!
    const { nodes, threadIds, retirements, stalls } = this.#core
    const threads = retirements.partedFrom(lost[0]!)
    const others = nodes.everywhere.filter(thread => !lost.includes(thread) && threads?.has(thread) !== false)
    this.#others = new Set(others)
    const silent = (this.#unreported = new Set(others.filter(thread => !this.#hasReported(thread))))
    const request = { nodes: [threadIds.node(lost[0]!)] }
    for (const thread of silent)
      stalls.requestVouch(
        thread,
        request,
        () => silent.has(thread),
        () => this.#markReported(thread),
      )
    this.#runIfAllReported()
  }
  #runIfAllReported(): void {
    if (this.#unreported?.size !== 0) return
    this.#unreported = undefined
    // Defer the revival until the current loss has been processed completely.
    void Promise.resolve().then(() => this.#run())
  }

  async #run(): Promise<void> {
    const core = this.#core
    const { lost, quarantined } = this.#tasks[0]!
    this.readOtherVaults()
    const all = [...newest(core, lost)]
    const inDoubt = new Set(all.filter(({ move }) => move !== undefined))
    const certain = all.filter(saved => !inDoubt.has(saved))
    const names = await this.#revive(certain, quarantined)
    if (lost[0]! < FIRST_REMOTE_THREAD && core.threadIds.self !== '') await this.#awaitOtherNodes(inDoubt)
    if (inDoubt.size > 0)
      names.push(
        ...(await this.#revive(
          [...inDoubt].filter(saved => this.#judge(saved) === 'revive'),
          quarantined,
        )),
      )
    for (const thread of lost) {
      core.platform.emptyVault(thread)
      if (thread >= FIRST_REMOTE_THREAD) this.#noticed.delete(thread) // a local thread's entry may be needed again
    }
    this.#notifyOrigins()
    if (lost[0]! < FIRST_REMOTE_THREAD) this.#notifyStandIns()
    const threads = threadNumbers(lost)
    for (const thread of core.nodes.everywhere) core.calls.send(thread, 'revived', [threads, names])
    this.#tasks.shift()
    core.takeover.revived(lost)
    core.names.revived(core.platform.thread, names)
    if (this.#tasks.length === 0) this.#end()
    const later = this.#deferredReports
    this.#deferredReports = []
    for (const sendReport of later) this.#readVaultsAndReport(sendReport)
    if (this.#tasks.length > 0) this.#awaitReports()
  }
  /**
   * Waits for the reports of other nodes, which a new thread does not know at first. They may host actors that were
   * spawned on the lost thread. A thread that started after the loss never reports, hence the timeout. It does not
   * apply to the actors `inDoubt`, from which this removes those that live elsewhere.
   */
  async #awaitOtherNodes(inDoubt: Set<SavedActor>): Promise<void> {
    const { nodes, platform, stalls } = this.#core
    const until = platform.now() + OTHER_NODES_TIMEOUT_MS
    const hasReported = (thread: number): boolean =>
      this.#others.has(thread) || this.#hasReported(thread) || stalls.isBlocked(thread)
    while (!this.#core.phase.isStoppingAll) {
      // The route that proves this may be swept during a long wait.
      for (const saved of inDoubt) if (this.#livesElsewhere(saved)) inDoubt.delete(saved)
      const isComplete = (nodes.areKnown && nodes.hosts.every(hasReported)) || platform.now() >= until
      if (isComplete && inDoubt.values().every(saved => this.#judge(saved) !== 'wait')) return
      await this.#core.sleep(POLL_INTERVAL_MS)
    }
  }
  #judge(saved: SavedActor): Verdict {
    return judgeMoveInDoubt(this.#core, saved, thread => this.#hasReported(thread))
  }
  #end(): void {
    this.#elsewhere.clear()
    this.#ended.clear()
    for (const id of [...this.#unknown.keys()]) this.releaseFrames(id)
    for (const run of this.onEnd.splice(0)) run()
  }

  async #revive(actors: readonly SavedActor[], quarantined: ReadonlySet<ActorId>): Promise<string[]> {
    const names: string[] = []
    for (const saved of actors) {
      const { address, name } = saved
      if (this.#ended.has(address.id)) continue
      if (!this.#livesElsewhere(saved)) {
        if (quarantined.has(address.id)) {
          this.#core.emit('quarantined', { actor: address.id })
          continue
        }
        const cell = await rebuildActor(this.#core, saved)
        if (cell === undefined) continue
        // While the behavior was loading, another thread may have reported that the actor has stopped or lives
        // elsewhere.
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
    // If the actor was last known on another lost thread, that thread's checkpoints decide which copy is revived.
    return route.epoch > epoch && !route.guessed && !this.#core.peers.hasLost(route.threadId)
  }

  #place(cell: Cell, { epoch, hasState, keys, move }: SavedActor): void {
    const core = this.#core
    const { address } = cell
    const { routes, platform, outbound, timers, peers } = core
    const more = cell.ensureExtra()
    // The revived actor's epoch (move count) must also exceed that of a move which the lost thread committed but never
    // completed.
    more.epoch = Math.max(epoch + 1, address.route?.epoch ?? 0) + 1
    more.revivedFresh = !hasState && keys.length === 0
    core.directory.add(cell)
    routes.revived(cell)
    this.releaseFrames(address.id)
    // Also notify the thread that now stands for the actor's spawning thread in the shared thread table, which may know
    // of a replacement before this thread does.
    for (const thread of threadsInterestedIn(cell)
      .add(peers.lastReplacement(address.home))
      .add(platform.current(address.home))) {
      if (thread >= 0 && thread !== platform.thread)
        outbound.handoff(thread, address, MOVED, REVIVED, more.epoch, platform.thread)
    }
    for (const timer of more.timers?.values() ?? []) if (!timer.idle) timers.set(timer, timer.due)
    if (hasState) core.checkpoints.arrived(cell)
    else core.checkpoints.placed(cell)
    if (keys.length > 0) core.checkpoints.reviveKeys(cell, keys)
    if (move?.[0] === 'committed' && more.name !== undefined) core.names.moved(more.name, address, platform.thread)
    // A revived actor of a sharded key stops unless its host still knows it, or the key would get a second actor. Any
    // revived child stops if its parent was not revived.
    const hasEnded = (parent: Address): boolean => parent.present === undefined && !!core.unreachable(parent)
    if (cell.parent !== undefined)
      this.onEnd.push(() => {
        if (more.as !== undefined || hasEnded(routes.of(cell.parent!))) core.calls.orphaned(cell.parent!, cell)
      })
    core.emit('revived', { actor: address.id, checkpoint: hasState })
    life.revive(cell, hasState)
  }

  // ── other replacements ──────────────────────────────────────────────────────────────────────────────────────

  /**
   * Records the actors, with their move counts, in the checkpoint stores of other lost threads that are not revived
   * yet, so that no actor is revived twice.
   */
  readOtherVaults(): void {
    const { takeover, routes, peers } = this.#core
    for (const thread of peers.reviving) {
      for (const { address, epoch } of spawnRecordsOf(this.#core, thread)) {
        const { id } = address
        this.#elsewhere.set(id, Math.max(epoch, this.#elsewhere.get(id) ?? 0))
        if (!address.local) continue
        const route = routes.routeTo(address)
        route.updateLocation(thread, epoch)
        takeover.check(route)
      }
    }
  }
  #readVaultsAndReport(sendReport: () => void): void {
    if (this.#tasks.length > 0) this.readOtherVaults()
    sendReport()
  }
  /**
   * Reports live actors to the threads that spawned them, which would otherwise treat them as lost when the revival
   * ends.
   */
  #notifyOrigins(): void {
    for (const route of this.#core.routes.all()) {
      const { address, origin, self, epoch, threadId } = route
      // `origin` is negative if the thread that spawned the actor was lost and has no replacement.
      if (origin < 0 || origin === self || !hasMovedAway(this.#core, route)) continue
      this.#core.outbound.handoff(origin, address, MOVED, 0, epoch, threadId)
    }
  }
  /**
   * Reports the actors here whose spawning thread, on another node, is gone. A new thread revives them before it learns
   * which thread stands in for that one, and may not know even now. It then tells all.
   */
  #notifyStandIns(): void {
    const { nodes, outbound, peers, platform } = this.#core
    const listed = new Set(nodes.listed)
    const isLive = (thread: number): boolean => thread < FIRST_REMOTE_THREAD || listed.has(thread)
    for (const [address, epoch, threadId] of knownLocations(this.#core)) {
      if (threadId !== platform.thread || address.local || isLive(address.home)) continue
      const origin = peers.lastReplacement(address.home)
      for (const thread of isLive(origin) ? [origin] : nodes.everywhere)
        outbound.handoff(thread, address, MOVED, REVIVED, epoch, threadId)
    }
  }

  forgetThreads(threads: ReadonlySet<number>): void {
    for (const thread of threads) this.#noticed.delete(thread)
    for (const [lost, reporters] of this.#noticed) this.#noticed.set(lost, reporters.difference(threads))
  }
}

/**
 * True if the route knows that the actor has moved to a live thread. A route that points to the spawning thread proves
 * nothing, because that is the default for unknown actors.
 */
function hasMovedAway(core: FailoverThread, { phase, epoch, threadId, origin, self }: LiveRoute): boolean {
  return phase === 'away' && epoch > 0 && threadId !== origin && threadId !== self && !core.peers.hasLost(threadId)
}
/** Lists the location and epoch of every moved actor that this thread knows of. */
export function* knownLocations({ core }: FailoverThread): Iterable<[address: Address, epoch: number, place: number]> {
  const { directory, routes, platform } = core
  for (const { address, extra } of directory) {
    const epoch = address.route?.epoch ?? extra?.epoch ?? 0
    if (epoch > 0) yield [address, epoch, platform.thread]
  }
  for (const route of routes.all()) {
    const { address, epoch, threadId, phase, self } = route
    // Do not report the target of an unconfirmed move: the actor may still come back here.
    if (phase === 'given' && epoch > 1) yield [address, epoch - 1, self]
    else if (hasMovedAway(core, route)) yield [address, epoch, threadId]
  }
}
/** Reports all known locations of moved actors to a replacement, which might otherwise treat them as lost. */
export function reportLocations(core: FailoverThread, replacement: number): void {
  for (const [address, epoch, threadId] of knownLocations(core)) {
    if (threadId !== replacement) core.outbound.handoff(replacement, address, MOVED, 0, epoch, threadId)
  }
}

/**
 * Returns the record with the highest epoch for each actor. Threads lost in succession may each have saved the actor.
 */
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

async function rebuildActor(core: FailoverThread, saved: SavedActor): Promise<Cell | undefined> {
  try {
    return await saved.actor()
  } catch (error) {
    const { id } = saved.address
    core.emit('fault', { actor: id, method: 'revive', error: core.failures.portable(error), decision: 'stop' })
    return undefined
  }
}
