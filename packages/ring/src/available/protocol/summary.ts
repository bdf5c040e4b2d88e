// Summaries: the status of all replicas of a node, in one message to each other node. Only changed statuses are sent.
//
//   each replica's status ─▶ SummarySender ── changed statuses ─▶ SummaryReceiver ── all statuses ─▶ each replica there
//
// Invariant: a receiver that has the summaries up to a number knows all statuses as of that number. If a summary builds
// on a later number, one was lost: the receiver ignores it, and the sender must start again (`forget`).
import type { ReplicaStatusWire } from './messages.ts'

export interface Summary {
  /** The sender's incarnation. Its clock (`at`) and its summary numbers restart with each incarnation. */
  readonly life: string
  /** The time of sending, in ms by the sender's clock. */
  readonly at: number
  /**
   * The last `at` that the sender got from the receiver, echoed so that the receiver can date this summary by its own
   * clock. `of` is the receiver's incarnation at that time.
   */
  readonly echo: number | undefined
  readonly of: string | undefined
  /** The number of the earlier status summary that this one is a delta to; 0 if it lists every shard's status. */
  readonly after: number
  readonly number: number
  /** The changed replica statuses, by shard. */
  readonly words: ReadonlyMap<number, ReplicaStatusWire>
}
interface StatusRecord {
  readonly word: ReplicaStatusWire
  readonly text: string
  /** The number of the summary in which this status first appeared. */
  readonly since: number
}

/** Builds this node's summaries: messages that each report the status of all its replicas to another node. */
export class SummarySender {
  readonly #incarnation: string
  readonly #statuses = new Map<number, StatusRecord>()
  #number = 1
  /** The number of the last summary sent to each node. */
  readonly #lastSent = new Map<string, number>()

  constructor(life: string) {
    this.#incarnation = life
  }
  /** Records the current status of all replicas, by shard. */
  take(words: ReadonlyMap<number, ReplicaStatusWire>): void {
    const next = this.#number + 1
    for (const [shard, word] of words) {
      const text = textOf(word)
      if (this.#statuses.get(shard)?.text === text) continue
      this.#statuses.set(shard, { word, text, since: next })
      this.#number = next
    }
    for (const shard of this.#statuses.keys()) {
      if (words.has(shard)) continue
      this.#statuses.delete(shard)
      this.#lastSent.clear()
      this.#number = next
    }
  }
  /** Returns the next summary for the node `to`. `heard` holds what was received from that node, for the clock echo. */
  next(to: string, at: number, heard: SummaryReceiver | undefined): Summary {
    const after = this.#lastSent.get(to) ?? 0
    this.#lastSent.set(to, this.#number)
    const words = new Map(
      [...this.#statuses].flatMap(([shard, { word, since }]) => (since > after ? [[shard, word]] : [])),
    )
    return { life: this.#incarnation, at, echo: heard?.at, of: heard?.life, after, number: this.#number, words }
  }
  /**
   * Makes the next summary to the node `to` list all statuses, not only changed ones, e.g. after a summary was lost.
   */
  forget(to: string): void {
    this.#lastSent.delete(to)
  }
}

/** Returns a string that is equal for equal statuses. */
function textOf({ names, seen, tidied, life, isFull }: ReplicaStatusWire): string {
  return JSON.stringify([names, [...seen], tidied && [...tidied], life, isFull])
}

/**
 * Accumulates one other node's summaries (delta messages with its replicas' statuses) into the current status per
 * shard.
 */
export class SummaryReceiver {
  life: string | undefined
  at: number | undefined
  #number = 0
  #statuses: ReadonlyMap<number, ReplicaStatusWire>

  /** `statuses` are those of an earlier receiver. They hold until the next full summary. */
  constructor(statuses: ReadonlyMap<number, ReplicaStatusWire> = new Map()) {
    this.#statuses = statuses
  }
  get statuses(): ReadonlyMap<number, ReplicaStatusWire> {
    return this.#statuses
  }
  /**
   * Applies a summary, and returns the status of all the sender's replicas by shard. Returns undefined if an earlier
   * summary was lost.
   */
  take({ life, at, after, number, words }: Summary): ReadonlyMap<number, ReplicaStatusWire> | undefined {
    const isKnown = life === this.life
    if (isKnown && number < this.#number) return new Map() // a later summary has overtaken this one
    if (after > 0 && (!isKnown || after > this.#number)) return undefined
    this.#statuses = new Map([...(after > 0 ? this.#statuses : []), ...words])
    this.#number = number
    this.life = life
    this.at = at
    return this.#statuses
  }
}
