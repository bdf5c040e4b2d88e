// Estimates how many operations of a thread the store can have at once without becoming slow. As in TCP's BBR, that is
// its delivery rate times a target delay. A store that is only far away delivers more with larger batches, so its
// window grows.
//
// Invariants:
// - A batch that has met a failure measures nothing.
// - It sets no timer and draws no random number, so measuring does not change a simulation.
import type { QueueObserver, SentBatch } from '../../store/group-commit.ts'

/** The target delay is one round trip, this, and the wait for earlier batches. */
const QUEUE_MS = 300
const EARLIER_BATCHES = 3
const MAX_EARLIER_BATCHES_MS = 1_000
/** Each thread adds this many to its window, so that threads which share a store converge to equal shares. */
const SPARE_OPERATIONS = 2
/** The round trip has grown if so many slow batches have had a light load, or the same latency at different loads. */
const COMPARED_BATCHES = 4
const LIGHT_LOAD = 4
const SAME_LATENCY = 1.15
const LONGER_LATENCY = SAME_LATENCY ** 2
/** Behind the queue of other threads, latency is also flat while a thread's own load varies a little. */
const DIFFERENT_LOAD = 4
/** The weight that earlier batches keep at each answer. */
const DECAY = 0.7
/** Between two answers, a queue of this length is behind if an answer takes two round trips and LATE_MS. */
const MIN_BEHIND = 32
const LATE_MS = 200
/** A full window of any size is behind if the wait grows beyond this: a few calls can be seconds of work. */
const QUEUEING_MS = 100
/** A burst beyond the window passes up to this size. For a far store, growing the window would take too long. */
const BURST = { near: 256, far: 4_096 }
const NEAR_MS = 100
/** A far store that has taken a load without slowing down gets so many times that load. */
const FAR_GROWTH = 8
const SILENT_MS = 2_000

export class StoreWindow implements QueueObserver {
  /** How many operations the store should have at most. */
  limit: number = BURST.far
  targetMs: number = QUEUE_MS
  /** How long the latest batch has taken. */
  latestMs = 0
  /** While true, asks are being refused, and a short delay counts more than full batches. */
  isContended = false
  readonly #clock: { now(): number }
  readonly #queue: { readonly size: number }
  readonly #onBehind: () => void
  #roundTripMs = Infinity
  #shortestMs = Infinity
  #delivered = 0
  #recentOperations = 0
  #recentMs = 0
  #slowBatches: { readonly ms: number; readonly load: number }[] = []
  #inFlight = 0
  #waitingSince = 0
  #failedAt = -Infinity

  /** `onBehind` is called when the store has more than it should. */
  constructor(clock: { now(): number }, queue: { readonly size: number }, onBehind: () => void) {
    this.#clock = clock
    this.#queue = queue
    this.#onBehind = onBehind
  }

  /** True if the store fails or hangs, so that it has no rate. */
  get isSilent(): boolean {
    return this.#silenceMs > (this.#failedAt >= this.#waitingSince ? 0 : SILENT_MS + this.targetMs)
  }
  get #silenceMs(): number {
    return this.#inFlight === 0 ? 0 : this.#clock.now() - this.#waitingSince
  }

  onSent(count: number): SentBatch {
    const at = this.#clock.now()
    if (this.#inFlight === 0) this.#waitingSince = at
    return { at, count, load: (this.#inFlight += count), delivered: this.#delivered }
  }
  onEnded({ at, count, load, delivered }: SentBatch, isApplied: boolean): void {
    const ms = (this.#waitingSince = this.#clock.now()) - at
    this.#inFlight -= count
    if (isApplied) this.#delivered += count
    if (at <= this.#failedAt) return
    if (isApplied && ms < this.#roundTripMs) this.#roundTripMs = ms
    if (isApplied && ms < this.#shortestMs) this.#shortestMs = ms
    if (isApplied && ms > QUEUE_MS / 2 && ms < SILENT_MS) this.#reviewRoundTrip(ms, load)
    else this.#slowBatches.length = 0
    const roundTripMs = Math.min(this.#roundTripMs, ms)
    const earlierMs = this.isContended ? 0 : Math.min(EARLIER_BATCHES * roundTripMs, MAX_EARLIER_BATCHES_MS)
    this.targetMs = QUEUE_MS + roundTripMs + earlierMs
    const isSlowingDown = this.#isSlowdown(ms)
    this.latestMs = ms
    // Quick reads may overtake slow writes. They prove no recovery, so they do not displace what is known.
    const hasOvertaken = this.#inFlight > 0 && this.#delivered - delivered < load
    const decay = hasOvertaken ? 1 : DECAY
    this.#recentOperations = decay * this.#recentOperations + this.#delivered - delivered
    this.#recentMs = decay * this.#recentMs + Math.max(ms, 0.01)
    this.limit = (this.#recentOperations / this.#recentMs) * this.targetMs + SPARE_OPERATIONS
    const isOnlyFar = load > 2 * LIGHT_LOAD && roundTripMs >= NEAR_MS && ms <= SAME_LATENCY * roundTripMs
    if (isOnlyFar) this.limit = Math.max(this.limit, FAR_GROWTH * load)
    if (isSlowingDown && this.#queue.size >= this.limit) this.#onBehind()
    else if (ms > LATE_MS) this.onGrowth()
  }
  /** True if a wait for an answer shows a growing queue. A store that is only far away keeps its latency. */
  #isSlowdown(ms: number): boolean {
    return ms > QUEUEING_MS + this.#roundTripMs && ms > SAME_LATENCY * this.latestMs
  }
  #reviewRoundTrip(ms: number, load: number): void {
    const batches = (this.#slowBatches = [...this.#slowBatches.slice(1 - COMPARED_BATCHES), { ms, load }])
    if (batches.length < COMPARED_BATCHES) return
    const [times, loads] = [batches.map(batch => batch.ms), batches.map(batch => batch.load)]
    const [quickestMs, heaviest] = [Math.min(...times), Math.max(...loads)]
    const isFlat = Math.max(...times) <= SAME_LATENCY * quickestMs && heaviest >= DIFFERENT_LOAD * Math.min(...loads)
    if (isFlat || heaviest <= LIGHT_LOAD) this.#roundTripMs = quickestMs
    // The larger window has made the store slower, so the delay was the queue of other threads.
    else if (quickestMs > LONGER_LATENCY * this.#roundTripMs) this.#roundTripMs = this.#shortestMs
  }
  onFailed(): void {
    this.#failedAt = this.#clock.now()
  }
  onGrowth(): void {
    const { size } = this.#queue
    if (size >= this.limit && this.#isSlowdown(this.#silenceMs)) return this.#onBehind()
    if (size < MIN_BEHIND) return
    const lateMs = LATE_MS + 2 * this.#roundTripMs
    if (this.#silenceMs > lateMs) this.limit = Math.min(this.limit, size)
    else if (this.latestMs <= lateMs && size < BURST[this.#roundTripMs < NEAR_MS ? 'near' : 'far']) return
    if (size >= this.limit) this.#onBehind()
  }
}
