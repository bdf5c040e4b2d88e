// The timers of a replica that is one of thousands on its thread. Such a replica is quiescent whenever it has a leader:
// it serves requests, but runs no rounds of heartbeats. A round starts only on evidence of trouble: a request makes no
// progress, a client misses the leader, or another replica asks for one.
//
// Invariants:
// - A replica without a leader becomes quiescent too, once no client has needed the log for a while.
// - A round that another replica asks for does not count as such a need, so replicas cannot keep each other awake.
// - Safety depends on none of these timers.

/** How long a quiescent replica waits before it runs one round anyway, in election timeouts. */
const PAUSE_TIMEOUTS = { withLeader: 256, withoutLeader: 32 }
/** How long a replica looks for a leader after the log was last needed, in election timeouts. */
const SEARCH_TIMEOUTS = { withQuorum: 10, withoutQuorum: 4 }

export class Quiescence {
  readonly #timeoutMs: number
  #neededAt: number
  /** When the next round starts. Undefined while a round runs. */
  until: number | undefined = undefined
  /** When the leader next checks that its requests make progress. Infinity if it has nothing to check. */
  checkAt = Infinity
  /** The last decided slot when `checkAt` was set. */
  decidedBefore = -1
  /** The last decided slot that the leader has announced to its followers. */
  announced = -1

  constructor(electionTimeout: number, now: number) {
    this.#timeoutMs = electionTimeout
    this.#neededAt = now
  }
  /** Stops the rounds of heartbeats. */
  enter(hasLeader: boolean, now: number): void {
    this.until = now + this.#timeoutMs * PAUSE_TIMEOUTS[hasLeader ? 'withLeader' : 'withoutLeader']
  }
  /** Makes one round due, unless one is running. */
  requestRound(now: number): void {
    if (this.until !== undefined) this.until = now
  }
  /** Makes rounds run until they have found a leader. */
  requestLeader(now: number): void {
    this.#neededAt = now
    this.requestRound(now)
  }
  needsLeader(reachesQuorum: boolean, now: number): boolean {
    return now - this.#neededAt < this.#timeoutMs * SEARCH_TIMEOUTS[reachesQuorum ? 'withQuorum' : 'withoutQuorum']
  }
  scheduleCheck(decided: number, now: number): void {
    this.checkAt = now + this.#timeoutMs / 2
    this.decidedBefore = decided
  }
}
