// The acceptor for all slots of a log: one promise for all slots, and a vote in each (Lamport: The Part-Time
// Parliament, 1998, section 3). In each ballot it accepts slots in order, starting after the decided ones. So one
// number describes its progress, a lost message shows, and a new leader finds no gap to fill (as in Sequence Paxos:
// Haridi, Kroll, Carbone).
//
// Invariants:
// - The promised ballot never decreases, and no vote has a later ballot.
// - Every slot up to `upTo(ballot)` is accepted in that ballot, or decided.
// - No promise or vote may be sent before its record is on disk.
import { type Ballot, compareBallots } from '../ballot.ts'
import type { Log } from './log.ts'
import type { Vote } from '../decree/messages.ts'

/** A change to a replica's stored promise and votes. Absent fields stay as they were. */
export interface StoredRecord<Value> {
  readonly promised?: Ballot
  /** The slot of the first of `votes`. Stored votes after the last of them are kept. */
  readonly from?: number
  readonly votes?: readonly Vote<Value>[]
  /** The last slot known to be decided. It may be stored late, as a replica relearns what is missing. */
  readonly decided: number
  /**
   * Clears `Stored.isCopy`: a replica that started from a copied disk has now recovered every promise and vote that
   * others may rely on.
   */
  readonly isSure?: true
}
export interface LogAnswer<Value> {
  readonly record: StoredRecord<Value> | undefined
  readonly upTo: number
  readonly isMissing: boolean
}

export class LogAcceptor<Value> {
  readonly log: Log<Value>
  #promised: Ballot | undefined
  /** The ballot of this incarnation's last vote. `#last` is the last slot accepted in it. */
  #ballot: Ballot | undefined = undefined
  #last = 0

  constructor(log: Log<Value>, promised: Ballot | undefined) {
    this.log = log
    this.#promised = promised
  }

  get promised(): Ballot | undefined {
    return this.#promised
  }
  upTo(ballot: Ballot): number {
    const isOfThis = compareBallots(this.#ballot, ballot) === 0
    return isOfThis ? Math.max(this.#last, this.log.decided) : this.log.decided
  }

  /** Promises a ballot. Returns undefined if a later one was promised. A repeated promise needs no record. */
  promise(ballot: Ballot): { readonly record: StoredRecord<Value> | undefined } | undefined {
    const order = compareBallots(ballot, this.#promised)
    if (order < 0) return undefined
    this.#promised = ballot
    return { record: order === 0 ? undefined : { promised: ballot, decided: this.log.decided } }
  }

  /** Accepts values for the slots from `from` on. Returns undefined if a later ballot was promised. */
  accept(ballot: Ballot, from: number, values: readonly Value[]): LogAnswer<Value> | undefined {
    const promise = this.promise(ballot)
    if (promise === undefined) return undefined
    const before = this.upTo(ballot)
    if (from > before + 1) return { record: promise.record, upTo: before, isMissing: true }
    const votes = values.slice(before + 1 - from).map(value => ({ ballot, value }))
    this.#ballot = ballot
    this.#last = before + votes.length
    if (votes.length === 0) return { record: promise.record, upTo: before, isMissing: false }
    this.log.write(before + 1, votes)
    return {
      record: { ...promise.record, from: before + 1, votes, decided: this.log.decided },
      upTo: this.#last,
      isMissing: false,
    }
  }
}
