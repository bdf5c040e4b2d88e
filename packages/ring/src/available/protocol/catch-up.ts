// Tracks a replica's catch-up requests, and the parts of their answers that have arrived.
//
// Invariants:
// - The answer to any request is valid however late it arrives, since the replica still has all that the request
//   listed.
// - A replica asks one node at a time, and asks again only when nothing arrives from that node.
// - Repeated requests to a node back off exponentially, because duplicate answers make a slow link slower.
import { type AnswerPart, gather, type Gathered, type KeyStateWire } from './messages.ts'

/** A catch-up request, and the parts of its answers received so far. */
interface Round {
  readonly to: string
  readonly askedAt: number
  /** When the request was sent, or a part last arrived. */
  activeAt: number
  readonly parts: Gathered
}

/** The cap on the backoff between unanswered catch-up requests to one node, as a multiple of the timeout. */
const MAX_BACKOFF = 8
/** A catch-up request is abandoned after this long without receiving a part of its answer. */
const ABANDON_MS = 600_000

export class CatchUp {
  readonly #timeout: number
  readonly #transferAt: (from: string) => number
  /** The open requests by id, oldest first. */
  readonly #rounds = new Map<string, Round>()
  /** For each node that has not answered: the number of requests, and the time of the last. */
  readonly #attempts = new Map<string, { readonly count: number; readonly at: number }>()

  /**
   * `transferAt` returns when a part of a long answer last arrived from a node, for any shard. This shard's answer may
   * be queued behind that one.
   */
  constructor(timeoutMs: number, transferAt: (from: string) => number = () => -Infinity) {
    this.#timeout = timeoutMs
    this.#transferAt = transferAt
  }
  /** True if an answer from one of the reachable nodes may still be in transit. */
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
  /**
   * Resets the backoff for a node that was unreachable or has restarted, since its silence did not indicate a slow
   * link.
   */
  resetBackoff(node: string): void {
    this.#attempts.delete(node)
  }

  /**
   * Records one part, and returns the whole answer once it is complete. A partial answer is never merged: the rest
   * might never arrive, and no other replica would have the same partial state.
   */
  receive(
    from: string,
    id: string,
    part: AnswerPart,
    now: number,
  ): { readonly news: readonly KeyStateWire[]; readonly askedAt: number } | undefined {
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
  /** Drops abandoned requests. Called periodically. */
  prune(now: number): void {
    for (const [id, { to, activeAt }] of this.#rounds)
      if (now - Math.max(activeAt, this.#transferAt(to)) > ABANDON_MS) this.#rounds.delete(id)
  }
}
