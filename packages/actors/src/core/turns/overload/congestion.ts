// The rule by which queues refuse asks. packages/actors/src/core/turns/overload/README.md has the reasons.
//
// In a queue that is too long, each ask gets its turn just before its deadline, so all replies come too late. To end
// that, the queue refuses some asks at its head. The ask behind them then has more time left.
//
// Invariants:
// - An episode starts when an ask expires in the queue. It ends with the first ask that has arrived after the latest
//   expiry or refusal.
// - Nothing is refused until the queue has let an ask pass in the episode, and yet another has expired.
// - Refusals take the queue only a limited number of asks ahead of where it would be without them. That lead is all
//   that it can lose, even if the service suddenly becomes fast.
// - An ask with more time left than the expired ones ever had is not refused.
// - It forecasts nothing, sets no timer and draws no random number.
import { RingQueue } from '../queues/ring-queue.ts'

/** An ask in a queue. One with a `sender` comes from an actor, so it continues work that has begun. */
export interface Waiter {
  readonly startedAt: number
  readonly until: number
  readonly sender: unknown
}

/** An ask that has waited for less than this share of its timeout is never refused, so a queue need not look at it. */
export const LONG_WAIT_SHARE = 0.25
/** The limit of the lead, as a share of the asks that wait or were served. So over nine tenths of the answers remain. */
const LEAD_SHARE = 1 / 11
/**
 * Asks that were served before an episode count up to the queue's size, and so many more. A slow handler has a short
 * queue, and needs them. Without a limit, a month of good service would put the whole queue at stake.
 */
const EARLIER_ASKS = 100
/** The share of the lead's limit up to which an ask from an actor is refused. So new work is refused first. */
const BEGUN_SHARE = 0.75

export const hasWaitedLong = ({ startedAt, until }: Pick<Waiter, 'startedAt' | 'until'>, now: number): boolean =>
  now - startedAt >= LONG_WAIT_SHARE * (until - startedAt)

class Episode {
  /** The time of the latest expiry or refusal. */
  droppedAt = 0
  /** The longest timeout that has expired. */
  timeoutMs = 0
  /** The queue's total of served asks at the episode's first decision, and how many it has served since. */
  firstServed: number | undefined = undefined
  served = 0
  refused = 0
  /** When the queue first let an ask pass. A lock and `run` also serve handlers whose ask has expired. */
  passedAt: number | undefined = undefined
  /** True once an ask has expired after another was let pass. Until then it may be the backlog of a pause, which shrinks. */
  isFallingBehind = false
  /** The deadlines of asks that have left the queue, in rising order, and how many had left before each. */
  readonly #left = new RingQueue<{ readonly until: number; readonly position: number }>(1)

  /**
   * Records that the ask at the head leaves. Returns how many have left before it since the oldest whose deadline has
   * yet to come. Without refusals, the queue might still be at that one.
   */
  advance(until: number, now: number): number {
    const [left, position] = [this.#left, this.served + this.refused]
    while (left.count > 0 && left.at(0).until <= now) left.shift()
    if (left.count === 0 || until > left.at(left.count - 1).until) left.push({ until, position })
    return position - left.at(0).position
  }
}

interface QueueThread {
  readonly limits: { readonly shedding?: boolean }
  readonly shedder: { readonly backlog: { note(waitedMs: number, now: number): void } }
}

export class Congestion {
  readonly #thread: QueueThread
  #episode: Episode | undefined = undefined
  /** The total of served asks at the end of the last episode with refusals. Those have paid for its lead. */
  #spent = 0

  constructor(thread: QueueThread) {
    this.#thread = thread
  }

  /** True if asks that have seen an expiry or a refusal in this queue may still be waiting in it. */
  isOn(now: number): boolean {
    return this.#episode !== undefined && now < this.#episode.droppedAt + this.#episode.timeoutMs
  }

  /**
   * Records an ask that has expired while it waited, or after it has left the queue at `leftAt`. `refusesQueued` does that
   * for the one at the head.
   */
  noteExpiry({ startedAt, until }: Waiter, now: number, leftAt?: number): void {
    if (this.#thread.limits.shedding === false) return
    this.#endBefore(startedAt)
    const episode = (this.#episode ??= new Episode())
    episode.droppedAt = now
    episode.timeoutMs = Math.max(episode.timeoutMs, until - startedAt)
    const { passedAt = Infinity } = episode
    episode.isFallingBehind ||= leftAt === undefined ? until >= passedAt : leftAt > passedAt
  }

  /**
   * Decides on the ask at the head of the queue, which may have expired. `size` is the number of entries behind it, and
   * `served` is the queue's running total, in 32 bits. `overtakers` is the part of the lead that has left out of order.
   */
  refusesQueued(waiter: Waiter, now: number, size: number, served: number, overtakers = 0): boolean {
    const { startedAt, until, sender } = waiter
    if (!hasWaitedLong(waiter, now)) return false
    if (size > 0) this.#thread.shedder.backlog.note(now - startedAt, now)
    this.#endBefore(startedAt)
    if (until <= now) this.noteExpiry(waiter, now)
    const episode = this.#episode
    if (episode === undefined) return false
    episode.served = (served - (episode.firstServed ??= served)) >>> 0
    if (until > now || episode.served > 0) episode.passedAt ??= now
    if (!episode.isFallingBehind || size === 0 || until - now > episode.timeoutMs) return false
    if (until <= now) return true
    const maxLead = this.maxLead(now, size) * (sender === undefined ? 1 : BEGUN_SHARE)
    if (episode.advance(until, now) + overtakers + 1 > maxLead) return false
    episode.refused++
    episode.droppedAt = now
    return true
  }

  /** Returns how many asks may leave the queue before their time. `size` is as for `refusesQueued`. */
  maxLead(now: number, size: number): number {
    const episode = this.#episode
    if (episode?.isFallingBehind !== true || !this.isOn(now)) return 0
    const servedEarlier = Math.min(size + EARLIER_ASKS, (episode.firstServed! - this.#spent) >>> 0)
    return LEAD_SHARE * (size + servedEarlier + episode.served)
  }

  /** Ends the episode if nothing has expired or been refused since an ask has arrived. */
  #endBefore(arrivedAt: number): void {
    const episode = this.#episode
    if (episode === undefined || arrivedAt <= episode.droppedAt) return
    if (episode.refused > 0) this.#spent = episode.firstServed! + episode.served
    this.#episode = undefined
  }
}
