// The system: the user's handle, which connects the core to its runtime on the main thread.
//
// Invariant: an open system keeps the process alive, except as idle-exit.ts allows. A closed one leaves no handle open.
import { createRequire } from 'node:module'
import { availableParallelism } from 'node:os'
import { setImmediate } from 'node:timers' // Imported, so that a test's fake timers do not replace it.
import { EventEmitter } from 'eventemitter3'
import { startBalancing } from '../core/balance/rounds.ts'
import { isReaderLeft } from '../core/channels/stream.ts'
import { takeHarmless } from '../core/actors/harmless-rejections.ts'
import { reportUnhandledRejection } from '../core/supervision/lifecycle.ts'
import type { Core } from '../core/thread/core.ts'
import { type RejoinedNode, runLastHandoffs } from '../core/cluster/last-handoff.ts'
import type { Drained } from '../core/cluster/leave.ts'
import type { CloseOptions } from '../core/supervision/close.ts'
import { ActorStopped, InvalidCall, isCut, NodeRefused, SystemClosed } from '../core/errors.ts'
import { SystemScope } from '../core/context/scope.ts'
import { scopeOwner } from '../core/context/thread.ts'
import type { UnresolvedNodeSettings } from './options/node-options.ts'
import { Quarantine } from '../core/failover/quarantine.ts'
import type { LogicalThreads, Rollout, Upgraded, UpgradeOptions } from '../core/upgrade/rollout.ts'
import { inMessage } from '../core/actors/display-names.ts'
import { describeTurn } from '../core/turns/current-turn.ts'
import { nodeId } from '../core/links/errors.ts'
import { saveCachedCode } from '../runtime/modules/code-cache.ts'
import { WakePorts } from '../runtime/lanes/wake-ports.ts'
import type { HostThreads } from '../runtime/threads/host-threads.ts'
import type { HubThread } from '../runtime/hub/thread.ts'
import { NodePlatform } from '../runtime/threads/node-platform.ts'
import type { BlockedReport } from '../runtime/lanes/heartbeat.ts'
import { SharedMemory } from '../runtime/lanes/shared-memory.ts'
import { onStrayRejection } from '../runtime/threads/stray-rejections.ts'
import { createSharedSystem, type SharedSystem } from '../runtime/threads/shared-system.ts'
import { Announcements, observeEvents, type ObserveEvents } from './events/announcements.ts'
import type { Cluster, Clustered, Health, Member } from './cluster/cluster.ts'
import { type Linked, links, standaloneHealth } from './cluster/standalone.ts'
import type { AnyBehavior } from '../api/behavior.ts'
import type { Events } from '../api/events.ts'
import type { Backup } from '../hosting/backup.ts'
import type { HandleOf, Hosted, SpawnOf } from '../hosting/hosted.ts'
import type { Sends } from '../hosting/host.ts'
import { startWithNode } from '../hosting/nodes/with-node.ts'
import type { Scope, Place } from '../api/scope.ts'
import type { AnyRef } from '../api/ref.ts'
import { MAJORITY_REPORT, type MajorityReport } from '../hosting/nodes/group-majority.ts'
import { DeadlockWatch } from './health/deadlock.ts'
import { Gateways, gateways } from './gateways.ts'
import { GroupHealth } from './health/group-health.ts'
import { idHealth } from './health/id-health.ts'
import { Clock } from '../runtime/lanes/clock.ts'
import { ClockWatch } from './health/clock-watch.ts'
import type { NodeStore } from './storage/node-store.ts'
import type { ExitingSystem, SignalOptions } from './signals/exit-sequence.ts'
import { SignalShutdown } from './signals/signals.ts'
import { type ClosingProcess, Shutdown } from './closing/shutdown.ts'
import { IdleExit } from './closing/idle-exit.ts'
import { ProbePort, probePort, RECORDED_EVENT } from './health/probe-port.ts'
import { type RemoteCluster, remoteCluster } from './cluster/remote.ts'
import type { SystemSettings, SystemOptions } from './options/options.ts'
import { coreMaker, FLUSH_SPANS_WITHIN_MS, type MakeCore } from './tracing.ts'
import { loadNodeCode, type NodeCode } from './cluster/load-node-code.ts'
import type { ThreadPoolOptions } from '../runtime/threads/workers.ts'
import { announceExit } from '../runtime/modules/host-mark.ts'
import { awaited } from '../core/keep-alive.ts'
import { ThreadOutput } from '../runtime/offload/thread-output.ts'
/** launch.ts compares this class with its own, to detect a second instance of this package. */
export { InvalidCall }

