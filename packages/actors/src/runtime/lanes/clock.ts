// One monotonic clock for all threads of a process: ms since the system's origin, including machine sleep.
// `performance.now()` has a different origin on each thread, and `process.hrtime()` allocates on each call. Both read
// the same clock, so each thread measures their offset once, at its start.
//
// On Linux that clock stops while the machine sleeps, so leases would seem to last longer. The uptime includes sleep,
// but takes about 20 µs to read. So `awake()` reads it only when the cheap wall clock has jumped, and periodically,
// because the wall clock can be set.
//
// Invariants:
// - `now()` on two threads at one instant differs only by the calibration error, well under 10 µs.
// - The cluster's time is kept as an offset from `now()`, so a step of this machine's clock does not move it.

import { uptime } from 'node:os'
import { performance } from 'node:perf_hooks'
import { isSameTime } from '../membership/clock-vote.ts'
import { machineTime } from '../time/real-time.ts'
import { unwrappedDate } from '../time/outer-date.ts'

/** The zero point of a system's clock. Plain data, so that it can go into workerData. */
export interface ClockOrigin {
  /** Seconds and nanoseconds of `process.hrtime()`. */
  readonly at: readonly [seconds: number, nanoseconds: number]
  /** Two float64 values in ms: how long the machine has slept since the origin, and its uptime at the origin. */
  readonly slept: SharedArrayBuffer
  /** A float64 value in ms for each of OFFSETS, or 0 if there is none. */
  readonly offsets: SharedArrayBuffer
  /** False if `wall()` never overrides the machine's clock: the option `correctClock`. */
  readonly isCorrected: boolean
}

/** The first three are times of day minus `now()`. A skew is how far one clock is ahead of another, if they differ. */
const OFFSETS = {
  /** The time on which the nodes and the database agree. The hub writes it. */
  cluster: 0,
  /** The time on which this process and its database agree. The store's service writes it, and the next. */
  store: 1,
  database: 2,
  /** Of this machine against the agreed time. The main thread writes it, and the next. */
  nodeSkew: 3,
  databaseSkew: 4,
  /** Of this machine against another node, if no majority decides between them. The hub writes it. */
  peerSkew: 5,
  /** The lowest skew of a fake `Date` against this machine that any thread has seen. */
  fakeSkew: 6,
} as const

const CALIBRATION_ATTEMPTS = 16
/** The resolution of `os.uptime()`. Only a larger gap between uptime and this clock counts as machine sleep. */
const UPTIME_RESOLUTION_MS = 10
/** `awake()` checks the uptime for machine sleep at least this often, even if the wall clock has not jumped. */
const UPTIME_CHECK_INTERVAL_MS = 100
/** True where the monotonic clock stops during sleep. Elsewhere it keeps running, and the uptime may be coarser. */
const STOPS_DURING_SLEEP = process.platform === 'linux' || process.platform === 'android'

export class Clock {
  readonly origin: ClockOrigin
  readonly #offset: number
  readonly #slept: Float64Array
  readonly #offsets: Float64Array
  /** The wall clock minus `performance.now()` at the last check for machine sleep. A jump in it hints at sleep. */
  #wallOffset: number
  #checkedAt: number

  /** `origin` is the clock's zero point, which all threads of a system share. It defaults to the current moment. */
  constructor(origin: ClockOrigin = createOrigin()) {
    this.origin = origin
    this.#offset = calibrate(origin.at)
    this.#slept = new Float64Array(origin.slept)
    this.#offsets = new Float64Array(origin.offsets)
    this.#checkedAt = performance.now()
    this.#wallOffset = unwrappedDate().now() - this.#checkedAt
  }

  /** Monotonic milliseconds since the origin, with a fraction; the same on every thread of the process. */
  now(): number {
    return performance.now() + this.#offset + this.#slept[0]!
  }

