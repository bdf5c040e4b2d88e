// Ballots order the attempts to decide a value. A ballot names its proposer, so two nodes never create the same one.
//
// Invariant: ballots are ordered by epoch, then round, then the proposer's name by code units, so all machines agree.

/** One attempt to decide or to lead. Ballots are ordered by epoch, round and node. */
export interface Ballot {
  /** The epoch of the log's membership. Absent for epoch 0, the first. */
  readonly epoch?: number
  /** The round within the epoch, counted from 1. */
  readonly round: number
  /** The name of the proposer. */
  readonly node: string
}

/**
 * Returns a negative number if `a` is earlier than `b`, and 0 if they are equal. Undefined is earlier than any ballot.
 */
export function compareBallots(a: Ballot | undefined, b: Ballot | undefined): number {
  if (a === undefined || b === undefined) return (a === undefined ? 0 : 1) - (b === undefined ? 0 : 1)
  const epochs = (a.epoch ?? 0) - (b.epoch ?? 0)
  if (epochs !== 0) return epochs
  if (a.round !== b.round) return a.round - b.round
  return a.node < b.node ? -1 : a.node > b.node ? 1 : 0
}

/** Returns the later of two ballots. */
export function laterBallot(a: Ballot | undefined, b: Ballot | undefined): Ballot | undefined {
  return compareBallots(a, b) >= 0 ? a : b
}

/** Returns the next ballot of `node` in `epoch` after `ballot`, which must not be of a later epoch. */
export function ballotAfter(ballot: Ballot | undefined, node: string, epoch = ballot?.epoch ?? 0): Ballot {
  const round = (ballot?.epoch ?? 0) === epoch ? (ballot?.round ?? 0) + 1 : 1
  return epoch === 0 ? { round, node } : { epoch, round, node }
}
