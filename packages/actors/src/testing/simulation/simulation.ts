// A whole system on a virtual clock, as `simulate` (simulate.ts) runs it. The seed decides every delay and order.
//
// Invariants:
// - A seed always gives the same run (`sim.trace` is its hash), if the code takes time and randomness from the
//   framework.
// - Every failure is thrown with the seed that reproduces it.
// - The system is closed when the callback has finished, and closing is simulated too.
import { EventEmitter } from 'eventemitter3'
import type { HostingThread } from '../../hosting/thread.ts'
import type { CloseOptions } from '../../core/closing/close.ts'
import { InvalidCall, messageOf } from '../../core/errors.ts'
import { SystemScope } from '../../core/context/scope.ts'
import { scopeOwner } from '../../core/turns/scope-owner.ts'
import { Rollout, type Upgraded, type UpgradeOptions } from '../../core/upgrade/rollout.ts'
import type { Events } from '../../api/events.ts'
import { aboveZero, checkLimits, checkThreadOptions, type SystemOptions } from '../../system/options/options.ts'
import type { AutoNodeOptions } from '../../system/options/auto-options.ts'
import type { NodeOptions } from '../../system/options/node-options.ts'
import { checkOffloadOptions } from '../../system/options/offload-options.ts'
import type { Methods, System } from '../../system/system.ts'
import { SimScheduler, type SimSchedulerOptions } from './scheduler.ts'
import { Gateways, gateways } from '../../system/gateways.ts'
import type { Sends } from '../../hosting/host.ts'
import type { ReplicaMoveOptions } from '../../hosting/nodes/data-hosts.ts'
import type { Decommissioned, StopCheck } from '../../hosting/nodes/node-maintenance.ts'
import type { Health } from '../../system/cluster/cluster.ts'
import { Maintenance } from '../../system/cluster/maintenance.ts'
import { standaloneHealth } from '../../system/cluster/standalone.ts'
import { Shutdown } from '../../system/closing/shutdown.ts'
import {
  checkSignalOptions,
  type ExitingProcess,
  type ExitingSystem,
  ExitSequence,
  type SignalOptions,
} from '../../system/signals/exit-sequence.ts'
import { closingProcess, type SimMember } from './closing-process.ts'
import type { Drained } from '../../core/cluster/leave.ts'
import { checkDisturb, type Disturbances, Disturber } from './disturber.ts'
import { SimDatabase, type SimulatedStore } from './store.ts'
import type { SimThread } from './thread.ts'
import { trackWait } from './waiting.ts'
import { World, type WorldOptions } from './world.ts'

/**
 * The options of `simulate`. It also takes all those of `createSystem`. With `node`, the system is the only node of a
 * cluster, and has simulated disks. `store` and `dataDir` are in memory. The other options for the real machine have no
 * effect.
 */
export interface SimulationOptions extends SystemOptions<'auto' | AutoNodeOptions | NodeOptions> {
  /**
   * The longest virtual time that a message to another thread, or a pause of a thread, takes, in ms. Most take far
   * less.
   * @default 10
   */
  latency?: number
  /** The simulation fails after this many steps, so that an endless one ends. @default 1,000,000 */
  steps?: number
  /**
   * Moves your actors, evicts their keys and lets nodes leave, at moments that the seed chooses. Code that is ready for
   * production gives the same results. The simulation fails if an actor's state cannot move.
   * @default false
   */
  disturb?: boolean | Disturbances
}

/**
 * A system in virtual time. It has all members of `System`, and these. Nothing in it touches the real clock or threads.
 */
