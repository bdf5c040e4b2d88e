// Limits the operations that one thread has at the store. The limit doubles while more operations make the store no
// slower, and falls to what adds QUEUE_MS to a round trip. So a store that is only far away gets ever larger batches.
//
// Invariants:
// - Overload slows down every batch. So while some batches to a distant store are quick, the others are taken for uneven
//   latency, as from a wait for a connection.
// - A batch that has met a failure measures nothing.
// - It sets no timer and draws no random number, so measuring does not change a simulation.
import type { SentBatch } from '../../store/group-commit.ts'

/** The time that a thread's own operations may add to a round trip. An urgent call waits about this long behind others. */
export const QUEUE_MS = 200
/** The limit before the store has been tried. A distant store gets one operation for each ms of its round trip. */
const FIRST_LIMIT = 64
/** The weight of the latest batch in an average. Times that differ by less than this share count as the same. */
const WEIGHT = 0.2
/** A store whose fastest round trip takes this long is distant, and may always have FIRST_LIMIT open operations. */
const HIGH_LATENCY_STORE_THRESHOLD_MS = 100
/**
 * A nearby store counts as distant once even its unloaded round trip takes this long, which queueing cannot explain.
 */
const RECLASSIFY_AS_HIGH_LATENCY_MS = 275
/** The store's capacity is estimated from this many recent batches, each extrapolated by at most the factor below. */
const RECENT_BATCH_COUNT = 8
const MAX_LOAD_EXTRAPOLATION_FACTOR = 4

export class StoreLimit {
  operations: number = FIRST_LIMIT
  /** The time of a batch without this thread's load. It includes the queue of other threads, unlike the shortest ever. */
  #roundTripMs = Infinity
  #shortestMs = Infinity
  /** The averages of the load of recent batches, and of the time that it has added to their round trips. */
  #load = 0
  #addedMs = 0
  #previous = { load: 0, ms: 0 }
  /** The store's round trip without queueing: that of the latest batch not slowed by load, or a quicker one since. */
  #unloadedRoundTripMs = Infinity
  /** For each recent batch to a distant store: the load that would have added QUEUE_MS to its round trip. */
  readonly #recentStoreCapacityEstimates: number[] = []
  /** A number of concurrent operations that the store has been shown to handle. It overrides lower estimates. */
  #provenSafeStoreConcurrency = 0

  /** The operations per ms that the store seems able to do. It is Infinity until a load has slowed the store down. */
  get rate(): number {
    if (this.#addedMs === 0) return Infinity
    return Math.max(this.#load / this.#addedMs, this.#provenSafeStoreConcurrency / (QUEUE_MS + this.#shortestMs))
  }

  /** The load that would keep the store busy for `ms`, beyond the time that it takes to get there. */
  fitting(ms: number = QUEUE_MS): number {
    return this.rate * (ms + this.#shortestMs)
  }

  /** `longestMs` is the age of the oldest batch in flight, so that quick reads which overtake it prove nothing. */
  measure({ load, size }: SentBatch, ms: number, longestMs: number): void {
    const previous = this.#previous
    this.#previous = { load, ms }
    // If twice the load takes no longer, the delay is distance.
    const isFlat = load >= 2 * previous.load && Math.abs(ms - previous.ms) <= WEIGHT * ms
    if (ms < this.#roundTripMs || load === 1 || isFlat) this.#roundTripMs = ms
    this.#shortestMs = Math.min(this.#shortestMs, ms)
    this.#unloadedRoundTripMs = load === 1 || isFlat ? ms : Math.min(this.#unloadedRoundTripMs, ms)
    const isDistant =
      this.#shortestMs >= HIGH_LATENCY_STORE_THRESHOLD_MS || this.#unloadedRoundTripMs >= RECLASSIFY_AS_HIGH_LATENCY_MS
    this.#provenSafeStoreConcurrency = isDistant ? this.#recordBatchAndEstimateSafeLoad(load, longestMs) : 0
    this.#load += WEIGHT * (load - this.#load)
    this.#addedMs += WEIGHT * (longestMs - this.#roundTripMs - this.#addedMs)
    const grown = Math.max(this.operations, 2 * size)
    this.operations = Math.max(1, Math.min(grown, this.fitting()))
  }
  #recordBatchAndEstimateSafeLoad(load: number, longestMs: number): number {
    const proven = load * Math.min(MAX_LOAD_EXTRAPOLATION_FACTOR, QUEUE_MS / (longestMs - this.#unloadedRoundTripMs))
    if (this.#recentStoreCapacityEstimates.push(proven) > RECENT_BATCH_COUNT) this.#recentStoreCapacityEstimates.shift()
    return Math.max(FIRST_LIMIT, ...this.#recentStoreCapacityEstimates)
  }
  /** Work has waited for `ms` while the store had none, so it needs less of the store than was measured. */
  noteIdle(ms: number): void {
    this.#addedMs /= 2 ** (ms / QUEUE_MS)
  }
  /** Call it when a single operation has found the store idle. What earlier work has cost says nothing about the next burst. */
  reset(roundTripMs: number): void {
    this.operations = Math.max(FIRST_LIMIT, roundTripMs)
  }
}
