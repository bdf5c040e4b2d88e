// The option `disturb`: moves the user's actors, evicts their keys and lets nodes leave, at seeded moments.
//
// Invariants:
// - Only the program's own activity causes a disturbance, so a program that is stuck still comes to rest.
// - Their number grows with the square root of that activity: a short test gets some, and a long one stays cheap.
// - The nodes that leave are guests that the disturber has added. The test's own nodes stay, as it holds their systems.
// - A disturbance is an ordinary operation, with the default deadline. It does nothing that production could not do.
import { isPerNode } from '../../core/supervision/work-rules.ts'
import { node } from '../../api/scope.ts'
import { checkOptions } from '../../client/check-options.ts'
import type { Address } from '../../core/actors/address.ts'
import { FLUSH, PASSIVATE_IF_IDLE } from '../../core/behaviors/built-in.ts'
import type { RootSpawnOptions, SpawnOptions } from '../../core/context/spawn.ts'
import { MoveFailed } from '../../core/errors.ts'
import { workLimitOf } from '../../core/supervision/settling.ts'
import type { WholeThread } from '../../core/thread/thread.ts'
import type { Cell } from '../../core/turns/cell.ts'
import type { SimCluster } from './cluster.ts'
import type { SimNode } from './node.ts'
import { dataDirOf } from './disks.ts'
import type { SimScheduler } from './scheduler.ts'
import { isUsersActor } from './story.ts'
import type { SimThread } from './thread.ts'
import { outsideOfScopes } from './waiting.ts'

/** The kinds of disturbance. Each is on unless you turn it off. */
export interface Disturbances {
  /** Moves your actors to other threads and nodes, unless you spawn them with `pinned: true`. @default true */
  moves?: boolean
  /** Ends the idle keys of groups that are persistent or have `idle`, as if that time had passed. @default true */
  evictions?: boolean
  /** In `simulateNodes`, extra nodes join, take over some of your actors, and leave. @default true */
  leaves?: boolean
}

/** Seeds differ in how much they disturb, from 1 to this. After that many disturbances, their rate has halved. */
const MAX_INTENSITY = 8
/** One in so many disturbances is a leave. Each leave doubles this number, as a leave takes many steps. */
const LEAVE_ONE_IN = 3

/** Validates the option `disturb`. Returns undefined if it is off. */
export function checkDisturb(call: string, option: boolean | Disturbances = false): Required<Disturbances> | undefined {
  if (option === false) return undefined
  const kinds = option === true ? {} : option
  checkOptions(`${call}: disturb`, kinds, { moves: 'boolean', evictions: 'boolean', leaves: 'boolean' })
  return { moves: kinds.moves ?? true, evictions: kinds.evictions ?? true, leaves: kinds.leaves ?? true }
}

export class Disturber {
  /** The keys that were asked to end, and have had no message since. */
  readonly evicting = new WeakSet<Cell>()
  readonly #scheduler: SimScheduler
  readonly #kinds: Required<Disturbances>
  readonly #intensity: number
  /** The ids of the actors that were spawned with `pinned: true`. A cell cannot tell, as `on` pins it too. */
  readonly #pinned = new Set<string>()
  #count = 0
  #cluster: SimCluster | undefined
  readonly #guests: SimNode[] = []
  /** The guest that takes actors. Undefined while it leaves, and its successor joins. */
  #guest: SimNode | undefined
  /** The latest change of guests. */
  #change: Promise<void> = Promise.resolve()
  #takesGuests = true
  readonly #spawnsOnGuest: Promise<unknown>[] = []

