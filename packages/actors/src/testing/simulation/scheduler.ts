// The scheduler of a simulation. It owns virtual time and randomness, and picks the next step among all processes.
//
// Invariants:
// - Every event is a step of a thread, hub or link, or the end of a sleep. Events run in order of virtual time, and the
//   seed breaks ties.
// - Time advances only after a turn of the event loop, so all microtasks have run.
// - Nothing reads the real clock or waits for real time. A turn that does is detected when time would advance while its
//   actor waits for nothing simulated (`#failUnsimulatedWaits`).
import { setImmediate } from 'node:timers'
import { reportUnhandledRejection } from '../../core/supervision/stray-errors.ts'
import type { Cell } from '../../core/turns/cell.ts'
import { type ErrorAbout, TroupeError } from '../../core/errors.ts'
import { expire } from '../../core/supervision/expired-turns.ts'
import { bareClock } from '../../core/channels/select/select.ts'
// Imported first: this module installs the real clock for `select` timeouts, and a later import would replace the
// virtual one.
import '../../runtime/threads/bare-clock.ts'
import { describeWaiting, describeWaits, listWaiting } from '../../core/thread/waiting.ts'
import { SimDisks } from './disks.ts'
import type { Disturbances, Disturber } from './disturber.ts'
import { Random } from './random.ts'
import { isUsersActor, Story } from './story.ts'
import type { SimThread } from './thread.ts'
import { Trace } from './trace.ts'
import { UnseenFaults } from './unseen-faults.ts'
import { currentScope, WaitScope, trackWait, within } from './waiting.ts'
import type { World } from './world.ts'

/**
 * A handler, or the callback of a simulation, waits for something that is not simulated, such as a real timer or I/O.
 */
export class NotSimulated extends TroupeError {
  constructor(message: string, about?: ErrorAbout) {
    super('not-simulated', message, about)
  }
}

export interface SimSchedulerOptions {
  readonly seed: number
  /** The number of steps after which the simulation fails as endless. */
  readonly steps: number
  readonly disturb?: Required<Disturbances> | undefined
  /** Called after each step, so that a test can check invariants across all threads. */
  readonly onStep?: () => void
  /**
   * Is called when only timers are pending, and returns a time to which the clock may leap. The timers before it fire
   * late, and a periodic one only once, so a long wait takes few steps.
   */
  readonly leapTo?: () => number
  /** True if the system has event listeners, in which case the callback may be waiting for an event. */
  hasListeners(): boolean
}

/**
 * A simulated component that the scheduler steps: a thread, a node's networking thread (hub), or a link between nodes.
 */
export interface Stepper {
  /** The virtual time of the next step, or Infinity if nothing is pending. */
  readonly next: number
  step(): void
}

interface Sleep {
  readonly at: number
  /** The sleeping thread, or undefined for the simulation's callback. */
  readonly thread: SimThread | undefined
  readonly done: () => void
  /** For the pause of an endless poll: true while the next round would do nothing. */
  readonly isIdle?: (() => boolean) | undefined
}

const STEP_SLEEP = 5
/** If nothing is due for this long, no message is under way at the default latency. */
const MIN_GAP_FOR_LEAP_MS = 100

export class SimScheduler {
  now = 0
  readonly random: Random
  readonly unseenFaults = new UnseenFaults()
  readonly disks: SimDisks = new SimDisks()
  readonly trace = new Trace()
  readonly story = new Story(this)
  /** Set with the option `disturb`, while the test's callback runs. */
  disturber: Disturber | undefined
  /** The error of the first turn that waited for something that is not simulated. */
  unsimulatedWait: NotSimulated | undefined
  readonly #options: SimSchedulerOptions
  readonly #worlds: World[] = []
  /**
   * The simulated components other than actor threads: networking threads (hubs), links between nodes, and direct
   * connections.
   */
  readonly #others: Stepper[] = []
  #main!: WaitScope
  readonly #sleeps: Sleep[] = []
  #failed: { reason: unknown } | undefined
  /** A real promise that must settle before the simulation continues. No virtual time passes meanwhile. */
  #outside: Promise<unknown> | undefined

  constructor(options: SimSchedulerOptions) {
    this.#options = options
    this.random = new Random(options.seed)
  }

