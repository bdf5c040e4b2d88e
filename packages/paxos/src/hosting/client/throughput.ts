// Measures the throughput of a saturated group as one client sees it, so that calls that would only time out can be
// refused at once.
//
// Invariants:
// - The measure is capacity, not demand: only intervals in which many calls waited throughout are counted.
// - An interval without any answer, as during an election, is ignored.
// - A short measurement gives no estimate, as it may be a single slow round trip.

/** How long the throughput must be measured before there is an estimate. */
const MIN_MEASURED_MS = 500
/** The weight of a measurement falls to about a third after this long. */
const DECAY_MS = 1_000
/** With fewer round trips than this, an estimate needs DECAY_MS of measurement instead of MIN_MEASURED_MS. */
const MIN_ROUND_TRIPS = 4
/** A gap between answers of this length counts as an outage, not as low throughput. */
const OUTAGE_MS = 1_000

export class Throughput {
  /**
   * Exponentially decaying sums of the answered calls and (`#ms`) their time, whose ratio is the throughput.
   * `#measured` is the total time measured, in ms.
   */
  #calls = 0
  #ms = 0
  #measured = 0
  /** How many round trips were measured. One round trip is one window of calls. */
  #roundTrips = 0
  /** The answers since the last measurement. */
  #answered = 0
  #since = 0
  /**
   * True if the group was saturated and answering at the last measurement. Only then does the next interval count, as a
   * backlog could otherwise come from a pause.
   */
  #wasSaturated = false

  answered(): void {
    this.#answered++
  }
  /** Takes a measurement. Call it regularly while calls wait. `isCrowded` is true if more than `window` calls wait. */
  measure(isCrowded: boolean, now: number, window: number): void {
    const ms = now - this.#since
    if (!isCrowded) this.#calls = this.#ms = this.#measured = this.#roundTrips = 0
    else if (this.#answered === 0 && ms < OUTAGE_MS) return
    else if (ms < OUTAGE_MS && this.#wasSaturated) {
      const decay = Math.exp(-ms / DECAY_MS)
      this.#calls = decay * this.#calls + this.#answered
      this.#ms = decay * this.#ms + ms
      this.#measured += ms
      this.#roundTrips += this.#answered / window
    }
    this.#wasSaturated = isCrowded && this.#answered > 0
    this.#answered = 0
    this.#since = now
  }
  /** Estimates the ms that the group needs for this many calls. Returns 0 while there is no estimate. */
  msFor(calls: number): number {
    const isKnown = this.#measured >= (this.#roundTrips < MIN_ROUND_TRIPS ? DECAY_MS : MIN_MEASURED_MS)
    return isKnown ? (calls * this.#ms) / this.#calls : 0
  }
}
