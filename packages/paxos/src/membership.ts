// The voters of one epoch, and their quorum sizes. A change is the last entry of its epoch, a stop sign (Lampson, 1996;
// Lamport, Malkhi, Zhou: Reconfiguring a State Machine, 2010). The old voters decide all slots up to it, and the new
// voters all later slots. So no slot has two majorities, however the two sets overlap.
//
// Invariants:
// - Each change increments the epoch by one.
// - A replica takes part in an epoch only after it has applied the entry that opens it.
import { type QuorumSizes, type Quorums, resolveQuorums } from './quorum.ts'

/** The voters of a log in one epoch, with their quorum sizes. */
export interface Members {
  /** How often the voters have changed; 0 for the founders. */
  readonly epoch: number
  readonly quorums: Quorums
  /**
   * After a recovery from a single disk: the former number of voters, which the group grows back to. Dropped once that
   * number is reached, or a voter is removed.
   */
  readonly growsTo?: number
}

export function founders(voters: readonly string[], sizes?: QuorumSizes): Members {
  return { epoch: 0, quorums: resolveQuorums(voters, sizes) }
}
/** Returns the members of the next epoch. Throws `bad-members` and `bad-quorum`. */
export function successors(before: Members, voters: readonly string[], sizes?: QuorumSizes): Members {
  const { epoch, quorums, growsTo = 0 } = before
  const isGrowing = voters.length < growsTo && voters.length >= quorums.members.length
  return { epoch: epoch + 1, quorums: resolveQuorums(voters, sizes), ...(isGrowing && { growsTo }) }
}
export function isVoter({ quorums }: Members, replica: string): boolean {
  return quorums.members.includes(replica)
}
/** True if the members already have these voters and quorum sizes. */
export function hasSameVoters({ quorums }: Members, voters: readonly string[], sizes?: QuorumSizes): boolean {
  const wanted = resolveQuorums(voters, sizes)
  const isIn = (voter: string): boolean => quorums.members.includes(voter)
  return (
    wanted.members.length === quorums.members.length &&
    wanted.members.every(isIn) &&
    wanted.prepare === quorums.prepare &&
    wanted.accept === quorums.accept
  )
}