  /** Adds a simulated process. The simulation's callback runs on thread 0 of the first one. */
  add(world: World): void {
    this.#worlds.push(world)
    if (this.#worlds.length > 1) return
    this.#main = new WaitScope(world.threads[0]!)
  }
  /** The running threads of all processes. */
  get threads(): SimThread[] {
    return this.#worlds.flatMap(({ threads }) => threads.filter(({ state }) => state === 'running'))
  }
  addStepper(stepper: Stepper): void {
    this.#others.push(stepper)
  }

  /** Resolves after `ms` of virtual time, or never if the thread is lost before. */
  after(ms: number, thread: SimThread | undefined, isIdle?: () => boolean): Promise<void> {
    return new Promise(done => this.#sleeps.push({ at: this.now + ms, thread, done, isIdle }))
  }
  /**
   * Calls `run` in the caller's scope after `ms` of virtual time, unless the thread is lost. Returns a function to
   * cancel it.
   */
  timer(ms: number, thread: SimThread | undefined, run: () => void): () => void {
    const scope = currentScope()
    const sleep = { at: this.now + ms, thread, done: scope === undefined ? run : () => within(scope, run) }
    this.#sleeps.push(sleep)
    return () => {
      const at = this.#sleeps.indexOf(sleep)
      if (at >= 0) this.#sleeps.splice(at, 1)
    }
  }
  /** Sleeps for `ms` of virtual time, and records the wait in the caller's scope. */
  sleep(ms: number): Promise<void> {
    const scope = currentScope() ?? this.#main
    return trackWait(`${ms} ms`, this.after(ms, scope === this.#main ? undefined : scope.thread))
  }
  /** Pauses the simulation until a real promise has settled. */
  waitFor(outside: Promise<unknown>): void {
    this.#outside = outside.catch(() => {})
  }

  /**
   * Steps the simulation until the promise of `run` has settled. Returns its result, or rejects with the first failure.
   */
  async go<T>(run: () => Promise<T>): Promise<T> {
    const stray = (reason: unknown): void => this.#blame(reason)
    process.on('unhandledRejection', stray)
    try {
      let settled = false
      const result = within(this.#main, run)
      const note = (): void => void (settled = true)
      result.then(note, note)
      await this.#until(() => settled)
      const value = await result
      if (this.#failed !== undefined) throw this.#failed.reason
      return value
    } finally {
      process.off('unhandledRejection', stray)
    }
  }

  /**
   * Fails the simulation with an error that belongs to no actor, such as a listener's error or a rejection in the
   * callback.
   */
  fail(reason: unknown): void {
    this.#failed ??= { reason }
  }

  async #until(settled: () => boolean): Promise<void> {
    for (;;) {
      await this.#runUntilBlocked()
      if (settled()) return
      if (this.#failed !== undefined) throw this.#failed.reason
      this.#step()
    }
  }

  /** Lets all running code proceed until it waits for something simulated. */
  async #runUntilBlocked(): Promise<void> {
    let outside: Promise<unknown> | undefined
    do {
      await nextEventLoopTurn()
      await (outside = this.#outside)
      if (outside === this.#outside) this.#outside = undefined
    } while (outside !== undefined)
  }

  // ── choosing the next step ────────────────────────────────────────────────────────────────────────────────────

  #step(): void {
    const next = this.#next()
    if (next > this.now && this.#failUnsimulatedWaits()) return
    if (next === Infinity)
      throw new NotSimulated(`nothing is left to happen, and the callback still waits for ${this.#callbackWaits}`)
    if (this.trace.steps >= this.#options.steps) {
      throw new NotSimulated(`no end after ${this.trace.steps} steps: the callback waits for ${this.#callbackWaits}`)
    }
    const leap = next - this.now > MIN_GAP_FOR_LEAP_MS ? this.#options.leapTo?.() : undefined
    this.now = Math.max(this.now, next, leap ?? 0)
    const due: (Stepper | Sleep)[] = []
    for (const { threads } of this.#worlds) {
      for (const thread of threads) if (thread.next <= this.now) due.push(thread)
    }
    for (const other of this.#others) if (other.next <= this.now) due.push(other)
    for (const sleep of this.#sleeps) if (sleep.at <= this.now) due.push(sleep)
    const chosen = due[this.random.below(due.length)]!
    if ('done' in chosen) this.#wakeUp(chosen)
    else chosen.step()
    this.#options.onStep?.()
  }
  #wakeUp(sleep: Sleep): void {
    this.trace.step(STEP_SLEEP, sleep.thread?.thread ?? 0, this.now)
    this.#sleeps.splice(this.#sleeps.indexOf(sleep), 1)
    if (sleep.thread?.state !== 'lost') sleep.done()
  }

  #next(): number {
    let next = Infinity
    for (const { threads } of this.#worlds) for (const thread of threads) next = Math.min(next, thread.next)
    for (const other of this.#others) next = Math.min(next, other.next)
    if (next === Infinity && this.#sleeps.every(({ isIdle }) => isIdle?.())) return Infinity
    for (const { at } of this.#sleeps) next = Math.min(next, at)
    return next
  }

  // ── waits that cannot end ─────────────────────────────────────────────────────────────────────────────────────

  /**
   * Fails the turns that can only be waiting for the real world: their actor waits for nothing simulated, and no
   * interleaved turn could resolve their promise. Returns true if it found any.
   */
  #failUnsimulatedWaits(): boolean {
    let found = false
    for (const { behaviors } of this.#worlds) {
      for (const turn of behaviors.open) {
        const { cell } = turn
        const scope = behaviors.scopeOf(cell)
        if (turn.ended || scope.thread.state !== 'running') {
          behaviors.open.delete(turn)
          continue
        }
        const another = cell.loaded!.interleaves && cell.status === 'running'
        const waits = scope.waits.size + scope.thread.pendingDiskCallbacks
        if (another || waits > 0 || cell.extra?.run?.awaitsDescendants === true) continue
        found = true
        const name = turn.method.name
        const error = unsimulatedWaitError(cell, name)
        this.unsimulatedWait ??= error
        expire(cell, turn, error)
      }
    }
    if (!found && this.#main.waits.size === 0 && !this.#options.hasListeners()) {
      throw new NotSimulated(
        'the callback waits for something that is not simulated: a real timer, I/O, or a promise that nothing resolves',
      )
    }
    return found
  }

  get #callbackWaits(): string {
    return describeWaits(this.#main.waitsFor)
  }

  /** Lists the user's goroutines and open turns. Scopes know the waits that the core keeps no record of. */
  waiting(): string[] {
    const all = this.threads.flatMap(({ core, world }) =>
      listWaiting(core, this.story.nameOf)
        .filter(({ cell }) => isUsersActor(cell.address))
        .map(one => (one.waitsFor.length > 0 ? one : { ...one, waitsFor: world.behaviors.scopeOf(one.cell).waitsFor })),
    )
    return describeWaiting(all, this.story.nameOf)
  }

  /**
   * Emits an actor's unhandled rejection as an event, or fails the simulation if the test's own callback has caused it.
   */
  #blame(reason: unknown): void {
    const scope = currentScope()
    if (scope === this.#main) this.fail(reason)
    else if (scope?.thread.world.scheduler === this) reportUnhandledRejection(scope.thread.core, reason)
  }
}

// A select without channels belongs to no system. In a simulation it uses the virtual clock of the code that waits.
const real = bareClock.after
bareClock.after = (ms, fire) => {
  const scope = currentScope()
  if (scope === undefined) return real(ms, fire)
  let live = true
  void scope.thread.world.scheduler.sleep(ms).then(() => live && fire())
  return () => (live = false)
}
const realRandom = bareClock.random
bareClock.random = () => currentScope()?.thread.random() ?? realRandom()
bareClock.noted = promise => trackWait('a select', promise)

/** Resolves after all microtasks, including nested ones. This is the cheapest way to do so, at 1 to 2 µs. */
export function nextEventLoopTurn(): Promise<void> {
  return new Promise(done => setImmediate(done))
}

function unsimulatedWaitError(cell: Cell, method: string): NotSimulated {
  const { id } = cell.address
  const text = `${id}.${method} waits for something that is not simulated: a real timer, I/O, or a promise that nothing in its actor resolves; put that behind an actor or a stub, or use sim.sleep()`
  return new NotSimulated(text, { actor: id, method, ran: 'unknown' })
}
