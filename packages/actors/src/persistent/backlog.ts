// Estimates how long a thread's operations wait for the store, and decides which new calls are too many.
//
// A store's capacity shows only while it has a standing queue, as batches grow with the load. So its rate is measured
// in rounds, and counts once two in a row have ended with over CONGESTED_MS of work left. Batches must also be
// full, or have become slower. Otherwise the store is only far away, and larger ones cost it nothing.
//
// Invariants:
// - Shedding starts only with a call that would miss its deadline, and spares calls that have much more time.
// - It then keeps the queue far below the deadline. At the deadline's edge, the store would work for nobody.
// - A store that fails or is silent has no rate, so calls wait for it.
// - It sets no timer and draws no random number, so measuring does not change a simulation.
import type { QueueObserver } from '../store/group-commit.ts'

const MIN_ROUND_MS = 500
/** A round has at least this many operations, and a shorter queue refuses nothing. */
const MIN_OPERATIONS = 64
const CONGESTED_MS = 1_000
/** A batch that takes this many times as long as the fastest one has become slower. */
const SLOWDOWN = 1.5
const SILENT_AFTER_MS = 10_000
/** Shedding ends after a round and this time without a refusal. */
const CALM_MS = 2_000
/** While shedding: the share of a call's time that the queue may take. Work that has begun gets more. */
const SHARE = { new: 0.25, begun: 0.4 }
/** Deadlines within this factor count as the same, as calls lose some of their time on the way. */
const SIMILAR_DEADLINE = 1.5

interface Round {
  /** Operations per ms. */
  readonly rate: number
  /** The number of operations that were waiting at its end. */
  readonly left: number
}

export class Backlog implements QueueObserver {
  /** False if no call would be refused. It is no getter, as each call reads it. */
  isCongested = false
  isMeasuring = false
  readonly #now: () => number
  readonly #size: () => number
  #startedAt: number | undefined = undefined
  #answered = 0
  #latest: Round | undefined = undefined
  #rate = 0
  #fastestBatchMs = Infinity
  /** The longest time that a call had which would have missed its deadline. It is 0 unless calls are being shed. */
  #missedMs = 0
  #refusedAt = -Infinity

  /** `size` returns the number of operations that are queued or in flight. */
  constructor(now: () => number, size: () => number) {
    this.#now = now
    this.#size = size
  }

  get isShedding(): boolean {
    return this.#missedMs > 0
  }

  onAnswered(count: number, ms: number, isFull: boolean): void {
    const left = this.#size() - count
    if (left < MIN_OPERATIONS && this.#startedAt === undefined) return
    this.isMeasuring = true
    const now = this.#now()
    const isCalm = now - this.#refusedAt > CALM_MS
    if (left < MIN_OPERATIONS && isCalm) return this.reset()
    this.#fastestBatchMs = Math.min(this.#fastestBatchMs, ms)
    if (this.#startedAt === undefined) return void (this.#startedAt = now)
    this.#answered += count
    if (now - this.#startedAt < MIN_ROUND_MS || this.#answered < MIN_OPERATIONS) return
    const [previous, round] = [this.#latest, { rate: this.#answered / (now - this.#startedAt), left }]
    if (isCalm) this.#missedMs = 0
    this.#rate = Math.max(round.rate, previous?.rate ?? 0)
    const isSaturated = isFull || ms > SLOWDOWN * this.#fastestBatchMs
    this.isCongested = this.isShedding || (isSaturated && isBehind(previous) && isBehind(round))
    this.#latest = round
    this.#startedAt = now
    this.#answered = 0
  }
  /** Forgets what was measured, as when the store has failed. */
  reset(): void {
    this.isCongested = this.isMeasuring = false
    this.#startedAt = this.#latest = undefined
    this.#answered = this.#missedMs = 0
    this.#fastestBatchMs = Infinity
  }

  /** True if a call with `remainingMs` is too many. It would also wait for `upcoming` operations that are not queued yet. */
  refuses(remainingMs: number, upcoming: number, work: keyof typeof SHARE): boolean {
    const [now, size] = [this.#now(), this.#size()]
    if (!this.isCongested || size < MIN_OPERATIONS || now - this.#startedAt! > SILENT_AFTER_MS) return false
    if (this.isShedding && remainingMs <= this.#missedMs * SIMILAR_DEADLINE) {
      if ((size + upcoming) / this.#rate <= remainingMs * SHARE[work]) return false
    } else {
      // What has come since the last round may be a burst, which larger batches absorb.
      const measured = Math.min(1, this.#latest!.left / size)
      if (((size + upcoming) * measured) / this.#rate <= remainingMs) return false
      this.#missedMs = Math.max(this.#missedMs, remainingMs)
    }
    this.#refusedAt = now
    return true
  }
}

const isBehind = (round: Round | undefined): boolean => round !== undefined && round.left / round.rate > CONGESTED_MS
