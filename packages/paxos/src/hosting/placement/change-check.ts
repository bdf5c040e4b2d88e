// Decides whether a group can afford a requested change of its voters. A group without a quorum decides nothing, so it
// could not even take that change back.
//
// Invariant: a joining member counts as working, because the leader makes it a voter only once it has caught up.
import { resolveQuorums } from '../../quorum.ts'
import { nodeOf, quorumSizesFor, type ReplicaSpec } from '../replica-spec.ts'
import { type MemberChange, votersAfter } from './reconfiguration.ts'

export interface GroupHealth {
  readonly spec: ReplicaSpec
  readonly voters: readonly string[]
  /** The members that answer, and are able to vote. */
  readonly working: readonly string[]
}

/** Returns why the group cannot decide any change now, if it cannot. */
export function lackOfQuorum({ spec, voters, working }: GroupHealth): string | undefined {
  const failing = voters.filter(voter => !working.includes(voter))
  if (voters.length - failing.length >= resolveQuorums(voters, quorumSizesFor(spec, voters)).accept) return undefined
  return `it has no majority to decide a change, as its replicas on ${nodesIn(failing)} do not work. Bring them back first`
}

/** Returns why the change would leave too few working voters to elect a leader and to decide, if it would. */
export function lossOfQuorum({ spec, voters, working }: GroupHealth, change: MemberChange): string | undefined {
  const next = votersAfter(change, voters)
  const failing = next.filter(voter => voter !== change.joining && !working.includes(voter))
  const { prepare, accept } = resolveQuorums(next, quorumSizesFor(spec, next))
  const [left, needed] = [next.length - failing.length, Math.max(prepare, accept)]
  if (left >= needed) return undefined
  return `this change would end its majority: ${left} of ${next.length} replicas would work, and it needs ${needed}. First bring back, replace or remove the replica on ${nodesIn(failing)}`
}

const nodesIn = (members: readonly string[]): string => members.map(nodeOf).join(', ')