  constructor(scheduler: SimScheduler, kinds: Required<Disturbances>) {
    this.#scheduler = scheduler
    this.#kinds = kinds
    this.#intensity = 1 + scheduler.random.below(MAX_INTENSITY)
  }
  /** False once the test's callback has ended. */
  get #isOn(): boolean {
    return this.#scheduler.disturber === this
  }

  /** Called for each spawn, turn and received value of the program. Some of these calls cause a disturbance. */
  noteActivity({ world }: SimThread): void {
    const { random } = this.#scheduler
    if (random.unit() * 2 * (1 + this.#count / this.#intensity) >= 1) return
    this.#count++
    outsideOfScopes(() => this.#scheduler.timer(random.delay(world.latency), undefined, () => this.#disturb()))
  }
  noteSpawn(thread: SimThread, { id }: Address, { pinned }: SpawnOptions): void {
    if (pinned === true) this.#pinned.add(id)
    else this.noteActivity(thread)
  }

  #disturb(): void {
    if (!this.#isOn) return
    const { random, threads } = this.#scheduler
    const guest = this.#guest
    const hasActors = guest?.world.threads.some(({ actors }) => actors > 0) === true
    if (hasActors && random.below(LEAVE_ONE_IN * 2 ** (this.#guests.length - 1)) === 0)
      return void (this.#change = this.#replaceGuest(guest).catch((error: unknown) => this.#fail(error)))
    const cells = threads
      .flatMap(({ core, hangs }) => (hangs || core.phase.isStopping ? [] : [...core.directory]))
      .filter(cell => this.#canDisturb(cell))
    const cell = cells[random.below(cells.length)]
    if (cell === undefined) return
    const { moves, evictions } = this.#kinds
    if (evictions && cell.extra?.as !== undefined && (!moves || random.below(2) === 0)) this.#evict(cell)
    else if (moves) this.#move(cell)
  }
  #canDisturb(cell: Cell): boolean {
    const { address, status, extra } = cell
    if (status !== 'running' || !isUsersActor(address) || this.#pinned.has(address.id) || isPerNode(cell)) return false
    return extra === undefined || !(extra.run || extra.moving || extra.resident || extra.group || extra.recorded)
  }
  #fail(error: unknown): void {
    if (this.#isOn) this.#scheduler.fail(error)
  }

  #evict(cell: Cell): void {
    this.evicting.add(cell)
    const asked = cell.extra!.as!.bound(undefined).askUnknown(FLUSH, [PASSIVATE_IF_IDLE])
    asked.catch(() => {}) // The key then stays.
  }

  /** Moves an actor as `ref.move` does, but does not pin it. */
  #move(cell: Cell): void {
    const core = cell.core as WholeThread
    const { platform, nodes, limits, handoffs } = core
    const { random } = this.#scheduler
    const local = Array.from({ length: platform.threads }, (_, thread) => platform.current(thread))
    const remote = nodes.listed.filter(thread => nodes.infoOf(thread)?.state === 'up')
    const onGuest = remote.filter(thread => nodes.infoOf(thread)!.id === this.#guest?.id)
    const targets = onGuest.length > 0 && random.below(2) === 0 ? onGuest : [...local, ...remote]
    const others = targets.filter(thread => thread !== platform.thread)
    const to = others[random.below(others.length)]
    if (to === undefined) return
    const now = platform.now()
    const terms = { isAutomatic: false, cutAt: now + workLimitOf(limits.askDeadline), isRetried: false }
    handoffs.departures.request(cell, to, now + limits.askDeadline, terms).catch((error: unknown) => {
      // Any other failure is one of timing, after which the actor continues where it was.
      if (!(error instanceof MoveFailed) || !['state', 'too-large', 'behavior', 'fault'].includes(error.why)) return
      this.#fail(new Error(`${error.message}; if it need not move, spawn it with pinned: true`, { cause: error }))
    })
  }

  // ── guests ────────────────────────────────────────────────────────────────────────────────────────────────────

  /** Adds the first guest to a cluster. Resolves when all nodes know it. */
  async begin(cluster: SimCluster): Promise<void> {
    if (!this.#kinds.leaves) return
    this.#cluster = cluster
    await this.#addGuest()
    await cluster.begin()
  }
  async #addGuest(): Promise<void> {
    const cluster = this.#cluster!
    // Reuse the last added node's name if it has data on disk, or each leave would lose a replica's data for good.
    const last = this.#guests.at(-1)?.name
    const hasData = this.#scheduler.disks.paths.some(path => path.startsWith(`${dataDirOf(last ?? '')}/`))
    const joined = cluster.join(cluster.nodes[0]!.world.count, hasData ? last : `guest${this.#guests.length + 1}`)
    const guest = cluster.nodes.at(-1)!
    // The test cannot listen on a guest, and would miss the faults there. After its end, a guest that is leaving only
    // reports that the other nodes have closed.
    const firstOfTest = (): SimNode => cluster.members.find(({ reportsTo }) => reportsTo === undefined) ?? guest
    guest.reportsTo = () => (this.#isOn || guest === this.#guest ? firstOfTest() : undefined)
    this.#guests.push(guest)
    await joined
    this.#guest = guest
  }
  async #replaceGuest(guest: SimNode): Promise<void> {
    this.#guest = undefined
    await Promise.allSettled(this.#spawnsOnGuest.splice(0))
    if (this.#isOn && guest.status === 'runs') await this.#cluster!.leave(guest)
    if (this.#isOn && this.#takesGuests) await this.#addGuest()
  }
  /** Lets the guest leave for good. The test cannot upgrade a guest, so its actors would keep the old code. */
  async dismissGuests(): Promise<void> {
    this.#takesGuests = false
    await this.#change
    if (this.#guest !== undefined) this.#change = this.#replaceGuest(this.#guest)
    await this.#change
  }

  /**
   * Starts some of the program's actors on the guest. What an actor makes at its start, such as a channel, would
   * otherwise never be on a node that leaves.
   */
  async spawn(
    thread: SimThread,
    options: RootSpawnOptions,
    start: (options: RootSpawnOptions) => Promise<Address>,
  ): Promise<Address> {
    const guest = this.#guest
    const isPossible = guest?.status === 'runs' && thread.core.nodes.named(guest.name)?.state === 'up'
    const isOnGuest =
      isPossible && options.pinned !== true && options.wait !== false && this.#scheduler.random.below(2) === 0
    const pinned = options.pinned ?? options.on !== undefined
    const started = start(isOnGuest ? { ...options, on: node(guest.name), pinned } : options)
    if (isOnGuest) this.#spawnsOnGuest.push(started)
    const address = await started
    this.noteSpawn(thread, address, options)
    return address
  }
}
