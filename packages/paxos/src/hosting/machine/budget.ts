// A token bucket, which keeps optional work to a share of a replica's time.
//
// Invariant: the cost of a piece of work is known only afterwards, so the balance may fall below 0. No work starts until
// it has recovered.
export class Budget {
  readonly #perMs: number
  readonly #burst: number
  /** The time in ms at which this token bucket's balance is, or was, 0. The current balance is derived from it. */
  #emptyAt = -Infinity

  /** The bucket gains `perMs` units each ms, and holds at most `burst` units. */
  constructor(perMs: number, burst: number) {
    this.#perMs = perMs
    this.#burst = burst
  }
  /** The earliest time, in ms, at which more work may start. */
  get availableAt(): number {
    return this.#emptyAt
  }
  allows(now: number): boolean {
    return now >= this.#emptyAt
  }
  spend(units: number, now: number): void {
    this.#emptyAt = Math.max(this.#emptyAt, now - this.#burst / this.#perMs) + units / this.#perMs
  }
}
