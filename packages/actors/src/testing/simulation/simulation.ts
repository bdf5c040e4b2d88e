// `simulate(seed, async sim => …)`: a whole system on a virtual clock, whose every delay and order is the seed's
// choice.
//
// Invariants: one seed, one course of events (`sim.trace` is its hash), as long as the code under test takes time and
// chance from the framework. Whatever goes wrong is thrown with the seed that brings it back. The system is closed when
// the callback is through, and closing is part of the simulation.
import { EventEmitter } from 'eventemitter3'
import { balanceSettings, startBalancing } from '../../core/balance/rounds.ts'
import { checkParts } from '../../core/behaviors/definition.ts'
import type { Core } from '../../core/thread/core.ts'
import { checkCloseOptions, type CloseOptions, stopActors } from '../../core/supervision/close.ts'
import { rejectAsks } from '../../core/supervision/shutdown.ts'
import { InvalidCall } from '../../core/errors.ts'
import { host, SystemScope } from '../../core/context/scope.ts'
import { Rollout, type Upgraded, type UpgradeOptions } from '../../core/upgrade/rollout.ts'
import type { Events } from '../../api/events.ts'
import {
  aboveZero,
  checkLimits,
  checkThreadOptions,
  limitOptions,
  type SystemOptions,
  threadOptions,
} from '../../system/options.ts'
import type { Methods, System } from '../../system/system.ts'
import { Course, type CourseOptions } from './course.ts'
import { Gateways, gateways } from '../../system/gateways.ts'
import { type Health, healthAlone } from '../../system/cluster.ts'
import type { SimThread } from './thread.ts'
import { waiting } from './waiting.ts'
import { World, type WorldOptions } from './world.ts'

/**
 * The options of `simulate`. It also takes those of `createSystem`, except `resourceLimits`, `endWhileInspected`,
 * `node` and `dataDir`.
 */
export interface SimulationOptions extends Omit<
  SystemOptions,
  'resourceLimits' | 'endWhileInspected' | 'node' | 'dataDir'
> {
  /**
   * The longest virtual time that a message to another thread, or a pause of a thread, takes, in ms. Most take far
   * less.
   * @default 10
   */
  latency?: number
  /** The simulation fails after this many steps, so that an endless one ends. @default 1,000,000 */
  steps?: number
}

/**
 * A system in virtual time. It has all members of `System`, and these. Nothing in it touches the real clock or threads.
 */
export interface Simulation extends System {
  /** The seed that decides its course. */
  readonly seed: number
  /** A hash of all that has happened so far. It is the same for the same seed. */
  readonly trace: string
  /** The virtual time since the simulation began, in ms. */
  now(): number
  /** A random number from 0 up to, but not including, 1, which follows from the seed. */
  random(): number
  /** Resolves after `ms` milliseconds of virtual time. In a handler it stands in for slow I/O. */
  sleep(ms: number): Promise<void>
  /**
   * Ends thread `n` at once, as if it had run out of memory. What it held, and some of what it sent last, is lost.
   * Another thread takes its place later, unless `replaceThreads` is false.
   */
  loseThread(n: number): void
  /** Blocks thread `n`, as in an endless loop. It is lost after `endBlockedAfter`. */
  hangThread(n: number): void
  /**
   * Changes the time of day, which is `ctx.now()`, by `ms`, as if somebody had set the clock. Timers and
   * `ctx.elapsed()` do not notice.
   */
  jumpClock(ms: number): void
}

/** What went wrong in a simulation. `cause` is the error itself, `seed` the seed to replay it. */
export class SimulationFailed extends Error {
  readonly seed: number
  constructor(seed: number, at: number, cause: unknown) {
    const what = cause instanceof Error ? cause.message : String(cause)
    super(`simulate(seed ${seed}), at ${at.toFixed(3)} ms: ${what}; replay with simulate(${seed}, …)`, { cause })
    this.seed = seed
  }
  override get name(): string {
    return 'SimulationFailed'
  }
}

/**
 * Runs a system on simulated threads and in virtual time, and gives what the callback returns: `await simulate(1, async
 * sim => …)`. The same `seed` gives the same course. Rejects with SimulationFailed, which names the seed: when the
 * callback throws, when code waits for real time or I/O, or when nothing is left to happen and the callback still
 * waits.
 */
export async function simulate<T>(
  seed: number,
  run: (sim: Simulation) => Promise<T> | T,
  options: SimulationOptions = {},
): Promise<T> {
  if (!Number.isSafeInteger(seed)) throw new InvalidCall(`simulate: the seed is a whole number, not ${String(seed)}`)
  const balance = balanceSettings('simulate', options.balance)
  return await runWorld({ seed, ...checkedOptions('simulate', options) }, (sim, world) => {
    if (balance !== undefined) startBalancing(world.threads[0]!.core, balance)
    return run(sim)
  })
}

/** What it takes to simulate one process. */
export type WorldParts = Omit<WorldOptions, 'emit' | 'node'> & Omit<CourseOptions, 'heard'>