/**
 * A running system. It keeps the process alive until it is closed, unless it has `allowExitOnIdle`.
 * `await using system = await createSystem()` closes it at the end of the block.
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
   * Brings newer code to the running system (docs/operate/deployment.md). `module` is the URL of a module whose behaviors have
   * the names of the running ones and higher versions. Resolves when all actors run the new code. Rejects with
   * UpgradeFailed, BehaviorUnavailable, InvalidCall or SystemClosed.
   */
  upgrade(module: string | URL, options?: UpgradeOptions): Promise<Upgraded>
  /**
   * Saves the `dataDir`s of all nodes and a SQLite store into a new folder, while they run (docs/operate/backups.md). The
   * result and the log name what it lacks, such as PostgreSQL. Rejects if the folder exists, or a node does not answer.
   */
  backup(folder: string): Promise<Backup>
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
  /**
   * Makes SIGTERM and SIGINT end this process in order, with or without a cluster (docs/operate/closing.md): it stops
   * being ready, ends its requests, leaves and exits, all within one deadline. An expelled node exits with code 1.
   * Rejects with InvalidCall, SystemClosed, or the error of Node.js if the port of the probes is taken.
   */
  leaveOnSignal(options?: SignalOptions): Promise<void>
}

/** Requires all members of `T`, with any types. */
export type Methods<T> = { readonly [K in keyof T]: unknown }

/**
 * The empty table of worker threads and their replacements, for a system that runs all actors on the calling thread.
 */
const NO_LOGICAL_THREADS = { lines: [] } as unknown as LogicalThreads

/** The default time limit for joining a cluster. */
const JOIN_TIMEOUT_MS = 10_000
/**
 * A process that was declared down rejoins the cluster as a temporary node, to hand off data that only it has. This is
 * that node's time limit for moving its actors away when it leaves again.
 */
const HANDOFF_DRAIN_TIMEOUT_MS = 1_000
/**
 * The events that are not printed for the temporary node as which an expelled process rejoins the cluster to hand off
 * its data.
 */
const SUPPRESSED_EVENTS = ['nodeChanged', 'minority', 'expelled', 'linkFailed', 'deadLetter', 'log', 'fault'] as const

/** What launch.ts has prepared for a system with host threads. */
export interface Hosts extends Required<Pick<ThreadPoolOptions, 'url' | 'workers'>> {
  readonly HostThreads: typeof HostThreads
}

/**
 * Creates a system, opens its store and joins its cluster. Resolves with undefined if the node was declared down before
 * it became a member. `joining` adds up the time that such attempts have taken.
 */
export async function openSystem(
  options: SystemOptions,
  settings: SystemSettings,
  hosts: Hosts | undefined,
  joining: { spentMs: number },
): Promise<System | undefined> {
  let startedAt = performance.now()
  const makeCore = await coreMaker(settings.tracing?.module)
  const nodeCode = settings.node && (await loadNodeCode(settings.node.paths))
  const prepared =
    options.node && (await (await import('./cluster/recovery.ts')).prepareNode(options.node, settings.dataDir))
  const stores = settings.store && (await import('./storage/node-store.ts'))
  const system = new LocalSystem(settings, makeCore, hosts, nodeCode, stores?.NodeStore)
  if (settings.store?.isInDataDir === false) {
    await system.openStore()
    startedAt = performance.now()
  }
  if (settings.node === undefined) return system as unknown as System
  const { HubThread } = await import('../runtime/hub/thread.ts')
  const node = { ...settings.node, ...prepared?.settings }
  const within = options.node?.within ?? JOIN_TIMEOUT_MS
  const spentMs = (): number => joining.spentMs + performance.now() - startedAt
  if (!(await system.join(HubThread, node, within, within - spentMs()))) {
    joining.spentMs = spentMs()
    return undefined
  }
  const text = prepared?.warning
  if (text !== undefined) system[scopeOwner]().emit('log', { actor: 'recovery', level: 'warn', text, data: undefined })
  if (settings.dataDir !== undefined) startWithNode(system as unknown as System)
  return system as unknown as System
}

