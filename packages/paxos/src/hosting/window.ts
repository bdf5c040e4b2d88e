// How many calls of one client the leader has at a time.
//
//   the leader times what it applies ─ the cost of a call, with its answers ─▶ the client sends what fits into a batch
//
// Calls that come together are applied in one turn. So a window of a fixed size would stop the threads of a group with a
// slow handler for seconds, its heartbeats too. A client cannot find the cost by itself: to it, a slow handler looks like an
// uneven network, where a narrow window would starve the group.
//
// Invariants: the cost is the least of the last few, as a pause of the machine is no slow handler. A leader of an earlier
// release says none, and gets the widest window.

export const [NARROWEST, WIDEST] = [8, 1_024]
/** ms that a batch may take; and how many round trips more, in one of which the leader waits for the next batch. */
const [BATCH, TRIPS] = [50, 4]
/** ms of a round trip, at most: a longer batch would be taken for silence. */
const FAR = 100
const FEW = 4

/** The leader's part. */
export class Cost {
  readonly #last: number[] = []
  #count = 0

  /** So many calls were answered by one step of so many ms. */
  add(calls: number, ms: number): void {
    this.#last[this.#count++ % FEW] = ms / calls
  }
  /** ms of a call; undefined where that makes no window narrow, and need not be said. */
  get ms(): number | undefined {
    const ms = Math.min(...this.#last)
    return this.#count >= FEW && ms * WIDEST > BATCH ? ms : undefined
  }
}

/** The client's part. */
export class Window {
  size = WIDEST
  /** ms of the quickest call so far. */
  #trip = FAR

  /** A call has taken so long; less than 0 says nothing. */
  answered(ms: number): void {
    if (ms >= 0 && ms < this.#trip) this.#trip = ms
  }
  fit(cost: number | undefined): void {
    const fits = cost === undefined ? WIDEST : Math.floor((BATCH + TRIPS * this.#trip) / cost)
    this.size = Math.max(NARROWEST, Math.min(WIDEST, fits))
  }
}
