// Whether a client's calls are a burst, which ends, or a flood.
//
//   a burst ─ for a while many are refused ─▶ a flood ─ none is refused any more ─▶ a burst
//
// A long queue gets the calls of a burst answered. In a flood the group answers no more for it: all answers would come
// late, and so would those of the calls that come when it is over.
//
// Invariants: calls that have waited in vain count as refused. A time without any answer, as while a leader is replaced,
// makes no flood.

/** ms in which refusals and answers are counted; and so many of these times in a row begin a flood, or end it. */
const [PERIOD, PERIODS] = [150, 2]
/** Refusals for each answer that are many. */
const MANY = 1 / 4

export class Flood {
  /** Since the period began. */
  answered = 0
  #since = 0
  /** How many had been refused by then. */
  #refused = 0
  /** Periods in a row with many refusals, up to PERIODS. */
  #crowded = 0
  /** Those without any. One says little: a thread that is held up refuses nothing either. */
  #calm = 0

  get isOn(): boolean {
    return this.#crowded === PERIODS
  }
  /**
   * To be called all the time while calls wait, or it is on. `refusals`: all that there have been. Where a period ends, gives
   * how many were answered in it.
   */
  measure(refusals: number, now: number): number | undefined {
    if (now - this.#since < PERIOD) return undefined
    const { answered } = this
    const refused = refusals - this.#refused
    this.#calm = refused === 0 ? this.#calm + 1 : 0
    if (this.#calm >= PERIODS) this.#crowded = 0
    else if (!this.isOn && answered > 0) this.#crowded = refused > MANY * answered ? this.#crowded + 1 : 0
    this.answered = 0
    this.#refused = refusals
    this.#since = now
    return answered
  }
}
