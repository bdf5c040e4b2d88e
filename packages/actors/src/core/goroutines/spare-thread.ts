// Starts the spare thread, which gives goroutines the last core, when goroutines keep all other threads busy.
//
// A goroutine cannot move, and nothing shows beforehand whether it will compute. So a goroutine that would have to share a
// thread waits for a moment, while the main thread watches what the earlier ones do.
//
// Invariants:
// - A start waits here only while the spare thread is dormant. Whatever needs its address ends that at once.
// - Watching threads that turn out to be idle takes at most a hundredth of the time, beyond a small allowance.
import type { Address } from '../actors/address.ts'
import type { SpareThreadControl } from '../platform.ts'
import type { GoroutinePlacer } from './spread.ts'
import type { GoroutineThread } from './thread.ts'

export const SAMPLE_INTERVAL_MS = 1
/** The spare thread starts when all other threads were busy in this many of the last 32 samples. */
const BUSY_SAMPLES = 28
/**
 * Threads that start more slices of work than this mostly wake each other, as for small jobs without a buffer. A further
 * thread would take the core that the main thread needs for that, and slow them down.
 */
const MAX_SLICES_PER_MS = 4
/**
 * The idle samples after which deferred goroutines start on the other threads. A twin, whose definition runs already,
 * waits longer: that one can do the work meanwhile, whereas the others may be what the running ones wait for.
 */
export const IDLE_SAMPLES = 3
const IDLE_SAMPLES_FOR_TWINS = 25
/** The most samples that a deferred goroutine waits for threads that are neither busy nor idle, as when one keeps importing. */
export const MAX_SAMPLES = 1_000
/** Each idle sample forbids deferrals for this long, once the allowance of such samples is used up. */
const PAUSE_PER_IDLE_SAMPLE_MS = 100
const IDLE_SAMPLE_ALLOWANCE = 50

export interface Started {
  readonly address: Address
  readonly outcome: Promise<unknown>
}

/** A goroutine whose arguments are encoded, and whose thread is not chosen yet. */
export class DeferredStart implements Started {
  readonly protocol: number
  readonly outcome: Promise<unknown>
  /** Called once the goroutine has been sent to its thread. */
  onPlaced: (started: Started) => void = () => {}
  readonly #send: () => Started
  readonly #resolve: (outcome: Promise<unknown>) => void
  #started: Started | undefined = undefined

  constructor(protocol: number, send: () => Started) {
    const { promise, resolve } = Promise.withResolvers<unknown>()
    this.protocol = protocol
    this.outcome = promise
    this.#resolve = resolve
    this.#send = send
  }
  get isPlaced(): boolean {
    return this.#started !== undefined
  }
  get address(): Address {
    return this.place().address
  }
  place(): Started {
    if (this.#started !== undefined) return this.#started
    const started = (this.#started = this.#send())
    this.#resolve(started.outcome)
    this.onPlaced(started)
    return started
  }
}

export class SpareThread {
  readonly #core: GoroutineThread
  readonly #spread: GoroutinePlacer
  #deferred: DeferredStart[] = []
  #isWatching = false
  /** One bit for each of the last samples, set if all threads were busy. */
  #busySamples = 0
  #idleSamples = 0
  #samples = 0
  /** The time of the first busy sample, and the slices that the threads had started by then. */
  #firstBusy: { readonly at: number; readonly slices: number } | undefined = undefined
  /** How many deferred goroutines start when a thread has none left. The number doubles, so that short ones are not held up. */
  #batch = 1
  /** The time until which the idle samples so far would forbid deferrals, without the allowance. */
  #pausedUntil = 0

  constructor(core: GoroutineThread, spread: GoroutinePlacer) {
    this.#core = core
    this.#spread = spread
  }

  /** True if a goroutine of this definition would compete with others on any thread, and so may need the spare one. */
  shouldDefer(protocol: number): boolean {
    if (this.#core.platform.spareThread?.isDormant !== true || !this.mayWait) return false
    return this.#threads.every(thread => this.#spread.isContended(thread, protocol))
  }
  get mayWait(): boolean {
    const { platform, phase } = this.#core
    return !phase.isStopping && this.#pausedUntil - platform.now() <= IDLE_SAMPLE_ALLOWANCE * PAUSE_PER_IDLE_SAMPLE_MS
  }
  get #threads(): number[] {
    const { platform } = this.#core
    return Array.from({ length: platform.threads - 2 }, (_, index) => platform.current(index + 1))
  }

  defer(start: DeferredStart): DeferredStart {
    this.#deferred.push(start)
    if (this.#isWatching) return start
    this.#isWatching = true
    this.#busySamples = this.#idleSamples = this.#samples = 0
    this.#batch = 1
    this.#firstBusy = undefined
    this.#core.later(SAMPLE_INTERVAL_MS, () => this.#sample())
    return start
  }
  /** Starts all goroutines that still wait for a thread to be chosen, including pipeline stages. */
  placeAll(): void {
    this.#endWait()
    for (const stage of this.#spread.stages.deferred) stage.place()
  }
  #endWait(): void {
    for (const start of this.#deferred.splice(0)) start.place()
  }
  /** Starts deferred goroutines, because the last goroutine of a thread has ended. */
  onThreadEmpty(): void {
    this.#deferred = this.#deferred.filter(({ isPlaced }) => !isPlaced)
    if (this.#deferred.length === 0) return
    for (const start of this.#deferred.splice(0, this.#batch)) start.place()
    this.#batch *= 2
  }

  #sample(): void {
    const spare = this.#core.platform.spareThread!
    const activities = new Set(this.#threads.map(thread => spare.activityOf(thread)))
    if (!activities.has('starting')) this.#samples++
    if (activities.has('idle')) this.#noteIdle()
    else if (!activities.has('starting') && !activities.has('loading')) this.#noteBusy(spare)
    if (!spare.isDormant || this.#idleSamples >= IDLE_SAMPLES_FOR_TWINS || this.#samples >= MAX_SAMPLES) this.#endWait()
    this.#isWatching = this.#deferred.some(({ isPlaced }) => !isPlaced)
    if (this.#isWatching) this.#core.later(SAMPLE_INTERVAL_MS, () => this.#sample())
    else this.#deferred = []
  }
  #noteBusy(spare: SpareThreadControl): void {
    const threads = this.#threads
    const at = this.#core.platform.now()
    const slices = spare.slicesOf(0) + threads.reduce((sum, thread) => sum + spare.slicesOf(thread), 0) / threads.length
    const first = (this.#firstBusy ??= { at, slices })
    this.#busySamples = (this.#busySamples << 1) | 1
    if (countBits(this.#busySamples) < BUSY_SAMPLES || this.#deferred.every(({ isPlaced }) => isPlaced)) return
    if (slices - first.slices <= MAX_SLICES_PER_MS * (at - first.at)) return spare.start()
    this.pauseFor(BUSY_SAMPLES)
    this.#endWait()
  }
  pauseFor(samples: number): void {
    this.#pausedUntil = Math.max(this.#pausedUntil, this.#core.platform.now()) + samples * PAUSE_PER_IDLE_SAMPLE_MS
  }
  #noteIdle(): void {
    this.#busySamples <<= 1
    this.pauseFor(1)
    if (++this.#idleSamples % IDLE_SAMPLES !== 0) return
    for (const start of this.#deferred) if (!this.#spread.isRunning(start.protocol)) start.place()
  }
}

function countBits(bits: number): number {
  let count = 0
  for (; bits !== 0; bits &= bits - 1) count++
  return count
}
