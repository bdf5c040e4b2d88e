// The rule by which every queue refuses asks. docs/internals/overload.md has the reasons.
//
// In a queue that is too long, each ask gets its turn just before its deadline, so all replies come too late. To end
// that, the queue refuses the asks at its head that have less than a margin of their time left. The ask behind them
// then has enough.
//
// Invariants:
// - Nothing is refused until an ask has expired in this queue. That starts an episode. It ends with the first ask that
//   has arrived after the latest expiry or refusal.
// - The margin covers less than a tenth of the asks that wait or were served, plus a few asks for each wasted turn. So
//   little is lost even if the queue could have served them all, as at the end of a slow spell.
// - An ask with more time left than the expired ones ever had is not refused.
// - It forecasts nothing, sets no timer and draws no random number.

/** An ask in a queue. One with a `sender` comes from an actor, so it continues work that has begun. */
export interface Waiter {
  readonly startedAt: number
  readonly until: number
  readonly sender: unknown
  /**
   * Becomes true when the ask has its reply or has failed. During an episode it is also read after the ask has left the
   * queue, to notice wasted turns. Without it, the queue must call `noteWaste`.
   */
  readonly settled?: boolean
}

/** Returns a waiter with times of its own, which is settled when `outcome` is. */
export function waiterFor(outcome: { settled: boolean }, startedAt: number, until: number, sender: unknown): Waiter {
  return {
    startedAt,
    until,
    sender,
    get settled() {
      return outcome.settled
    },
  }
}

/** An ask that has waited for less than this share of its timeout is never refused, so a queue need not look at it. */
export const LONG_WAIT_SHARE = 0.25
/** The share of the waiting and served asks that the margin may cover. */
const MARGIN_SHARE = 1 / 12
/** By how many asks the margin grows for each one that was served too late. */
const ASKS_PER_WASTE = 3
/** The margin of an ask from an actor, relative to that of other asks. So new work is refused first. */
const BEGUN_MARGIN = 0.75
/** Refusals may be this much faster than arrivals. A burst that is served quickly then loses few asks. */
const REFUSAL_PACE = 2

const hasWaitedLong = ({ startedAt, until }: Waiter, now: number): boolean =>
  now - startedAt >= LONG_WAIT_SHARE * (until - startedAt)

/** The time from the first expiry in a queue until it has caught up. */
class Episode {
  /** The time of the latest expiry or refusal. */
  droppedAt = 0
  /** The longest timeout that has expired. */
  timeoutMs = 0
  /** How many asks may be refused now. */
  credit = 0
  #creditedAt: number
  /** By how many asks the margin has grown, through served asks and wasted turns. */
  #growth = 0
  #peakSize = 1
  #served: number | undefined = undefined
  /** An ask that was let pass, and how many have been served since. If it expires, they all count as wasted. */
  #probe: Waiter | undefined = undefined
  #sinceProbe = 0

  constructor(now: number) {
    this.#creditedAt = now
  }

  marginOf({ startedAt, until, sender }: Waiter): number {
    const share = Math.min(1, MARGIN_SHARE + this.#growth / this.#peakSize)
    return share * Math.min(until - startedAt, this.timeoutMs) * (sender === undefined ? 1 : BEGUN_MARGIN)
  }
  watch(waiter: Waiter): void {
    if (waiter.settled !== false || waiter.until >= (this.#probe?.until ?? Infinity)) return
    this.#probe = waiter
    this.#sinceProbe = 0
  }
  addWaste(asks: number): void {
    this.#growth += ASKS_PER_WASTE * asks
    this.credit += ASKS_PER_WASTE * asks
  }
  update(now: number, size: number, served: number): void {
    const passed = (served - (this.#served ?? served)) | 0
    this.#served = served
    this.#growth += MARGIN_SHARE * passed
    this.#sinceProbe += passed
    const isWasted = this.#probe !== undefined && this.#probe.until <= now
    if (isWasted) this.addWaste(this.#sinceProbe)
    if (isWasted || this.#probe?.settled === true) this.#probe = undefined
    this.#peakSize = Math.max(this.#peakSize, size)
    // The asks in a full queue have arrived within one timeout.
    const arrivals = (size * (now - this.#creditedAt)) / this.timeoutMs
    this.credit = Math.min(this.credit + REFUSAL_PACE * arrivals, MARGIN_SHARE * size + this.#growth)
    this.#creditedAt = now
  }
}

export class Congestion {
  readonly #thread: { readonly limits: { readonly shedding?: boolean } }
  #episode: Episode | undefined = undefined

  constructor(thread: { readonly limits: { readonly shedding?: boolean } }) {
    this.#thread = thread
  }

  /** True if asks that have seen an expiry or a refusal in this queue may still be waiting in it. */
  isOn(now: number): boolean {
    return this.#episode !== undefined && now < this.#episode.droppedAt + this.#episode.timeoutMs
  }

  /** Records an ask that has expired while it waited. `refusesQueued` does that for the one at the head. */
  noteExpiry({ startedAt, until }: Waiter, now: number): void {
    if (this.#thread.limits.shedding === false) return
    if (this.#episode === undefined || startedAt > this.#episode.droppedAt) this.#episode = new Episode(now)
    this.#episode.droppedAt = now
    this.#episode.timeoutMs = Math.max(this.#episode.timeoutMs, until - startedAt)
  }

  /** Records an ask that has left the queue at `passedAt`, and has expired while it was served. */
  noteWaste(waiter: Waiter, passedAt: number, now: number): void {
    if (!hasWaitedLong(waiter, passedAt)) return
    this.noteExpiry(waiter, now)
    this.#episode?.addWaste(1)
  }

  /**
   * Decides on the ask at the head of the queue. The result is also true for one that has expired. `size` is the number
   * of entries behind it, and `served` is a running total of 32 bits.
   */
  refusesQueued(waiter: Waiter, now: number, size: number, served: number): boolean {
    const leftMs = waiter.until - now
    if (leftMs <= 0) this.noteExpiry(waiter, now)
    const episode = this.#episode
    if (episode === undefined || !hasWaitedLong(waiter, now)) return false
    if (waiter.startedAt > episode.droppedAt) {
      this.#episode = undefined
      return false
    }
    episode.update(now, size, served)
    if (size === 0 || leftMs <= 0) return size > 0
    const marginMs = episode.marginOf(waiter)
    if (leftMs < marginMs && episode.credit >= 1) {
      episode.credit--
      episode.droppedAt = now
      return true
    }
    // If an ask with far more time expires, its handler is slow. A wider margin would not have helped.
    if (leftMs < 2 * marginMs) episode.watch(waiter)
    return false
  }
}
