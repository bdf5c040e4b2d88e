// The throughput of a group while it has more to do than it can, as one of its clients sees it: so calls that could
// only expire are refused at once.
//
// Invariants: what is measured is what the group can do, not what it is asked for: only times count in which many calls
// waited all along. A time in which nothing at all is answered, as while a leader is replaced, says nothing.

/** ms that are measured at least, and over which it is smoothed. */
const [SHORTEST, SMOOTH] = [50, 500]
/** ms without an answer after which it is no matter of speed. */
const OUTAGE = 1_000

export class Throughput {
  /** Answers a ms; 0 while that is not known. */
  #rate = 0
  #answered = 0
  #since = 0
  /** It was answering a crowd when this time began. Else the crowd may be there because it has paused. */
  #isBusy = false

  answered(): void {
    this.#answered++
  }
  /** To be called all the time while calls wait. `isCrowded`: more than the leader gets at a time. */
  measure(isCrowded: boolean, now: number): void {
    const ms = now - this.#since
    if (!isCrowded) this.#rate = 0
    else if (ms < SHORTEST || (this.#answered === 0 && ms < OUTAGE)) return
    else if (ms < OUTAGE && this.#isBusy) {
      const rate = this.#answered / ms
      this.#rate += (rate - this.#rate) * (this.#rate === 0 ? 1 : Math.min(1 / 2, ms / SMOOTH))
    }
    this.#isBusy = isCrowded && this.#answered > 0
    this.#answered = 0
    this.#since = now
  }
  /** How long so many calls take; 0 while that is not known. */
  msFor(calls: number): number {
    return this.#rate === 0 ? 0 : calls / this.#rate
  }
}
