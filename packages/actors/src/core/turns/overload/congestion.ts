// The rule by which every queue refuses asks. docs/internals/overload.md has the reasons.
//
// In a queue that is too long, each ask gets its turn just before its deadline, so all replies come too late. To end
// that, the queue refuses the asks at its head that have less than a margin of their time left. The ask behind them
// then has enough.
//
// Invariants:
// - Nothing is refused until an ask has expired in this queue. That starts an episode. It ends with the first ask that
//   has arrived after the latest expiry or refusal.
// - The margin covers less than a tenth of the asks that wait or were served, plus one ask for each wasted turn. So
//   little is lost even if the queue could have served them all, as at the end of a slow spell.
// - An ask with more time left than the expired ones ever had is not refused.
// - It forecasts nothing, sets no timer and draws no random number.

/** An ask in a queue. One with a `sender` comes from an actor, so it continues work that has begun. */
export interface Waiter {
  readonly startedAt: number
  readonly until: number
  readonly sender: unknown
  /** Becomes true when the ask has its reply or has failed. It is also read after the ask has left the queue. */
  readonly settled: boolean
}

/** Returns a waiter with times of its own, which is settled when `outcome` is. */
export function waiterFor(outcome: Pick<Waiter, 'settled'>, startedAt: number, until: number, sender: unknown): Waiter {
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
/** The margin of an ask from an actor, relative to that of other asks. So new work is refused first. */
const BEGUN_MARGIN = 0.75
/** Refusals may be this much faster than arrivals. A burst that is served quickly then loses few asks. */
const REFUSAL_PACE = 2

/** The time from the first expiry in a queue until it has caught up. */
class Episode {
  /** The time of the latest expiry or refusal. */
  droppedAt = 0
  /** The longest timeout that has expired. */
  timeoutMs = 0
  peakSize = 1
  /** By how many asks the margin has grown, through served asks and wasted turns. */
  growth = 0
  /** How many asks may be refused now. `creditedAt` is when that was last raised. */
  credit = 0
  creditedAt: number
  served: number | undefined = undefined
  /** An ask that was let pass, and how many have been served since. If it expires, they all count as wasted. */
  probe: Waiter | undefined = undefined
  sinceProbe = 0

  constructor(now: number) {
    this.creditedAt = now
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

  /**
   * Decides on the ask at the head of the queue. The result is also true for one that has expired. `size` is the number
   * of entries behind it, and `served` is a running total of 32 bits.
   */
  refusesQueued(waiter: Waiter, now: number, size: number, served: number): boolean {
    const [leftMs, timeoutMs] = [waiter.until - now, waiter.until - waiter.startedAt]
    if (leftMs <= 0) this.noteExpiry(waiter, now)
    const episode = this.#episode
    if (episode === undefined || leftMs > (1 - LONG_WAIT_SHARE) * timeoutMs) return false
    if (waiter.startedAt > episode.droppedAt) {
      this.#episode = undefined
      return false
    }
    update(episode, now, size, served)
    if (leftMs <= 0) return size > 0
    const share = (MARGIN_SHARE + episode.growth / episode.peakSize) * (waiter.sender === undefined ? 1 : BEGUN_MARGIN)
    if (size === 0 || episode.credit < 1 || leftMs >= Math.min(1, share) * Math.min(timeoutMs, episode.timeoutMs)) {
      if (waiter.until < (episode.probe?.until ?? Infinity)) [episode.probe, episode.sinceProbe] = [waiter, 0]
      return false
    }
    episode.credit--
    episode.droppedAt = now
    return true
  }
}

function update(episode: Episode, now: number, size: number, served: number): void {
  const passed = (served - (episode.served ?? served)) | 0
  episode.served = served
  episode.growth += MARGIN_SHARE * passed
  episode.sinceProbe += passed
  const isWasted = episode.probe !== undefined && episode.probe.until <= now
  if (isWasted) episode.growth += episode.sinceProbe
  if (isWasted || episode.probe?.settled === true) episode.probe = undefined
  episode.peakSize = Math.max(episode.peakSize, size)
  // The asks in a full queue have arrived within one timeout.
  const arrivals = (size * (now - episode.creditedAt)) / episode.timeoutMs
  episode.credit = Math.min(episode.credit + REFUSAL_PACE * arrivals, MARGIN_SHARE * size + episode.growth)
  episode.creditedAt = now
}
