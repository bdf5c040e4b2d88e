// A system: the user's handle, and the place where the core and its runtime come together on the first thread.
//
// Invariants: an open system keeps the process alive; a closed one leaves nothing open. Closing goes in order: no new
// actors, all actors stopped on all threads, asks that still wait rejected, threads ended.
import { availableParallelism } from 'node:os'
import { setImmediate } from 'node:timers' // not one that a test has replaced
import { EventEmitter } from 'eventemitter3'
import { startBalancing } from '../core/balance/rounds.ts'
import { isReaderLeft } from '../core/channels/stream.ts'
import { blame } from '../core/supervision/lifecycle.ts'
import type { Core } from '../core/thread/core.ts'
import { type Again, bidFarewell } from '../core/cluster/farewell.ts'
import type { Drained } from '../core/cluster/leave.ts'
import { checkCloseOptions, type CloseOptions, stopActors } from '../core/supervision/close.ts'
import { rejectAsks } from '../core/supervision/shutdown.ts'
import { ActorStopped, InvalidCall, NodeRefused, SystemClosed } from '../core/errors.ts'
import { host, SystemScope } from '../core/context/scope.ts'
import type { NodeWishes } from './node-options.ts'
import { Quarantine } from '../core/failover/quarantine.ts'
import { type Lines, Rollout, type Upgraded, type UpgradeOptions } from '../core/upgrade/rollout.ts'
import { whose } from '../core/turns/current-turn.ts'
import { nodeId } from '../core/links/errors.ts'
import { WakePorts } from '../runtime/lanes/wake-ports.ts'
import type { HostThreads } from '../runtime/threads/host-threads.ts'
import type { HubThread } from '../runtime/hub/thread.ts'
import { NodePlatform, pathsFor } from '../runtime/threads/node-platform.ts'
import type { Report } from '../runtime/lanes/pulse.ts'
import { SharedMemory } from '../runtime/lanes/shared-memory.ts'
import type { OpenPaths } from '../runtime/threads/open-paths.ts'
import { onStrayRejection } from '../runtime/threads/stray-rejections.ts'
import { checkOwnFiles, isRequired } from '../runtime/offload/own-files.ts'
import { createParts, type SystemParts } from '../runtime/threads/system-parts.ts'
import { Announcements, overhear, type Overhear } from './announcements.ts'
import { Cluster, type Clustered, type Health, healthAlone, type Linked, links, type Member } from './cluster.ts'
import type { AnyBehavior } from '../api/behavior.ts'
import type { Events } from '../api/events.ts'
import type { HandleOf, Hosted, SpawnOf } from '../hosting/hosted.ts'
import type { Sends } from '../hosting/host.ts'
import { startWithNode } from '../hosting/with-node.ts'
import type { Scope, Place } from '../api/scope.ts'
import type { AnyRef } from '../api/ref.ts'
import { MAJORITY_REPORT, type MajorityReport } from '../hosting/group-majority.ts'
import { Gateways, gateways } from './gateways.ts'
import { GroupHealth } from './group-health.ts'
import { type RemoteCluster, remoteCluster } from './remote.ts'
import { type Checked, checked, type SystemOptions } from './options.ts'
import { coreMaker, FLUSH_SPANS_WITHIN_MS, type MakeCore } from './tracing.ts'
/** By this, createSystem tells another copy of this package from its own. */
export { halt } from '../runtime/modules/host-mark.ts'

/**
 * A running system. It keeps the process alive until it is closed. `await using system = await createSystem()` closes
 * it at the end of the block.
 */
