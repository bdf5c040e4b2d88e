// Times the heartbeat rounds. Two normal rounds make one election timeout.
//
// If all answers came after their round, no leader would be elected. So a round with missing answers lasts twice as
// long as recent answers took. After a start or a leader's stop, rounds are short: they end once no answer is missing,
// until a leader is found or SHORT_ROUNDS have passed. An idle log needs no leader, so its rounds double in length. The
// next request starts a round at once, and asks the others to do the same (Heartbeat.stirs).
//
// Invariant: a round with missing answers lasts at least the normal length, as answers in flight would always miss a
// shorter one, and at most MAX_SLOW_FACTOR times that.

/** How many heartbeat rounds of normal length make one election timeout. */
const ROUNDS_PER_TIMEOUT = 2
/** A heartbeat round is extended to wait for slow answers, up to this many times its normal length. */
const MAX_SLOW_FACTOR = 8
/**
 * How many short heartbeat rounds (used to elect a leader quickly) fit into a normal one; also the maximum number of
 * short rounds in a row.
 */
const SHORT_ROUNDS = 25
/** After this many heartbeat rounds without a client request, a log counts as idle and its heartbeats slow down. */
const IDLE_AFTER_ROUNDS = 20
/** While a log gets no requests, its heartbeat interval doubles, up to this many times the normal interval. */
const MAX_IDLE_FACTOR = 64
/** How many recent heartbeat rounds keep their start time, so that the latency of a late answer can be measured. */
const TRACKED_ROUNDS = 8

export class Rounds {
  /** The length of a normal heartbeat round: half the election timeout. */
  readonly #normalMs: number
  /** The start times of recent heartbeat rounds, the latest first, to measure the latency of answers. */
  #startTimes: readonly number[] = []
  #next: number
  /**
   * The latency in ms of the slowest heartbeat answer in this round. The next field is a decaying maximum over earlier
   * rounds. Both extend a round that lacks answers.
   */
  #slowest = 0
  #slowestBefore = 0
  /**
   * How many short heartbeat rounds remain. Rounds are short after a start or a leader's stop, to elect a leader
   * quickly.
   */
  #short = 0
  /**
   * Consecutive heartbeat rounds without a request, to detect an idle log. Always 0 if reads use a lease, which needs
   * regular heartbeats.
   */
  #quietRounds = 0
  readonly #mayIdle: boolean
  /** While a round waits for answers without polling: when it began to wait. The next answer makes it due again. */
  #waitsSince = Infinity

  constructor(electionTimeout: number, now: number, hurries: boolean, mayIdle = false) {
    this.#mayIdle = mayIdle
    this.#normalMs = electionTimeout / ROUNDS_PER_TIMEOUT
    this.#next = now
    if (hurries) this.hurry(now)
  }
  /** Lets the current heartbeat round end now, and makes the next rounds short, to elect a leader quickly. */
  hurry(now: number): void {
    this.#quietRounds = 0
    this.#next = Math.min(this.#next, now)
    this.#short = SHORT_ROUNDS
  }
  /**
   * Records a client request. Returns true if the log was idle, with slowed heartbeats; the current heartbeat round may
   * then end now.
   */
  wake(now: number): boolean {
    const isIdle = this.#quietRounds > IDLE_AFTER_ROUNDS
    this.#quietRounds = 0
    if (isIdle) this.#next = Math.min(this.#next, now)
    return isIdle
  }
  /** Returns from the fast heartbeats of an election to the normal interval, because a leader has been found. */
  endShortRounds(): void {
    this.#short = 0
  }
  /** When the current heartbeat round began. */
  get at(): number {
    return this.#startTimes[0] ?? -Infinity
  }
  /** The earliest time at which the current heartbeat round may end. */
  get next(): number {
    return this.#next
  }
  /** True if the current round has ended. `isSettled` means that no answer is missing, `isBusy` that one will come. */
  isOver(now: number, isSettled: boolean, isBusy = false): boolean {
    // a clock that has gone back would otherwise prolong the round
    if (now < this.at) return true
    if (now < this.#next) return false
    const expected = isBusy ? Infinity : 2 * Math.max(this.#slowest, this.#slowestBefore)
    const needed = Math.min(expected, MAX_SLOW_FACTOR * this.#normalMs)
    const end = this.at + Math.max(this.#normalMs, needed)
    if (isSettled || now >= end) return true
    this.#next = Math.min(now + (this.#short > 0 ? this.#normalMs / SHORT_ROUNDS : this.#normalMs / 4), end)
    return false
  }
  /** After `isOver` has returned false: asks for no tick until an answer arrives, or the normal length has passed. */
  awaitAnswer(now: number): void {
    this.#waitsSince = now
    this.#next = Math.max(this.#next, this.at + this.#normalMs)
  }
  begin(now: number): void {
    this.#waitsSince = Infinity
    this.#slowestBefore = Math.max(this.#slowest, this.#slowestBefore / 2)
    this.#slowest = 0
    this.#startTimes = [now, ...this.#startTimes.slice(0, TRACKED_ROUNDS - 1)]
    if (this.#mayIdle) this.#quietRounds++
    const longer =
      this.#quietRounds > IDLE_AFTER_ROUNDS
        ? Math.min(MAX_IDLE_FACTOR, 2 ** (this.#quietRounds - IDLE_AFTER_ROUNDS))
        : 1
    this.#next = now + (this.#short > 0 ? this.#normalMs / SHORT_ROUNDS : this.#normalMs * longer)
    if (this.#short > 0) this.#short--
  }
  /** Records the latency of an answer to the heartbeat of `ago` rounds ago. */
  answered(ago: number, now: number): void {
    this.#next = Math.min(this.#next, Math.max(now, this.#waitsSince))
    const begun = this.#startTimes[ago]
    if (begun !== undefined) this.#slowest = Math.max(this.#slowest, now - begun)
  }
}
