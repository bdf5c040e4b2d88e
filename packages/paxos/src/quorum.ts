// Quorums: how many acceptors must answer before a proposer continues. Paxos only needs every phase 1 quorum to
// intersect every phase 2 quorum (Howard, Malkhi, Spiegelman: Flexible Paxos, OPODIS 2016, section 4).
//
// Invariant: prepare + accept > members, which `quorumsOf` checks. Two phase 2 quorums need not intersect.
import { checkOptions } from '@troupe/actors/internal'
import { PaxosError } from './paxos-error.ts'

/** The voters, and how many of them must answer in each of the two Paxos phases. */
export interface Quorums {
  readonly members: readonly string[]
  /** How many promises the first phase needs. */
  readonly prepare: number
  /** How many acceptances the second phase needs. */
  readonly accept: number
}
/**
 * How many must answer: `prepare` in the first phase, `accept` in the second. Together they must be more than there are
 * voters. If one is left out, it is the smallest that fits.
 */
export interface QuorumSizes {
  readonly prepare?: number | undefined
  readonly accept?: number | undefined
}

/** The quorums of these voters: majorities by default. Throws a PaxosError, `bad-members` or `bad-quorum`. */
export function quorumsOf(members: readonly string[], sizes: QuorumSizes = {}): Quorums {
  checkOptions('quorumsOf', sizes, ['prepare', 'accept'])
  return resolveQuorums(members, sizes)
}

/** Returns a group's quorums without checking option names, as an earlier release may have stored a misspelt one. */
export function resolveQuorums(members: readonly string[], sizes: QuorumSizes = {}): Quorums {
  const count = members.length
  if (count === 0) throw new PaxosError('bad-members', 'consensus needs one acceptor at least')
  const twice = members.find((member, at) => members.indexOf(member) < at)
  if (twice !== undefined)
    throw new PaxosError('bad-members', `'${twice}' is twice among the acceptors; each has one vote`)
  const majority = Math.floor(count / 2) + 1
  for (const [phase, size] of Object.entries({ prepare: sizes.prepare, accept: sizes.accept })) {
    if (size !== undefined && !(Number.isInteger(size) && size >= 1 && size <= count))
      throw new PaxosError('bad-quorum', `${phase} is ${size}; of ${count} acceptors a quorum has 1 to ${count}`)
  }
  const prepare = sizes.prepare ?? (sizes.accept === undefined ? majority : count + 1 - sizes.accept)
  const accept = sizes.accept ?? (sizes.prepare === undefined ? majority : count + 1 - sizes.prepare)
  if (prepare + accept <= count) {
    const text = `quorums of ${prepare} and ${accept} of ${count} acceptors need not meet, so two values could be decided; their sizes must add up to ${count + 1} or more`
    throw new PaxosError('bad-quorum', text)
  }
  return { members: [...members], prepare, accept }
}
