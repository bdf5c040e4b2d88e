// Estimates how long a frame was in transit on a path. An expired ask must not start, so the time that a frame lies in
// a socket while its receiver is busy counts against its deadline.
//
// A frame's last word ends with: 1 bit "has a timestamp" | 11 bits of the sender's clock in ticks | 16 bits thread id.
// Invariants:
// - The two clocks are unrelated, so a frame's delay is measured against the fastest recent frame.
// - The delay is never overestimated, unless the clocks drift apart by more than a tick within WINDOW_MS.
// - After MAX_SILENCE_MS without a frame, delays count as 0.
const TICK_MS = 16
const HAS_STAMP_BIT = 1 << 27
/** The position of the timestamp in a frame's last word. */
const STAMP_SHIFT = 16
/** The 11 bits of a timestamp. */
const STAMP_MASK = 0x7ff
/** How often the baseline for transit delays (the fastest recent frame) is renewed, to follow clock drift. */
const WINDOW_MS = 10_000
/**
 * After this long without a frame, delay estimates are suspended for two windows. The next frame's timestamp may have
 * wrapped around, so that it would look like the fastest and make all later frames look old.
 */
const MAX_SILENCE_MS = 15_000

/** Returns the timestamp bits for the last word of a frame that is sent at `now`. */
export function stampOf(now: number): number {
  return HAS_STAMP_BIT | ((ticks(now) & STAMP_MASK) << STAMP_SHIFT)
}
/** Returns the ms since the frame with this last word was sent, by the sender's clock. Valid for up to 32 s. */
export function sinceSent(last: number, now: number): number {
  return inMs((ticks(now) - (last >> STAMP_SHIFT)) & STAMP_MASK)
}
function ticks(now: number): number {
  return (now / TICK_MS) | 0
}
/** Converts a difference in ticks to the least number of ms that it can stand for. */
function inMs(ticks: number): number {
  return ticks > 1 ? (ticks - 1) * TICK_MS : 0
}

export class TransitDelay {
  /** The offset between the two clocks in ticks, as measured by the fastest frame. */
  #clockOffset = 0
  /** The smallest transit delay, in timestamp ticks, of any frame in the current measuring period. */
  #minDelay = STAMP_MASK
  #until = -Infinity
  #receivedAt: number
  /** The number of measuring periods that must end, after a long silence, before `#clockOffset` is trusted again. */
  #untrustedWindows = 0

  /** `now` is the time at which the connection to the remote thread opened, before any frame was sent. */
  constructor(now: number) {
    this.#receivedAt = now
  }

  /** Estimates how many ms a frame was in transit, from the timestamp in its last word. */
  of(last: number, now: number): number {
    if ((last & HAS_STAMP_BIT) === 0) return 0
    const offset = ticks(now) - (last >> STAMP_SHIFT)
    let longer = signed(offset - this.#clockOffset)
    if (now >= this.#until) {
      this.#clockOffset = this.#minDelay === STAMP_MASK ? offset : this.#clockOffset + this.#minDelay
      this.#until = now + WINDOW_MS
      this.#minDelay = STAMP_MASK
      if (this.#untrustedWindows > 0) this.#untrustedWindows--
      longer = signed(offset - this.#clockOffset)
    }
    if (longer < 0) {
      this.#clockOffset = offset
      longer = 0
    }
    if (longer < this.#minDelay) this.#minDelay = longer
    if (now - this.#receivedAt >= MAX_SILENCE_MS) this.#untrustedWindows = 2
    this.#receivedAt = now
    return this.#untrustedWindows > 0 ? 0 : inMs(longer - 1)
  }
}
function signed(ticks: number): number {
  return (ticks << 21) >> 21
}