/** The same over a world as given: how a test breaks it on purpose, or looks into it. */
export async function runWorld<T>(
  parts: WorldParts,
  run: (sim: Simulation, world: World) => Promise<T> | T,
): Promise<T> {
  const events = new EventEmitter()
  const emit = (event: string, data: unknown): void => {
    try {
      events.emit(event, data)
    } catch (error) {
      course.fail(error)
    }
  }
  const course = new Course({ ...parts, heard: () => events.eventNames().length > 0 })
  const world = new World(course, { ...parts, emit })
  const sim = new SimulatedSystem(world, events, parts.seed) as unknown as Simulation
  try {
    const value = await course.go(async () => await run(sim, world))
    await course.go(async () => await sim[Symbol.asyncDispose]())
    if (course.outsider !== undefined) throw course.outsider
    return value
  } catch (error) {
    throw new SimulationFailed(parts.seed, course.now, error)
  }
}

/** As a real system has it. */
const END_WITHIN = 1_000

/** The system of one world. */
export class SimulatedSystem extends SystemScope implements Methods<Simulation> {
  readonly seed: number
  /** It can have doors, too. */
  readonly [gateways] = new Gateways()
  readonly #world: World
  readonly #events: EventEmitter
  readonly #rollout: Rollout
  #closing: Promise<void> | undefined

  constructor(world: World, events: EventEmitter, seed: number) {
    super()
    this.#world = world
    this.#events = events
    this.seed = seed
    this.#rollout = new Rollout(this.#core, world.lines)
  }

  nodes(): [] {
    return []
  }
  health(): Health {
    return healthAlone(this.#core, this.#closing !== undefined)
  }
  drain(): Promise<never> {
    return Promise.reject(new InvalidCall('drain: a simulated system is not a node; use simulateNodes()'))
  }
  leave(): Promise<never> {
    return this.drain()
  }
  remote(): never {
    throw new InvalidCall('remote: a simulated system has no other clusters; pass a ref to an actor that stands in')
  }
  [host](): Core {
    return this.#core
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
    return waiting('the upgrade', this.#rollout.upgrade(module, options))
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
    return waiting('the close of the system', (this.#closing ??= this.#close(options)))
  }
  /** Whoever began an earlier close has got its error. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.isClosing ? this.close().catch(() => {}) : this.close()
  }
  /** In the order of a real system's close. */
  async #close(options: CloseOptions): Promise<void> {
    const world = this.#world
    const core = this.#core
    world.lines.close()
    const others = world.threads.slice(1).filter(({ gone }) => !gone)
    const hooksOn = (thread: number): number => world.threads[thread]!.core.closeStages.pendingHooks
    const incomplete = await stopActors(
      core,
      others.map(({ thread }) => thread),
      hooksOn,
      options,
    )
    rejectAsks(core)
    await core.offloads.close()
    const ended = others.map(
      other =>
        new Promise<void>(done => {
          if (other.gone) return done()
          other.core.onEnd = () => {
            other.end('ended')
            done()
          }
          core.calls.send(other.thread, 'end', undefined)
        }),
    )
    await Promise.race([Promise.all(ended), core.sleep(END_WITHIN)])
    for (const other of others) other.end('ended')
    core.deadLetters.publish()
    core.over = true
    if (incomplete !== undefined) throw incomplete
  }

  get trace(): string {
    return this.#world.trace.hash
  }
  now(): number {
    return this.#world.now
  }
  random(): number {
    return this.#world.random.unit()
  }
  sleep(ms: number): Promise<void> {
    if (!(ms >= 0 && ms < Infinity)) throw new InvalidCall(`sim.sleep(${ms}): pass a number of ms, 0 or more`)
    return this.#world.course.sleep(ms)
  }
  loseThread(n: number): void {
    this.#world.lines.lose(this.#hostThread('loseThread', n), new Error('lost by the simulation'))
  }
  hangThread(n: number): void {
    this.#world.lines.hang(this.#hostThread('hangThread', n))
  }
  jumpClock(ms: number): void {
    if (!Number.isSafeInteger(ms))
      throw new InvalidCall(`sim.jumpClock(${String(ms)}): it must be a whole number of ms`)
    this.#world.jumped += ms
  }
  /** The thread that is there now where thread `n` was. */
  #hostThread(call: string, n: number): SimThread {
    const { threads, lines, count } = this.#world
    if (n === 0 || threads[n] === undefined) {
      throw new InvalidCall(`sim.${call}(${n}): there are threads 1 to ${count - 1} that can be lost`)
    }
    return threads[lines.current(n)]!
  }
  get #core(): Core {
    return this.#world.threads[0]!.core
  }
}

const OPTIONS = [
  'threads',
  ...limitOptions,
  'balance',
  'latency',
  'steps',
  ...threadOptions,
] satisfies (keyof SimulationOptions)[]

/** `call`: what was called, for errors. */
export function checkedOptions(call: string, options: SimulationOptions): Omit<WorldParts, 'seed'> {
  checkParts(call, options, OPTIONS)
  const { threads = 2 } = options
  if (!Number.isInteger(threads) || threads < 0 || threads > 63) {
    throw new InvalidCall(`${call}: threads is ${threads}; it must be a whole number from 0 to 63`)
  }
  const limits = checkLimits(call, options)
  const latency = aboveZero(call, 'latency', options.latency, 10)
  const steps = aboveZero(call, 'steps', options.steps, 1_000_000)
  return { count: threads + 1, limits, latency, steps, rules: checkThreadOptions(call, options) }
}
