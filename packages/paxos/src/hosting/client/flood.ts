// Detects whether a client's overload is a short burst or a sustained flood. A flood begins when many calls are refused
// for a while, and ends when none are.
//
// A long queue lets the group answer all calls of a burst. In a flood it adds no throughput: it only delays all
// answers, including those to calls that arrive after the flood.
//
// Invariants:
// - Calls that time out count as refused.
// - A period without any answer, as during an election, does not start a flood.

/** The length of a sampling period, in which refused and answered calls are counted to detect sustained overload. */
const PERIOD_MS = 150
/** This many consecutive overloaded periods start a flood (sustained overload), and as many without refusals end it. */
const PERIODS_TO_SWITCH = 2
/** A sampling period counts as overloaded if it has more than this many refused calls per answered call. */
const OVERLOAD_REFUSAL_RATIO = 1 / 4

export class Flood {
  /** How many calls were answered in the current period. */
  answered = 0
  #since = 0
  /** The running total of refused calls at the start of the current sampling period. */
  #refused = 0
  /** Consecutive sampling periods with many refused calls. At PERIODS_TO_SWITCH the overload counts as sustained. */
  #overloadedPeriods = 0
  /**
   * Consecutive sampling periods without refused calls, counted to detect the end of sustained overload. One is not
   * enough, as a stalled thread also refuses nothing.
   */
  #quietPeriods = 0

  get isOn(): boolean {
    return this.#overloadedPeriods === PERIODS_TO_SWITCH
  }
  /**
   * Updates the overload detector. Call it regularly while calls wait or the overload lasts. `refusals` is the running
   * total of refused calls. Returns the number of answers in the sampling period if one has just ended.
   */
  measure(refusals: number, now: number): number | undefined {
    if (now - this.#since < PERIOD_MS) return undefined
    const { answered } = this
    const refused = refusals - this.#refused
    this.#quietPeriods = refused === 0 ? this.#quietPeriods + 1 : 0
    if (this.#quietPeriods >= PERIODS_TO_SWITCH) this.#overloadedPeriods = 0
    else if (!this.isOn && answered > 0)
      this.#overloadedPeriods = refused > OVERLOAD_REFUSAL_RATIO * answered ? this.#overloadedPeriods + 1 : 0
    this.answered = 0
    this.#refused = refusals
    this.#since = now
    return answered
  }
}