export interface Simulation extends System {
  /** The seed that determines this run. */
  readonly seed: number
  /** A hash of all that has happened so far. It is the same for the same seed. */
  readonly trace: string
  /** The virtual time since the simulation began, in ms. */
  now(): number
  /** A random number from 0 up to, but not including, 1, which follows from the seed. It can be passed as a callback. */
  random(this: void): number
  /** Resolves after `ms` milliseconds of virtual time. In a handler it stands in for slow I/O. */
  sleep(ms: number): Promise<void>
  /** Lists the goroutines and handlers that wait now, on all nodes, and what for. Equal ones share a line. */
  waiting(): string[]
  /**
   * Ends thread `n` at once, as if it had run out of memory. Its actors' states and some of its last messages are lost.
   * Another thread replaces it later, unless `replaceThreads` is false.
   */
  loseThread(n: number): void
  /** Blocks thread `n`, as in an endless loop. It is lost as `endBlockedAfter` says. */
  hangThread(n: number): void
  /**
   * Shifts the wall clock, `ctx.now()`, by `ms`, as if the system time had been set. Timers and `ctx.elapsed()` are
   * unaffected. In a cluster, the node goes by the others' time until most clocks have jumped.
   */
  jumpClock(ms: number): void
  /** The store of the persistent actors, which is in memory, and fails on request. */
  readonly store: SimulatedStore
  /**
   * Sends SIGTERM, and resolves with the exit code. The process shuts down as `leaveOnSignal` has set up. Without that
   * call it crashes, with the code 143.
   */
  sigterm(): Promise<number>
  /** Ends the whole process at once, as `kill -9` does. Open asks of the test reject with SystemClosed. */
  crash(): void
  /**
   * Starts the process again on the same store and clock, and returns its new system, which has no actors and no
   * listeners. This one crashes first, unless it has crashed or is closed. For nodes, use `cluster.join`.
   */
  restart(): Simulation
}

/**
 * The error of a failed simulation. `cause` is the original error, and `seed` the seed that replays the run. The message
 * ends with the last messages, moves and faults, and with who still waits.
 */
export class SimulationFailed extends Error {
  readonly seed: number
  constructor(seed: number, at: number, cause: unknown, story = '') {
    const what = messageOf(cause).trimEnd()
    const replay = `${what.includes('\n') ? '\n' : '; '}replay with simulate(${seed}, …)`
    super(`simulate(seed ${seed}), at ${at.toFixed(3)} ms: ${what}${replay}${story}`, {
      cause,
    })
    this.seed = seed
  }
  override get name(): string {
    return 'SimulationFailed'
  }
}

/** The options for simulating one process. */
export type SimProcessOptions = Omit<WorldOptions, 'emit' | 'node'> & Omit<SimSchedulerOptions, 'hasListeners'>

/**
 * Like `simulate`, with internal options and access to the world (the simulated process and its threads), so that a
 * test can inspect it or break it on purpose. `onStart` prepares the world, and each one that `sim.restart` makes.
 */
export async function runWorld<T>(
  parts: SimProcessOptions,
  run: (sim: Simulation, world: World) => Promise<T> | T,
  onStart: (world: World) => void = () => {},
): Promise<T> {
  let latest: { readonly sim: Simulation; readonly world: World; readonly events: EventEmitter }
  let restarts = 0
  const scheduler = new SimScheduler({ ...parts, hasListeners: () => latest.events.eventNames().length > 0 })
  const database = new SimDatabase(scheduler)
  if (parts.disturb) scheduler.disturber = new Disturber(scheduler, parts.disturb)
  const start = (): typeof latest => {
    const events = new EventEmitter()
    const emit = (event: string, data: unknown): void => {
      try {
        if (!events.emit(event, data)) scheduler.unseenFaults.add(event, data)
      } catch (error) {
        scheduler.fail(error)
      }
    }
    const world = new World(scheduler, { ...parts, database, restarts, emit })
    const sim = new SimulatedSystem(world, events, parts.seed, database.faults, restart) as unknown as Simulation
    return { sim, world, events }
  }
  const restart = (): Simulation => {
    const { sim, world } = latest
    sim.crash()
    restarts++
    scheduler.story.add('»', 'the process', 'starts again')
    latest = start()
    latest.world.jumped = world.jumped
    onStart(latest.world)
    return latest.sim
  }
  latest = start()
  try {
    const value = await scheduler.go(async () => {
      onStart(latest.world)
      return await run(latest.sim, latest.world)
    })
    scheduler.disturber = undefined
    await scheduler.go(async () => await (latest.sim as unknown as SimulatedSystem).dispose({ drain: false }))
    if (scheduler.unsimulatedWait !== undefined) throw scheduler.unsimulatedWait
    return value
  } catch (error) {
    scheduler.unseenFaults.see(error)
    throw new SimulationFailed(parts.seed, scheduler.now, error, scheduler.story.tell(scheduler.waiting()))
  } finally {
    scheduler.unseenFaults.print(parts.seed)
  }
}

/** What a shell reports for a process that has no listener for SIGTERM. */
const TERMINATED_EXIT_CODE = 143

function refuseRestart(): Simulation {
  throw new InvalidCall('restart: a node starts again by cluster.join(name), and all nodes by cluster.restart()')
}