/** Implements `System`. That interface supplies the precise types, because the core does not know users' types. */
class LocalSystem extends SystemScope implements Methods<System> {
  readonly [gateways] = new Gateways()
  readonly [probePort]: ProbePort
  readonly #events = new EventEmitter()
  readonly #announcements = new Announcements(this.#events)
  readonly #groupHealth = new GroupHealth()
  readonly #core: Core
  readonly #platform: NodePlatform
  readonly #hosts: HostThreads | undefined
  readonly #store: NodeStore | undefined
  readonly #wakePorts = new WakePorts()
  readonly #output = new ThreadOutput()
  #rollout: Promise<Rollout> | undefined
  readonly #deps: SharedSystem
  readonly #settings: SystemSettings
  readonly #makeCore: MakeCore
  readonly #nodeCode: NodeCode | undefined
  #cluster: Cluster | undefined
  #signals: SignalShutdown | undefined
  /** Set with `allowExitOnIdle`. Public for `sharedSystem`, and not part of `System`. */
  readonly idleExit: IdleExit | undefined
  readonly #shutdown: Shutdown
  readonly #endListening: () => void
  readonly #deadlocks: DeadlockWatch
  /** Undefined if there is no other clock to compare with. */
  readonly #clockWatch: ClockWatch | undefined

