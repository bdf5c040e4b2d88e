// The votes that a node stores on disk, so that its next incarnation can prove them to a survivor without a quorum.
//
// A voter stores each proposal before it accepts it. The next process that locks the folder therefore knows two things:
// the earlier incarnation has ended, and it accepted nothing later than its record. README.md has the safety argument.
//
// Invariant: a record may name a proposal that its node never accepted, but never misses one that it did.
import type { NodeId, MembershipView } from './membership-view.ts'
import { compareBallots, type Proposal } from './votes.ts'

export interface VoteRecord {
  /** The incarnation that wrote the record. */
  readonly id: NodeId
  /**
   * The membership view that admitted the node, or that was current at its last vote. Null if it never knew it was a
   * member.
   */
  readonly roster: MembershipView | null
  /** The proposal for the view after `roster` that the node last accepted; null if there is none. */
  readonly accepted: Proposal | null
}

/**
 * How many vote records a node's `dataDir` keeps of incarnations that were members, and how many of those never
 * admitted.
 */
const MAX_RECORDS_OF_KIND = 3
export const MAX_RECORDS = 2 * MAX_RECORDS_OF_KIND

/**
 * Adds a vote record and drops the oldest beyond the limit. Failed attempts to join never push out a member's record.
 */
export function withRecord(records: readonly VoteRecord[], record: VoteRecord): VoteRecord[] {
  const all = [...records.filter(({ id }) => id !== record.id), record]
  const members = all.filter(({ roster: view }) => view !== null).slice(-MAX_RECORDS_OF_KIND)
  const joiners = all.filter(({ roster: view }) => view === null).slice(-MAX_RECORDS_OF_KIND)
  return all.filter(one => members.includes(one) || joiners.includes(one))
}

/** Tracks which of this node's votes are on disk. */
export class VoteRecorder {
  readonly #self: NodeId
  #requested: VoteRecord | undefined
  #stored: Proposal | null = null

  constructor(self: NodeId) {
    this.#self = self
  }

  /**
   * The vote record that this member must write to disk now, if any. `pending`: the proposed membership view that it
   * wants to accept.
   */
  next(view: MembershipView, pending: Proposal | null): VoteRecord | undefined {
    const last = this.#requested
    if (last !== undefined && (pending === null || isSame(last.accepted, pending))) return undefined
    return (this.#requested = { id: this.#self, roster: view, accepted: pending })
  }
  stored({ accepted }: VoteRecord): void {
    this.#stored = accepted
  }
  isStored(proposal: Proposal): boolean {
    return isSame(this.#stored, proposal)
  }
}

function isSame(one: Proposal | null, other: Proposal): boolean {
  return one !== null && one.roster.number === other.roster.number && compareBallots(one.ballot, other.ballot) === 0
}
