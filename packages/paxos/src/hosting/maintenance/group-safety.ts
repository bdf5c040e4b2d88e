// Judges how safe one group is, from the replicas that the nodes have listed for it.
//
// Invariants:
// - The functions are pure.
// - The voters are those of the latest epoch that any replica knows.
// - A voter counts as current only if its node has shown it.
import { nodeOf } from '../replica-spec.ts'
import { belongsTo } from '../storage/deletions.ts'
import type { ListedReplica } from '../storage/inventory.ts'

/** A replica, and the node that has listed it. */
export type FoundReplica = ListedReplica & { readonly node: string }
export interface Voter {
  readonly member: string
  readonly node: string
  /** `lost`: its node has answered without it. `absent`: its node is down, or has not answered. */
  readonly state: 'current' | 'behind' | 'lost' | 'absent'
  /** Set if the replica's disk was restored or damaged. It votes again only once all other voters have answered it. */
  readonly isInDoubt?: true
  /** Set if it is in doubt, and lacks an undecided entry, or has it from an earlier ballot. Only a leader can help. */
  readonly needsLeader?: true
}
export interface GroupSafety {
  readonly name: string
  /** The most advanced replica. */
  readonly latest: ListedReplica
  /** The slot that a current replica has. */
  readonly decided: number
  readonly voters: readonly Voter[]
  /** The nodes with a replica that does not vote: it is joining, or has been replaced. */
  readonly spares: readonly string[]
  /** The nodes whose programs have the group's behavior. */
  readonly capable: readonly string[]
  /** True if the group is still being created, and has no data to lose. */
  readonly isEmpty: boolean
}
export interface Evidence {
  readonly answered: readonly string[]
  readonly capable: readonly string[]
  /** The slot that a current replica must have. By default, the last one that any replica knows to be decided. */
  readonly slot?: number | undefined
}

export function judgeGroup(found: readonly FoundReplica[], { answered, capable, slot }: Evidence): GroupSafety {
  const latest = found.toSorted((a, b) => b.epoch - a.epoch || b.decided - a.decided)[0]!
  const decided = slot ?? Math.max(...found.map(replica => replica.decided))
  const members = latest.epoch >= 0 ? latest.voters : likelyVoters(found, latest.voters)
  const undecided = found.filter(one => one.isWhole && found.every(other => one.last > other.decided))
  const voters = members.map((member): Voter => {
    const replica = found.find(one => one.member === member)
    const node = replica?.node ?? nodeOf(member)
    if (!answered.includes(node)) return { member, node, state: 'absent' }
    if (replica === undefined) return { member, node, state: 'lost' }
    // a replica whose behavior has been taken out of the program will never catch up, and must not hold up deployments
    const isCurrent = !capable.includes(node) || (replica.isWhole && replica.last >= decided)
    const isInDoubt = !isCurrent && !replica.isWhole && replica.epoch >= 0
    const { last, needsSlot = 0 } = replica
    const needsLeader =
      isInDoubt && (undecided.some(one => one.last > last) || found.every(one => needsSlot > one.decided))
    const state = isCurrent ? 'current' : 'behind'
    return { member, node, state, ...(isInDoubt && { isInDoubt }), ...(needsLeader && { needsLeader }) }
  })
  const spares = found.filter(({ member }) => !members.includes(member)).map(({ node }) => node)
  const isEmpty =
    latest.isDurable && latest.epoch >= 0 && found.every(({ last }) => last === 0) && !voters.some(isAbsent)
  return { name: latest.group, latest, decided, voters, spares, capable, isEmpty }
}
/** If no replica has reported the voters: the members that exist, and as many of the `former` ones as are missing. */
function likelyVoters(found: readonly FoundReplica[], former: readonly string[]): string[] {
  const missing = former.filter(member => !found.some(({ node }) => node === nodeOf(member)))
  return [...found.map(({ member }) => member), ...missing.slice(0, Math.max(0, former.length - found.length))]
}

export const isAbsent = ({ state }: Voter): boolean => state === 'absent'
export const isCurrent = ({ state }: Voter): boolean => state === 'current'
export const needsRepair = ({ state }: Voter): boolean => state === 'behind' || state === 'lost'

/** True if no node imports the group's behavior. Nothing can repair or move it then, so nothing waits for that. */
export const isRetired = ({ latest, capable }: GroupSafety): boolean =>
  latest.behavior !== undefined && capable.length === 0
/** Returns the nodes that must repair a replica of the group, but do not import its behavior. */
export const incapableNodes = ({ voters, capable }: GroupSafety): string[] =>
  voters.filter(voter => needsRepair(voter) && !capable.includes(voter.node)).map(({ node }) => node)

export function isUnderReplicated({ voters, latest, isEmpty }: GroupSafety): boolean {
  return !isEmpty && (latest.growsTo !== undefined || !voters.every(isCurrent))
}
/** True if too few replicas are left to decide anything, including a repair. */
export function lacksMajority({ voters, latest, isEmpty }: GroupSafety): boolean {
  return !isEmpty && voters.filter(({ state }) => state === 'current' || state === 'behind').length < latest.quorum
}
/** Like `lacksMajority`, but also true if the majority needs a replica in doubt, which waits for a missing one or a leader. */
export function refusesCalls(group: GroupSafety): boolean {
  const isIncomplete = group.voters.some(({ state }) => state === 'absent' || state === 'lost')
  const voters = group.voters.filter(voter => !(isIncomplete ? voter.isInDoubt : voter.needsLeader))
  return lacksMajority({ ...group, voters })
}
/** True if the group has a voter on `node`, and no majority of current replicas beside that node and the `leaving` ones. */
export function dependsOn({ voters, latest, isEmpty }: GroupSafety, node: string, leaving: readonly string[]): boolean {
  const remaining = voters.filter(voter => isCurrent(voter) && voter.node !== node && !leaving.includes(voter.node))
  return !isEmpty && voters.some(voter => voter.node === node) && remaining.length < latest.quorum
}

export const countOf = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`
/** Names one group, or counts several and names the first. */
export function describeGroups(groups: readonly GroupSafety[]): string {
  const first = `'${groups[0]!.name}'`
  return groups.length === 1 ? `the group ${first}` : `${groups.length} groups (such as ${first})`
}
/** Returns the longest name under which all these groups can be deleted: a group's own, or the prefix of some keys. */
export function commonName(groups: readonly GroupSafety[]): string {
  const parent = (name: string): string => name.slice(0, Math.max(0, name.lastIndexOf('/')))
  let name = groups[0]!.latest.isKeyed ? parent(groups[0]!.name) : groups[0]!.name
  for (const group of groups) while (name !== '' && !belongsTo(name, group.name, group.latest)) name = parent(name)
  return name
}
/** Partitions the groups, so that one deletion covers each part. */
export function byOwner(groups: readonly GroupSafety[]): GroupSafety[][] {
  const ownerOf = ({ name, latest }: GroupSafety): string =>
    JSON.stringify([latest.behavior, latest.isKeyed, latest.owner ?? (latest.isKeyed ? name.split('/')[0] : name)])
  return [...Map.groupBy(groups, ownerOf).values()]
}