export interface System extends Omit<Scope, 'spawn'>, Clustered, AsyncDisposable {
  /**
   * Starts an actor, `await system.spawn(counter, 5, { name: 'visits' })`, or opens a group such as `sharded(…)`.
   * Resolves when it has started. Rejects with SpawnFailed, NameTaken, BehaviorUnavailable, NotSendable, MailboxFull,
   * InvalidCall, ThreadLost, NodeLost or SystemClosed.
   */
  spawn<T extends AnyBehavior | Hosted<unknown>>(what: T, ...args: SpawnOf<T>): Promise<HandleOf<T>>
  /**
   * Another cluster on the same NATS, whose exposed actors can be called: `await
   * system.remote('eu').lookup(orderDesk, 'desk')`. Throws InvalidCall if this process is no node over NATS.
   */
  remote(cluster: string): RemoteCluster
  /**
   * Moves one or many actors, as `ref.move` does. Resolves when all have arrived. Several failures are thrown as one
   * AggregateError.
   */
  move(refs: AnyRef | readonly AnyRef[], to: Place): Promise<void>
  /**
   * Brings newer code to the running system (docs/moving.md). `module` is the URL of a module whose behaviors have the
   * names of the running ones and higher versions. Resolves when all actors run the new code. Rejects with
   * UpgradeFailed, BehaviorUnavailable, InvalidCall or SystemClosed.
   */
  upgrade(module: string | URL, options?: UpgradeOptions): Promise<Upgraded>
  /** Calls the listener for each event of that name, from all threads. The names are those of `Events`. */
  on<E extends keyof Events>(event: E, listener: (event: Events[E]) => void): this
  /** Removes a listener. */
  off<E extends keyof Events>(event: E, listener: (event: Events[E]) => void): this
  /**
   * Stops all actors, children first, each after its current turn; then ends the threads. Actors with a `stopping` hook
   * stop first, so that their hooks can call the others. Messages that still wait become dead letters. Waits for hooks
   * until `deadline`, or by default as long as one ends every 10 s. If it has to cut any off, it still closes the
   * system, and then rejects with CloseIncomplete, which names their actors. A second call returns the first one's
   * promise.
   */
  close(options?: CloseOptions): Promise<void>
}

/** Whatever T offers is there. */
export type Methods<T> = { readonly [K in keyof T]: unknown }

/** Of a system of one thread. */
const NO_LINES = { lines: [] } as unknown as Lines

/** ms in which a node is to become a member of its cluster; and in which its actors are to have left it. */
const [JOIN_WITHIN, DRAIN_WITHIN] = [10_000, 30_000]
/** ms for which a node that comes back to say farewell waits for its own end. */
const LEAST = 1_000
/** What its program would hear of. */
const QUIET = ['nodeChanged', 'minority', 'expelled', 'linkFailed', 'deadLetter', 'log', 'fault'] as const
/** ms for host threads to end by themselves once their actors have stopped. */
const END_WITHIN = 1_000

/** What `createSystem` does on any but a host thread. */
export async function startSystem(options: SystemOptions): Promise<System> {
  const within = options.node?.within ?? JOIN_WITHIN
  const until = performance.now() + within
  for (;;) {
    const wanted = checked(options)
    if (wanted.threads > 0 || wanted.node !== undefined) checkOwnFiles('createSystem')
    // Piscina is for the thread that has the pool; host threads load this module too, and start faster without it.
    const hosts = wanted.threads === 0 ? undefined : await import('../runtime/threads/host-threads.ts')
    const makeCore = await coreMaker(wanted.tracing?.module)
    const openPaths = await pathsFor(wanted.node && { reach: wanted.node.paths })
    const prepared = options.node && (await (await import('./recovery.ts')).prepareNode(options.node, wanted.dataDir))
    const system = new LocalSystem(wanted, makeCore, hosts?.HostThreads, openPaths)
    if (wanted.node === undefined) return system as unknown as System
    const { HubThread } = await import('../runtime/hub/thread.ts')
    // declared down before it was a member, it comes back as a new node
    const node = { ...wanted.node, ...prepared?.settings }
    if (!(await system.join(HubThread, node, within, until - performance.now()))) continue
    const text = prepared?.warning
    if (text !== undefined) system[host]().emit('log', { actor: 'recovery', level: 'warn', text, data: undefined })
    if (wanted.dataDir !== undefined) startWithNode(system as unknown as System)
    return system as unknown as System
  }
}

