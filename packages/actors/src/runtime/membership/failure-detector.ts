// An adaptive failure detector for one peer. Its timeout follows the observed heartbeat intervals, within fixed bounds,
// so a failure is detected within a known time. Pure: the caller passes the time.
//
// Invariants:
// - Time in which this process was paused does not count as silence (`excuse`).
// - A suspected peer is trusted again only after a probation without gaps, which doubles with each relapse. So a
//   flapping connection causes one steady suspicion instead of many alarms.
// - A minute without suspicion resets the probation.
import { backoffMs } from '../../client/backoff.ts'

export interface DetectorLimits {
  /** The expected interval between two heartbeats, in ms. */
  readonly every: number
  /** The lower and upper bound of the silence after which a peer is suspected, in ms. */
  readonly silence: readonly [number, number]
  /**
   * The first and the longest time, in ms, for which a suspected peer's heartbeats must be steady before it is trusted
   * again.
   */
  readonly steady: readonly [number, number]
}

/** The weight of a new interval in the moving mean and deviation. */
const WEIGHT = 1 / 8
/** The timeout is the mean interval, plus this many deviations, plus `TOLERATED_MISSES` heartbeat intervals. */
const DEVIATIONS = 6
const TOLERATED_MISSES = 3
const PROBATION_RESET_MS = 60_000

export class FailureDetector {
  readonly #limits: DetectorLimits
  last: number
  #mean: number
  #deviation = 0
  suspected = false
  /** How often the peer was suspected recently. Each time doubles its probation before it is trusted again. */
  lapses = 0
  /** Since when heartbeats have arrived without a gap; undefined during a gap. */
  #steadySince: number | undefined
  #trustedSince: number

  constructor(limits: DetectorLimits, now: number) {
    this.#limits = limits
    this.last = now
    this.#mean = limits.every
    this.#steadySince = now
    this.#trustedSince = now
  }

  heard(now: number): void {
    const interval = Math.min(now - this.last, this.#limits.silence[1])
    this.#deviation += WEIGHT * (Math.abs(interval - this.#mean) - this.#deviation)
    this.#mean += WEIGHT * (interval - this.#mean)
    this.last = Math.max(this.last, now)
    this.#steadySince ??= now
  }
  /** Discounts `ms` in which this process was paused, and could not receive heartbeats. */
  excuse(ms: number): void {
    this.last += ms
    if (this.#steadySince !== undefined) this.#steadySince += ms
  }
  /** Suspects the peer at once, because its connection has closed. */
  cut(): void {
    this.#lapse()
  }

  silence(now: number): number {
    return Math.max(0, now - this.last)
  }
  /** The current timeout: the silence after which the peer is suspected, in ms. */
  get limit(): number {
    const [min, max] = this.#limits.silence
    const usual = this.#mean + DEVIATIONS * this.#deviation + TOLERATED_MISSES * this.#limits.every
    return Math.min(max, Math.max(min, usual))
  }
  /** How long heartbeats must arrive without a gap before the peer is trusted again, in ms. */
  get probation(): number {
    const [first, max] = this.#limits.steady
    return backoffMs(first, this.lapses - 1, max)
  }

  /**
   * Updates the verdict, and returns it if it has changed. `silence`: in ms, by default the time since the last
   * heartbeat.
   */
  judge(now: number, silence = this.silence(now)): 'suspected' | 'trusted' | undefined {
    const before = this.suspected
    if (silence >= this.limit) this.#lapse()
    else if (before && this.#steadySince !== undefined && now - this.#steadySince >= this.probation) {
      this.suspected = false
      this.#trustedSince = now
    }
    if (!this.suspected && now - this.#trustedSince >= PROBATION_RESET_MS) this.lapses = 0
    if (this.suspected === before) return undefined
    return before ? 'trusted' : 'suspected'
  }
  #lapse(): void {
    // Count each gap once, however often it is checked.
    if (this.#steadySince !== undefined) this.lapses = Math.min(16, this.lapses + 1)
    this.#steadySince = undefined
    this.suspected = true
  }
}