  constructor(
    settings: SystemSettings,
    makeCore: MakeCore,
    hosts: Hosts | undefined,
    nodeCode: NodeCode | undefined,
    Store?: typeof NodeStore,
  ) {
    super()
    const { threads, limits, node, dataDir } = settings
    const parts = createSharedSystem(
      threads + 1,
      availableParallelism(),
      limits.vault,
      node && {
        id: nodeId(node),
        dataDir,
        zone: node.zone,
        hosts: node.hosts,
        isAuto: node.auto !== undefined,
        cluster: node.cluster,
        over: node.over,
        reach: node.paths,
      },
      settings.correctClock,
    )
    this.#deps = parts
    this.#settings = settings
    this.#makeCore = makeCore
    this.#nodeCode = nodeCode
    const emit = (event: string, data: unknown): void => this.#emit(event, data)
    this.#store =
      Store && new Store(settings.store!, parts.origin, threads > 0 || node?.auto !== undefined, emit, node?.cluster)
    // Start the threads first, so that they load in parallel with the rest of the setup.
    this.#hosts = hosts && this.#startHosts(hosts, settings, parts)
    this.#platform = new NodePlatform(parts, 0, emit, nodeCode)
    this.#platform.store = this.#store
    this.#platform.output = this.#output
    this.#platform.offloading.configure(settings.offload, this.#output)
    this.#core = makeCore(this.#platform, limits)
    this.#shutdown = new Shutdown(this.#core, this.#closingProcess())
    this[probePort] = new ProbePort(parts, this.#core, { system: this, isClosing: () => this.isClosing })
    this.#endListening = onStrayRejection(reason => this.#takeRejection(reason))
    this.#platform.start(this.#core, this.#wakePorts)
    if (this.#hosts !== undefined) this.#watchHosts(this.#hosts, settings)
    if (node !== undefined || settings.store?.description.kind === 'postgres')
      this.#clockWatch = new ClockWatch(new Clock(parts.origin), emit)
    if (settings.allowExitOnIdle) this.idleExit = this.#platform.keepAlive = this.#watchIdleness()
    this.#deadlocks = this.#watchDeadlocks()
  }

  #watchIdleness(): IdleExit {
    const { endpoint } = this[probePort]
    return new IdleExit({ core: this.#core, endpoint, hosts: () => this.#livingHosts(), leave: () => this.leave() })
  }
  #watchDeadlocks(): DeadlockWatch {
    return new DeadlockWatch({
      idleExit: this.idleExit,
      core: this.#core,
      endpoint: this[probePort].endpoint,
      isConnected: this.#settings.node !== undefined || this.#store !== undefined,
      threads: () => ({ hosts: this.#hosts?.living ?? [], workers: this.#hosts?.workerCount ?? 0 }),
      describe: () => this[probePort].describeWaits(),
    })
  }

  /**
   * Starts the host threads. It runs before this thread's core and platform exist, so only its callbacks may use them.
   */
  #startHosts({ HostThreads, url, workers }: Hosts, settings: SystemSettings, parts: SharedSystem): HostThreads {
    const { threads: count, limits, resourceLimits, rules, tracing } = settings
    const quarantine = new Quarantine()
    return new HostThreads({
      memory: new SharedMemory(parts.memory!),
      task: { parts, limits, coreFrom: tracing?.module },
      quarantined: () => quarantine.all,
      pool: {
        url,
        workers,
        count,
        resourceLimits,
        wakePorts: this.#wakePorts,
        output: this.#output,
        store: this.#store,
      },
      rules,
      startsOnDemand: settings.startsOnDemand,
      events: {
        lost: (thread, error, turn) => {
          const { actor } = describeTurn(this.#core, turn)
          if (actor !== undefined) quarantine.note(actor, this.#platform.now())
          this.#emit('threadLost', { thread, error })
        },
        replaced: (thread, by) => this.#emit('threadReplaced', { thread, by }),
        notReplaced: (thread, why) => this.#emit('threadNotReplaced', { thread, why }),
        blocked: (thread, { ms, turn }, at) =>
          this.#emit('threadBlocked', { thread, ms, ...describeTurn(this.#core, turn), ...(at && { at }) }),
        stuck: thread => this.#emit('threadStuck', { thread }),
        unwatched: error => this.#emit('unhandledRejection', { actor: undefined, thread: 0, error }),
      },
      blockedError: report => blockedError(this.#core, report),
    })
  }
  /** Subscribes the core to the loss and replacement of host threads, and starts balancing if that is enabled. */
  #watchHosts(hosts: HostThreads, { balance }: SystemSettings): void {
    const core = this.#core
    const platform = this.#platform
    platform.onGone = (thread, inOrder) => core.lostThread(thread, hosts.reasonOf(thread), inOrder)
    platform.onReplacement = (lost, replacement) => core.setReplacement(lost, replacement)
    platform.onChange = () => hosts.handleTableChange()
    platform.onWork = () => hosts.watch()
    if (balance !== undefined) startBalancing(core, balance)
  }

  /** Opens the store that the program has named. Closes the system if that fails. */
  async openStore(): Promise<void> {
    // The program cannot listen yet, and learns of a failure from the error. A short outage stays in `lastError`.
    const ignore = (): void => {}
    this.on('storeChanged', ignore)
    try {
      await awaited(this.#core, this.#store!.open(this.#core))
    } catch (error) {
      await this.close()
      throw error
    }
    this.off('storeChanged', ignore)
  }

  /**
   * Joins the cluster, and resolves with true if this node became a member. Otherwise, and on errors, it closes the
   * system.
   */
  async join(
    Hub: typeof HubThread,
    settings: UnresolvedNodeSettings,
    within: number,
    remainingMs: number,
    store: NodeStore | undefined = this.#store,
  ): Promise<boolean> {
    const emit = (event: string, data: unknown): void => this.#emit(event, data)
    const expelled = (): void => (this.#signals ? this.#signals.onExpelled() : void this.#shutdown.closeExpelled())
    this.#cluster = new this.#nodeCode!.Cluster(this.#core, emit, expelled, others => {
      const core = this.#core
      if (core.lastHandoffs.size === 0 || this.isClosing) return undefined
      return runLastHandoffs(core, () => this.#rejoin(Hub, [...settings.join, ...others]))
    })
    this.#shutdown.cluster = this.#cluster
    // Among nodes that all have `auto`, the referee fences a node by deleting its row.
    if (settings.auto?.usesJoin !== false) this.#cluster.onDown = node => void this.#store?.expel(this.#core, node)
    this.#announcements.hold()
    try {
      const { tls: source } = settings
      const tls = source && (await (await import('../runtime/hub/certificates.ts')).certificatesOf(source))
      const task = { parts: this.#deps, settings: { ...settings, tls }, store: settings.auto && store!.access() }
      const joined = this.#cluster.join(events => new Hub(task, events, source), within, remainingMs)
      const isMember = await awaited(this.#core, joined)
      this.#clockWatch!.check()
      await (isMember ? awaited(this.#core, this.#compareStores()) : this.close())
      return isMember
    } catch (error) {
      await this.close()
      throw error
    } finally {
      // Deliver the buffered events only after the program has had the chance to add listeners.
      setImmediate(() => this.#announcements.open())
    }
  }
  /** Leaves the cluster, and rejects, if it uses another store than this node has opened. */
  async #compareStores(): Promise<void> {
    try {
      await this.#store?.compare(this.#core)
    } catch (error) {
      await this.leave({ deadline: HANDOFF_DRAIN_TIMEOUT_MS }).catch(() => {})
      throw error
    }
  }
  /**
   * After an expulsion, rejoins the cluster as a temporary node, so that packages can hand off data that only this node
   * has. That node listens on no address, and prints no events.
   */
  async #rejoin(Hub: typeof HubThread, join: readonly string[]): Promise<RejoinedNode> {
    const { over, auto } = this.#settings.node!
    if (join.length === 0 && (over ?? auto) === undefined) throw new NodeRefused('no other node is known')
    const overrides = {
      incarnation: Date.now(),
      listen: [],
      advertise: [],
      paths: undefined,
      auto: auto && { ...auto, listen: [], advertise: [] },
      isLastHandoff: true as const,
    }
    const node = { ...this.#settings.node!, ...overrides, join }
    const settings = { ...this.#settings, threads: 0, dataDir: undefined, store: undefined, node }
    const system = new LocalSystem({ ...settings, allowExitOnIdle: false }, this.#makeCore, undefined, this.#nodeCode)
    for (const event of SUPPRESSED_EVENTS) system.on(event, () => {})
    if (!(await system.join(Hub, node, JOIN_TIMEOUT_MS, JOIN_TIMEOUT_MS, this.#store)))
      throw new NodeRefused('it was expelled again')
    return { system, leave: () => system.leave({ deadline: HANDOFF_DRAIN_TIMEOUT_MS }) }
  }
  drain(options?: CloseOptions): Promise<Drained> {
    return this.#shutdown.drain(options)
  }
  leave(options?: CloseOptions): Promise<Drained> {
    return this.#shutdown.leave(options)
  }
  /** `setUp` is that of `sharedSystem`, and not part of `System`. */
  async leaveOnSignal(options: SignalOptions = {}, setUp?: Promise<unknown>): Promise<void> {
    if (this.isClosing) throw new SystemClosed('leaveOnSignal: the system is closed')
    if (this.#signals !== undefined) throw new InvalidCall('leaveOnSignal: it has been called before')
    const system: ExitingSystem = {
      shutdown: this.#shutdown,
      gateways: this[gateways],
      hasOtherNodes: () => this.nodes().some(({ self }) => !self),
      emit: (event, data) => this.#emit(event, data),
    }
    await (this.#signals = new SignalShutdown(system, options, setUp)).listen(() => this.health())
  }
  /** True once a signal has begun the end of the process. For `sharedSystem`, and not part of `System`. */
  get isExiting(): boolean {
    return this.#signals?.hasStarted === true
  }
  remote(cluster: string): RemoteCluster {
    const { node } = this.#settings
    return remoteCluster(this as unknown as Sends, cluster, node?.cluster, node?.over)
  }
  nodes(): Member[] {
    return this.#cluster?.nodes() ?? []
  }
  health(): Health {
    const isClosing = this.isClosing || this.isExiting
    const health = this.#cluster?.health(isClosing) ?? standaloneHealth(this.#core, isClosing)
    const groupsWithoutMajority = isClosing ? [] : this.#groupHealth.withoutMajority(performance.now())
    const store = this.#store?.health
    return {
      ...health,
      ...(groupsWithoutMajority.length > 0 && { groupsWithoutMajority }),
      ...(store && { store }),
      ...idHealth(this.#core),
    }
  }

  async [links](): ReturnType<Linked[typeof links]> {
    return (await this.#cluster?.unconfirmed()) ?? []
  }
  [scopeOwner](): Core {
    return this.#core
  }
  get [observeEvents](): ObserveEvents {
    this.#hosts?.watch()
    return this.#announcements.observe
  }

  on<E extends keyof Events>(event: E, listener: (event: Events[E]) => void): this {
    if (event === 'threadBlocked') this.#hosts?.watch()
    this.#events.on(event, listener)
    return this
  }
  off<E extends keyof Events>(event: E, listener: (event: Events[E]) => void): this {
    this.#events.off(event, listener)
    return this
  }

  async upgrade(module: string | URL, options?: UpgradeOptions): Promise<Upgraded> {
    const rollout = await (this.#rollout ??= this.#loadRollout())
    return await awaited(this.#core, rollout.upgrade(module, options))
  }
  async #loadRollout(): Promise<Rollout> {
    let loaded = await import('../core/upgrade/rollout.ts')
    if (loaded.InvalidCall !== InvalidCall) loaded = createRequire(import.meta.url)('./start-rollout.js')
    return new loaded.Rollout(this.#core, this.#hosts ?? NO_LOGICAL_THREADS)
  }
  async backup(folder: string): Promise<Backup> {
    if (this.isClosing) throw new SystemClosed('backup: the system is closed')
    let loaded = await import('./storage/backup.ts')
    if (loaded.InvalidCall !== InvalidCall) loaded = createRequire(import.meta.url)('./start-backup.js')
    return await awaited(this.#core, loaded.backUp(this as unknown as Sends, folder))
  }

  protected get isClosing(): boolean {
    return this.#shutdown.isClosing
  }
  close(options?: CloseOptions): Promise<void> {
    return this.#shutdown.close(options)
  }
  [Symbol.asyncDispose](): Promise<void> {
    return this.#shutdown.dispose()
  }

  /** The ids of the host threads, including those that a frame has just called for. */
  #livingHosts(): readonly number[] {
    this.#hosts?.startDemanded()
    return this.#hosts?.living ?? []
  }

  #closingProcess(): ClosingProcess {
    const core = this.#core
    const hosts = this.#hosts
    let answered: Promise<void>[] = []
    return {
      threads: () => this.#livingHosts(),
      hooksOn: thread => hosts!.hooksOn(thread),
      beginClose: () => {
        this.idleExit?.stop()
        answered = Array.from(this[gateways].endpoints, endpoint => endpoint.close())
        // The actors of a script outlive it, so its last tells must not end with the proxies that still hold them.
        return this.#settings.node?.hosts === false && this.health().majority ? core.groups.end() : undefined
      },
      onActorsStopped: () => {
        if (this.isExiting) announceExit()
      },
      stopReplacingThreads: () => hosts?.close(),
      usesStore: () => this.#store !== undefined,
      endThreads: async ms => {
        if (hosts === undefined) return
        hosts.expectEnd()
        for (const thread of hosts.living) core.calls.send(thread, 'end', undefined)
        await hosts.end(ms + (this.#settings.tracing === undefined ? 0 : FLUSH_SPANS_WITHIN_MS))
        // A terminated thread has not announced its end. Mark all as lost, or later messages to them would wait forever.
        for (const thread of hosts.all) core.lostThread(thread)
      },
      disconnect: async () => {
        await Promise.all(answered)
        this.#platform.part()
        await this.#cluster?.close() // first, as the hub may have a row to delete
        await this.#store?.close()
      },
      release: async () => {
        this.#deadlocks.close()
        this.#clockWatch?.close()
        this[probePort].close()
        this.#platform.close()
        await new Promise(done => setImmediate(done)) // Node.js reports the most recent unhandled rejections only now.
        this.#endListening()
        saveCachedCode()
        this.#signals?.onClosed()
      },
    }
  }

  #emit(event: string, data: unknown): void {
    if (event === RECORDED_EVENT) [event, data] = data as [string, unknown]
    else this[probePort].record(event, data)
    if (event === MAJORITY_REPORT) this.#groupHealth.note(data as MajorityReport, performance.now())
    else this.#announcements.announce(event, data)
  }

  /**
   * Handles an unhandled rejection, and returns false to leave it to the process: that is when no actor can have caused
   * it and no listener exists. Rejections that an orderly close causes in background waits must not crash the program.
   */
  #takeRejection(reason: unknown): boolean {
    if (isReaderLeft(reason) || takeHarmless(this.#platform, reason)) return true
    const hasListener = this.#events.listenerCount('unhandledRejection') > 0
    const isCausedByClose = this.isClosing && (reason instanceof SystemClosed || reason instanceof ActorStopped)
    if (!hasListener && !isCausedByClose && !isCut(reason) && this.#core.scheduler.suspect === undefined) return false
    reportUnhandledRejection(this.#core, reason)
    return true
  }
}

/** Makes the error for a thread that was terminated because it was blocked. */
function blockedError(core: Core, { ms, turn, isLoading }: BlockedReport): Error {
  const { actor, method } = describeTurn(core, turn)
  const where = actor === undefined ? '' : ` in ${inMessage(actor, method)}`
  const hint = isLoading
    ? 'it was loading a module, so look for an endless loop at the top of one, or raise endBlockedAfter'
    : 'run long computations with run(), or raise endBlockedAfter'
  return new Error(`it was blocked for ${ms} ms${where} and ended; ${hint}`)
}
