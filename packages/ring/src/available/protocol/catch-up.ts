// The questions that a replica has asked to catch up, and the parts of their answers that have come.
//
// Invariants: the answer to any of its questions counts, however late it comes: the replica still has all that the
// question named. It asks one node at a time, and asks again only when nothing comes from there. Each repeated question
// to a node waits twice as long, as a slow link only gets slower by answers that are sent twice.
import { type AnswerPart, gather, type Gathered, type News } from './messages.ts'

/** A question, and what has come of its answers. */
interface Round {
  readonly to: string
  readonly askedAt: number
  /** When it was asked, or a part last came. */
  activeAt: number
  readonly parts: Gathered
}

/** The longest wait before a node is asked again, in timeouts. */
const MAX_BACKOFF = 8
/** ms without a part after which no answer is expected any more. */
const ABANDON_MS = 600_000

export class CatchUp {
  readonly #timeout: number
  readonly #transferAt: (from: string) => number
  /** By id, the oldest first. */
  readonly #rounds = new Map<string, Round>()
  /** By node that has not answered: how often it was asked, and when last. */
  readonly #attempts = new Map<string, { readonly count: number; readonly at: number }>()

  /** `transferAt`: when a part of a long answer last came from a node, for any shard. This one may be queued behind it. */
  constructor(timeoutMs: number, transferAt: (from: string) => number = () => -Infinity) {
    this.#timeout = timeoutMs
    this.#transferAt = transferAt
  }
  /** Whether an answer of one of these nodes may be on its way. */
  isWaiting(now: number, reachable: ReadonlySet<string>): boolean {
    for (const { to, activeAt } of this.#rounds.values())
      if (reachable.has(to) && now - Math.max(activeAt, this.#transferAt(to)) < this.#timeout) return true
    return false
  }
  mayAsk(to: string, now: number): boolean {
    const last = this.#attempts.get(to)
    return last === undefined || now - last.at >= this.#timeout * Math.min(2 ** (last.count - 1), MAX_BACKOFF)
  }
  asked(id: string, to: string, now: number): void {
    this.#rounds.set(id, { to, askedAt: now, activeAt: now, parts: new Map() })
    this.#attempts.set(to, { count: (this.#attempts.get(to)?.count ?? 0) + 1, at: now })
  }
  /** The node was out of reach or has restarted: its silence says nothing about the link. */
  resetBackoff(node: string): void {
    this.#attempts.delete(node)
  }

  /**
   * All of an answer, once this was its last part. Half of it might never be followed by the other half, and nobody
   * else would ever have that.
   */
  receive(
    from: string,
    id: string,
    part: AnswerPart,
    now: number,
  ): { readonly news: readonly News[]; readonly askedAt: number } | undefined {
    const round = this.#rounds.get(id)
    if (round?.to !== from) return undefined
    round.activeAt = now
    const news = gather(round.parts, part)
    // a node answers in order, so an earlier answer that is not complete has lost a part
    for (const [other, { to, askedAt }] of this.#rounds)
      if (to === from && (news !== undefined || askedAt < round.askedAt)) this.#rounds.delete(other)
    if (news === undefined) return undefined
    this.resetBackoff(from)
    return { news, askedAt: round.askedAt }
  }
  /** From time to time. */
  prune(now: number): void {
    for (const [id, { to, activeAt }] of this.#rounds)
      if (now - Math.max(activeAt, this.#transferAt(to)) > ABANDON_MS) this.#rounds.delete(id)
  }
}
