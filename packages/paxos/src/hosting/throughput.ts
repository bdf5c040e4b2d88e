// The throughput of a group while it has more to do than it can, as one of its clients sees it: so calls that could
// only expire are refused at once.
//
// Invariants: what is measured is what the group can do, not what it is asked for: only times count in which many calls
// waited all along. A time in which nothing at all is answered, as while a leader is replaced, says nothing; nor does a
// short one, which may be a single slow round trip.

/** ms that are measured before anything is known; and after which what was measured counts a third. */
const [ENOUGH, MEMORY] = [500, 1_000]
/** Where round trips are slow, ENOUGH holds too few of them. Then it takes so many, or all of MEMORY. */
const MIN_ROUND_TRIPS = 4
/** ms without an answer after which it is no matter of speed. */
const OUTAGE = 1_000

export class Throughput {
  /** Answers, and the ms that they took, both fading; and all ms that were measured. */
  #calls = 0
  #ms = 0
  #measured = 0
  /** All round trips that were measured: each is a window of calls. */
  #roundTrips = 0
  /** Since the last measure. */
  #answered = 0
  #since = 0
  /** It was answering a crowd then. Else the crowd may be there because it has paused. */
  #isBusy = false

  answered(): void {
    this.#answered++
  }
  /** To be called all the time while calls wait. `isCrowded`: more than `window`, which the leader gets at a time. */
  measure(isCrowded: boolean, now: number, window: number): void {
    const ms = now - this.#since
    if (!isCrowded) this.#calls = this.#ms = this.#measured = this.#roundTrips = 0
    else if (this.#answered === 0 && ms < OUTAGE) return
    else if (ms < OUTAGE && this.#isBusy) {
      const kept = Math.exp(-ms / MEMORY)
      this.#calls = kept * this.#calls + this.#answered
      this.#ms = kept * this.#ms + ms
      this.#measured += ms
      this.#roundTrips += this.#answered / window
    }
    this.#isBusy = isCrowded && this.#answered > 0
    this.#answered = 0
    this.#since = now
  }
  /** How long so many calls take; 0 while that is not known. */
  msFor(calls: number): number {
    const isKnown = this.#measured >= (this.#roundTrips < MIN_ROUND_TRIPS ? MEMORY : ENOUGH)
    return isKnown ? (calls * this.#ms) / this.#calls : 0
  }
}