/** The `Simulation` handle of one simulated process. */
export class SimulatedSystem extends SystemScope implements Methods<Simulation> {
  readonly seed: number
  readonly store: SimulatedStore
  readonly restart: () => Simulation
  /** The gateway registry, so that HTTP gateways also work on a simulated system. */
  readonly [gateways] = new Gateways()
  readonly #world: World
  readonly #events: EventEmitter
  readonly #rollout: Rollout
  readonly #shutdown: Shutdown
  readonly #maintenance: Maintenance
  #signalOptions: SignalOptions | undefined
  #exitSequence: ExitSequence | undefined
  #exitCode: Promise<number> | undefined

  constructor(
    world: World,
    events: EventEmitter,
    seed: number,
    store: SimulatedStore,
    restart = refuseRestart,
    member?: SimMember,
  ) {
    super()
    this.store = store
    this.restart = restart
    this.#world = world
    this.#events = events
    this.seed = seed
    this.#rollout = new Rollout(this.#core, world.logicalThreads)
    this.#shutdown = new Shutdown(this.#core, closingProcess(world, member), this as unknown as Sends)
    this.#shutdown.cluster = member
    this.#maintenance = new Maintenance(this as unknown as System, this.#shutdown)
  }

  static async closeExpelled(system: Simulation): Promise<void> {
    const self = system as unknown as SimulatedSystem
    self.#exitSequence?.onExpelled()
    await (self.#exitCode ?? self.#shutdown.closeExpelled())
  }

  nodes(): [] {
    return []
  }
  health(): Health {
    const store = this.#world.store.health
    const isClosing = this.#shutdown.isClosing || this.#exitSequence !== undefined
    const { replicas } = this.#world
    const blockedThreads = this.#world.logicalThreads.blocked
    return {
      ...standaloneHealth(this.#core, isClosing),
      ...(blockedThreads.length > 0 && { blockedThreads }),
      ...(replicas && { replicas }),
      ...(store && { store }),
    }
  }
  async drain(options?: CloseOptions): Promise<Drained> {
    if (this.#world.node === undefined)
      throw new InvalidCall('drain: a simulated system is not a node; use simulateNodes()')
    return await trackWait('the drain of the node', this.#shutdown.drain(options))
  }
  async leave(options?: CloseOptions): Promise<Drained> {
    if (this.#hasCrashedOpen) return { moved: 0, left: [] }
    return await trackWait('the leave of the system', this.#shutdown.leave(options))
  }
  canStop(node?: string, options?: { wait?: number }): Promise<StopCheck> {
    return trackWait('canStop', this.#maintenance.canStop(node, options))
  }
  decommission(node: string, options?: ReplicaMoveOptions): Promise<Decommissioned> {
    return trackWait('decommission', this.#maintenance.decommission(node, options))
  }
  rebalanceReplicas(options?: ReplicaMoveOptions): Promise<{ moved: number }> {
    return trackWait('rebalanceReplicas', this.#maintenance.rebalanceReplicas(options))
  }
  acceptLoss(node: string): Promise<boolean> {
    return trackWait('acceptLoss', this.#maintenance.acceptLoss(node))
  }
  deleteReplicated(group: string): Promise<{ deleted: number }> {
    return trackWait('deleteReplicated', this.#maintenance.deleteReplicated(group))
  }
  /** It serves no probes, and listens for no real signal, so a program's setup can run unchanged. */
  async leaveOnSignal(options: SignalOptions = {}): Promise<void> {
    checkSignalOptions(options)
    this.#signalOptions = options
  }
  sigterm(): Promise<number> {
    return trackWait('the exit of the process', (this.#exitCode ??= this.#exit()))
  }
  async #exit(): Promise<number> {
    const options = this.#signalOptions
    let code = options ? 0 : TERMINATED_EXIT_CODE
    const system: ExitingSystem = {
      shutdown: this.#shutdown,
      gateways: this[gateways],
      hasOtherNodes: () => this.#core.nodes.others.length > 0,
      emit: (event, data) => this.#events.emit(event, data),
    }
    const process: ExitingProcess = {
      fail: () => void (code = 1),
      now: () => this.now(),
      later: (ms, run) => this.#world.scheduler.timer(ms, undefined, run),
    }
    if (options) await (this.#exitSequence = new ExitSequence(system, process, options)).run()
    if (!this.#core.phase.isClosed) this.crash()
    return code
  }
  backup(): Promise<never> {
    return Promise.reject(new InvalidCall('backup: a simulated system has no files; use its store.backup()'))
  }
  remote(): never {
    throw new InvalidCall('remote: a simulated system has no other clusters; pass a ref to an actor that stands in')
  }
  [scopeOwner](): HostingThread {
    return this.#core
  }
  on<E extends keyof Events>(event: E, listener: (event: Events[E]) => void): this {
    this.#core.hasListener ??= name => this.#events.listenerCount(name) > 0
    this.#events.on(event, listener)
    return this
  }
  off<E extends keyof Events>(event: E, listener: (event: Events[E]) => void): this {
    this.#events.off(event, listener)
    return this
  }

  upgrade(module: string | URL, options?: UpgradeOptions): Promise<Upgraded> {
    const upgrade = (): Promise<Upgraded> =>
      this.#shutdown.untilClose('upgrade', () => this.#rollout.upgrade(module, options))
    return trackWait('the upgrade', this.#world.scheduler.disturber?.dismissGuests().then(upgrade) ?? upgrade())
  }

  protected get isClosing(): boolean {
    return this.#shutdown.isClosing || this.#world.store.hasCrashed
  }
  /** True if the process has crashed before any close. Nothing is then left to end. */
  get #hasCrashedOpen(): boolean {
    return this.#world.store.hasCrashed && !this.#shutdown.isClosing
  }
  async close(options?: CloseOptions): Promise<void> {
    if (!this.#hasCrashedOpen) await trackWait('the close of the system', this.#shutdown.close(options))
  }
  [Symbol.asyncDispose](): Promise<void> {
    return this.dispose()
  }
  /** Closes the simulated system. The end of a test passes `options` to drop the messages that are still queued. */
  async dispose(options?: CloseOptions): Promise<void> {
    if (!this.#world.store.hasCrashed) await trackWait('the close of the system', this.#shutdown.dispose(options))
  }

  get trace(): string {
    return this.#world.trace.hash
  }
  now(): number {
    return this.#world.now
  }
  readonly random = (): number => this.#world.random.unit()
  sleep(ms: number): Promise<void> {
    if (!(ms >= 0 && ms < Infinity)) throw new InvalidCall(`sim.sleep(${ms}): pass a number of ms, 0 or more`)
    return this.#world.scheduler.sleep(ms)
  }
  waiting(): string[] {
    return this.#world.scheduler.waiting()
  }
  loseThread(n: number): void {
    this.#world.logicalThreads.lose(this.#hostThread('loseThread', n), new Error('lost by the simulation'))
  }
  hangThread(n: number): void {
    this.#world.logicalThreads.hang(this.#hostThread('hangThread', n))
  }
  jumpClock(ms: number): void {
    if (!Number.isSafeInteger(ms))
      throw new InvalidCall(`sim.jumpClock(${String(ms)}): it must be a whole number of ms`)
    this.#world.jumped += ms
    this.#world.onClockJump()
    this.#world.store.clockJumped()
  }
  crash(): void {
    this.#world.store.crash()
  }
  /** Returns the current incarnation of worker thread `n`. Throws InvalidCall if there is no such thread. */
  #hostThread(call: string, n: number): SimThread {
    const { threads, logicalThreads, count } = this.#world
    if (n === 0 || threads[n] === undefined) {
      throw new InvalidCall(`sim.${call}(${n}): there are threads 1 to ${count - 1} that can be lost`)
    }
    return threads[logicalThreads.current(n)]!
  }
  get #core(): HostingThread {
    return this.#world.threads[0]!.core
  }
}

/** Validates a simulation's options and fills in their defaults. `call` names the calling function in errors. */
export function checkSimulationOptions(call: string, options: SimulationOptions): Omit<SimProcessOptions, 'seed'> {
  const { threads = 2 } = options
  if (!Number.isInteger(threads) || threads < 0 || threads > 63) {
    throw new InvalidCall(`${call}: threads is ${threads}; it must be a whole number from 0 to 63`)
  }
  const limits = checkLimits(call, options)
  const latency = aboveZero(call, 'latency', options.latency, 10)
  const steps = aboveZero(call, 'steps', options.steps, 1_000_000)
  const offloadThreads = checkOffloadOptions(call, options.offload).maxThreads
  const [rules, disturb] = [checkThreadOptions(call, options), checkDisturb(call, options.disturb)]
  return { count: threads + 1, limits, offloadThreads, latency, steps, rules, disturb }
}