/** Its calls are typed by System; core knows no types of users. */
class LocalSystem extends SystemScope implements Methods<System> {
  readonly [gateways] = new Gateways()
  readonly #events = new EventEmitter()
  readonly #announcements = new Announcements(this.#events)
  readonly #groupHealth = new GroupHealth()
  readonly #core: Core
  readonly #platform: NodePlatform
  readonly #hosts: HostThreads | undefined
  readonly #wakePorts = new WakePorts()
  readonly #rollout: Rollout
  readonly #parts: SystemParts
  readonly #wanted: Checked
  readonly #makeCore: MakeCore
  #cluster: Cluster | undefined
  #leaving: Promise<Drained> | undefined
  #closing: Promise<void> | undefined
  readonly #onClose = new Set<() => void>()
  readonly #endListening: () => void

  constructor(
    wanted: Checked,
    makeCore: MakeCore,
    Hosts: typeof HostThreads | undefined,
    openPaths: OpenPaths | undefined,
  ) {
    super()
    const { threads, limits, node, dataDir } = wanted
    const parts = createParts(
      threads + 1,
      availableParallelism(),
      limits.vault,
      node && {
        id: nodeId(node),
        dataDir,
        zone: node.zone,
        cluster: node.cluster,
        over: node.over,
        reach: node.paths,
      },
    )
    this.#parts = parts
    this.#wanted = wanted
    this.#makeCore = makeCore
    // threads start beside what follows
    this.#hosts = Hosts && this.#startHosts(Hosts, wanted, parts)
    this.#platform = new NodePlatform(parts, 0, (event, data) => this.#emit(event, data), openPaths)
    this.#core = makeCore(this.#platform, limits)
    this.#endListening = onStrayRejection(reason => this.#takeRejection(reason))
    this.#platform.start(this.#core, this.#wakePorts)
    if (this.#hosts !== undefined) this.#attend(this.#hosts, wanted)
    this.#rollout = new Rollout(this.#core, this.#hosts ?? NO_LINES)
  }

  /** The core and the platform of this thread come after it. */
  #startHosts(Hosts: typeof HostThreads, wanted: Checked, parts: SystemParts): HostThreads {
    const { threads: count, limits, resourceLimits, rules, tracing } = wanted
    const extension = import.meta.url.slice(import.meta.url.lastIndexOf('.'))
    const url = isRequired
      ? new URL(`./worker${extension}`, import.meta.url)
      : new URL(`./import-worker${extension}`, import.meta.url)
    const quarantine = new Quarantine()
    return new Hosts({
      memory: new SharedMemory(parts.memory!),
      task: { parts, limits, coreFrom: tracing?.module },
      quarantined: () => quarantine.all,
      pool: { url, count, resourceLimits, wakePorts: this.#wakePorts },
      rules,
      events: {
        lost: (thread, error, turn) => {
          const { actor } = whose(this.#core, turn)
          if (actor !== undefined) quarantine.note(actor, this.#platform.now())
          this.#emit('threadLost', { thread, error })
        },
        replaced: (thread, by) => this.#emit('threadReplaced', { thread, by }),
        notReplaced: (thread, why) => this.#emit('threadNotReplaced', { thread, why }),
        blocked: (thread, { ms, turn }) => this.#emit('threadBlocked', { thread, ms, ...whose(this.#core, turn) }),
        stuck: thread => this.#emit('threadStuck', { thread }),
        unwatched: error => this.#emit('unhandledRejection', { actor: undefined, thread: 0, error }),
      },
      because: report => blockedError(this.#core, report),
    })
  }
  /** From here on the system hears of its threads, and balances them if it is to. */
  #attend(hosts: HostThreads, { balance }: Checked): void {
    const core = this.#core
    const platform = this.#platform
    platform.onGone = (thread, inOrder) => core.lostThread(thread, hosts.reasonOf(thread), inOrder)
    platform.onHeir = (lost, heir) => core.heir(lost, heir)
    platform.onChange = () => hosts.look()
    if (balance !== undefined) startBalancing(core, balance)
  }

  /**
   * Joins the cluster, and gives whether it is a member. Where it is not, or where that fails, nothing is left open.
   */
  async join(Hub: typeof HubThread, wanted: NodeWishes, within: number, left: number): Promise<boolean> {
    const emit = (event: string, data: unknown): void => this.#emit(event, data)
    // The program has not called this close, so it cannot catch its error.
    const report = (error: unknown): void => emit('unhandledRejection', { actor: undefined, thread: 0, error })
    const expelled = (): void => void this.close().catch(report)
    this.#cluster = new Cluster(this.#core, emit, expelled, others => {
      const core = this.#core
      if (core.farewells.size === 0 || this.#closing !== undefined) return undefined
      return bidFarewell(core, () => this.#again(Hub, [...wanted.join, ...others]))
    })
    this.#announcements.hold()
    try {
      const { tls: source } = wanted
      const tls = source && (await (await import('../runtime/hub/certificates.ts')).certificatesOf(source))
      const task = { parts: this.#parts, settings: { ...wanted, tls } }
      const isMember = await this.#cluster.join(events => new Hub(task, events, source), within, left)
      if (!isMember) await this.close()
      return isMember
    } catch (error) {
      await this.close()
      throw error
    } finally {
      setImmediate(() => this.#announcements.open()) // once the program, which is told now, has had its turn
    }
  }
  /** This process as another node, which nobody calls, and whose program hears nothing. */
  async #again(Hub: typeof HubThread, join: readonly string[]): Promise<Again> {
    if (join.length === 0 && this.#wanted.node!.over === undefined) throw new NodeRefused('no other node is known')
    const own = { incarnation: Date.now(), listen: [], advertise: [], paths: undefined }
    const node = { ...this.#wanted.node!, ...own, join }
    const wanted = { ...this.#wanted, threads: 0, dataDir: undefined, node }
    const system = new LocalSystem(wanted, this.#makeCore, undefined, undefined)
    for (const event of QUIET) system.on(event, () => {})
    if (!(await system.join(Hub, node, JOIN_WITHIN, JOIN_WITHIN))) throw new NodeRefused('it was expelled again')
    return { system, leave: () => system.leave({ deadline: LEAST }) }
  }
  async drain({ deadline = DRAIN_WITHIN }: { deadline?: number } = {}): Promise<Drained> {
    return this.#asNode('drain', cluster => cluster.drain(this.#hosts?.living ?? [], deadline))
  }
  leave({ deadline = DRAIN_WITHIN }: { deadline?: number } = {}): Promise<Drained> {
    return (this.#leaving ??= this.#leave(deadline))
  }
  async #leave(deadline: number): Promise<Drained> {
    const drained = await this.#asNode('leave', cluster => cluster.leave(this.#hosts?.living ?? [], deadline))
    await this.close()
    return drained
  }
  /** Until the system closes: then nothing that this waits for comes any more. */
  #asNode<T>(what: string, work: (cluster: Cluster) => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#cluster === undefined)
        throw new InvalidCall(`${what}: this process is not a node of a cluster (createSystem: node)`)
      const closed = (): void => reject(new SystemClosed(`${what}: the system is closed`))
      if (this.#closing !== undefined) return closed()
      this.#onClose.add(closed)
      const over = (): void => void this.#onClose.delete(closed)
      void work(this.#cluster).finally(over).then(resolve, reject)
    })
  }
  remote(cluster: string): RemoteCluster {
    const { node } = this.#wanted
    return remoteCluster(this as unknown as Sends, cluster, node?.cluster, node?.over)
  }
  nodes(): Member[] {
    return this.#cluster?.nodes() ?? []
  }
  health(): Health {
    const isClosing = this.#closing !== undefined
    const health = this.#cluster?.health(isClosing) ?? healthAlone(this.#core, isClosing)
    const groupsWithoutMajority = isClosing ? [] : this.#groupHealth.withoutMajority(performance.now())
    return groupsWithoutMajority.length === 0 ? health : { ...health, groupsWithoutMajority }
  }

  async [links](): ReturnType<Linked[typeof links]> {
    return (await this.#cluster?.unconfirmed()) ?? []
  }
  [host](): Core {
    return this.#core
  }
  get [overhear](): Overhear {
    return this.#announcements.overhear
  }

  on<E extends keyof Events>(event: E, listener: (event: Events[E]) => void): this {
    this.#events.on(event, listener)
    return this
  }
  off<E extends keyof Events>(event: E, listener: (event: Events[E]) => void): this {
    this.#events.off(event, listener)
    return this
  }

  upgrade(module: string | URL, options?: UpgradeOptions): Promise<Upgraded> {
    return this.#rollout.upgrade(module, options)
  }

  protected get isClosing(): boolean {
    return this.#closing !== undefined
  }
  close(options: CloseOptions = {}): Promise<void> {
    try {
      checkCloseOptions(options)
    } catch (error) {
      return Promise.reject(error)
    }
    return (this.#closing ??= this.#close(options))
  }
  /** Whoever began an earlier close has got its error. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#closing?.catch(() => {}) ?? this.close()
  }

  async #close(options: CloseOptions): Promise<void> {
    const core = this.#core
    const hosts = this.#hosts
    for (const closed of this.#onClose) closed()
    const answered = Array.from(this[gateways].ways, way => way.close())
    hosts?.close()
    // a handler that never lets go of its thread says nothing: that thread is ended below, whatever it does
    const incomplete = await stopActors(core, hosts?.living ?? [], thread => hosts!.hooksOn(thread), options)
    rejectAsks(core)
    await core.offloads.close()
    hosts?.expectEnd()
    for (const thread of hosts?.living ?? []) core.calls.send(thread, 'end', undefined)
    await hosts?.end(END_WITHIN + (this.#wanted.tracing === undefined ? 0 : FLUSH_SPANS_WITHIN_MS))
    // one that had to be ended has not said so: what is sent there from now on would wait for ever
    for (const thread of hosts?.all ?? []) core.lostThread(thread)
    await Promise.all(answered)
    this.#platform.part()
    await this.#cluster?.close()
    core.deadLetters.publish()
    core.over = true
    this.#platform.close()
    await new Promise(done => setImmediate(done)) // only now Node.js tells of what was rejected just before
    this.#endListening()
    if (incomplete !== undefined) throw incomplete
  }

  #emit(event: string, data: unknown): void {
    if (event === MAJORITY_REPORT) this.#groupHealth.note(data as MajorityReport, performance.now())
    else this.#announcements.announce(event, data)
  }

  /**
   * Not an actor's, and nobody listens: then it is not for this system. But what waits in the background while the
   * system is closed in order must not fail the program.
   */
  #takeRejection(reason: unknown): boolean {
    if (isReaderLeft(reason)) return true
    const heard = this.#events.listenerCount('unhandledRejection') > 0
    const isLeft = this.#closing !== undefined && (reason instanceof SystemClosed || reason instanceof ActorStopped)
    if (!heard && !isLeft && this.#core.scheduler.suspect === undefined) return false
    blame(this.#core, reason)
    return true
  }
}

/** Why a thread was ended that was blocked. */
function blockedError(core: Core, { ms, turn }: Report): Error {
  const { actor, method } = whose(core, turn)
  const where = actor === undefined ? '' : ` in ${actor}.${method}`
  const hint = 'run long computations with run(), or raise endBlockedAfter'
  return new Error(`it was blocked for ${ms} ms${where} and ended; ${hint}`)
}