  /** Like `now()`, but first checks whether the machine has slept. Leases are compared with this time. */
  awake(): number {
    const localNow = performance.now()
    if (STOPS_DURING_SLEEP) {
      const wallOffset = unwrappedDate().now() - localNow // only a hint, so a fake `Date` does no harm
      if (
        Math.abs(wallOffset - this.#wallOffset) > UPTIME_RESOLUTION_MS ||
        Math.abs(localNow - this.#checkedAt) > UPTIME_CHECK_INTERVAL_MS
      )
        this.#checkForSleep(wallOffset)
    }
    return localNow + this.#offset + this.#slept[0]!
  }
  #checkForSleep(wallOffset: number): void {
    const up = uptime() * 1e3
    this.#checkedAt = performance.now()
    const slept = this.#slept[0]!
    const uncounted = up - this.#slept[1]! - (this.#checkedAt + this.#offset + slept)
    // The wall clock gives the length of the sleep to the millisecond, unless it was set meanwhile.
    const jump = Math.min(
      uncounted + UPTIME_RESOLUTION_MS,
      Math.max(uncounted - UPTIME_RESOLUTION_MS, wallOffset - this.#wallOffset),
    )
    if (uncounted > UPTIME_RESOLUTION_MS) this.#slept[0] = slept + jump
    this.#wallOffset = wallOffset
  }

  /**
   * The time of day in ms since 1970: this machine's, unless that is far from the agreed time (clock-vote.ts). It may
   * jump, so never use it to measure a duration.
   */
  wall(): number {
    const current = unwrappedDate() // The build does not bind this, so it may be a test's fake.
    const shown = current.now()
    if (current.now !== machineTime && this.#noteIfFake(shown)) return shown
    const offset = this.origin.isCorrected ? this.agreedOffset() : undefined
    if (offset === undefined || isSameTime(shown, offset + this.now())) return shown
    return Math.floor(offset + this.awake())
  }
  /** Returns false for a `Date` that is only wrapped, as by Next.js, and still shows the machine's time. */
  #noteIfFake(shown: number): boolean {
    const skew = shown - machineTime()
    if (isSameTime(skew, 0)) return false
    this.setOffset('fakeSkew', Math.min(skew, this.offsetOf('fakeSkew') ?? skew))
    return true
  }
  /** Like `wall()`, but no later than the time of any other thread, or the time after a fake `Date` is removed. */
  earliestWall(): number {
    const [wall, skew] = [this.wall(), this.offsetOf('fakeSkew')]
    return skew === undefined ? wall : Math.min(wall, machineTime() + Math.min(0, skew))
  }
  /** The agreed time minus `now()`. Undefined if no other clock supports one. */
  agreedOffset(): number | undefined {
    return this.#offsets[OFFSETS.cluster]! || this.#offsets[OFFSETS.store]! || undefined
  }
  offsetOf(source: keyof typeof OFFSETS): number | undefined {
    return this.#offsets[OFFSETS[source]] || undefined
  }
  setOffset(source: keyof typeof OFFSETS, offset: number | undefined): void {
    this.#offsets[OFFSETS[source]] = offset ?? 0
  }
}

/**
 * Creates the zero point of a system's clock. Reads `hrtime` and the uptime, and retries if they are 1 ms or more
 * apart.
 */
export function createOrigin(isCorrected = true): ClockOrigin {
  const slept = new SharedArrayBuffer(16)
  let at = process.hrtime()
  for (let i = 0; i < CALIBRATION_ATTEMPTS; i++) {
    at = process.hrtime()
    new Float64Array(slept)[1] = uptime() * 1e3
    const [seconds, nanoseconds] = process.hrtime(at)
    if (seconds * 1e3 + nanoseconds / 1e6 < 1) break
  }
  return { at, slept, offsets: new SharedArrayBuffer(8 * Object.keys(OFFSETS).length), isCorrected }
}

/** Returns the shared clock minus this thread's `performance.now()`, from the fastest of several readings. */
function calibrate(origin: ClockOrigin['at']): number {
  let offset = 0
  let narrowest = Number.POSITIVE_INFINITY
  for (let i = 0; i < CALIBRATION_ATTEMPTS; i++) {
    const before = performance.now()
    const [seconds, nanoseconds] = process.hrtime(origin as [number, number])
    const after = performance.now()
    if (after - before >= narrowest) continue
    narrowest = after - before
    offset = seconds * 1e3 + nanoseconds / 1e6 - (before + after) / 2
  }
  return offset
}
