// Plans the next step that brings a group to its intended voters. To replace a lost voter, the supervisor starts a new
// member on the same node, makes it a voter once it has caught up, and removes any leftover member.
//
// Invariants:
// - The plan is pure and stateless, so a new supervisor continues wherever the last one stopped.
// - A voter is lost only if its node is up without it. A node that is down may return with its replica.
// - A removed member is stopped only after the new voters have a leader.
import { nodeOf } from '../replica-spec.ts'

/** The observed state of a group's members. */
export interface GroupView {
  /** The voters, as reported by their leader. */
  readonly voters: readonly string[]
  /** The members that are running. */
  readonly running: readonly string[]
  /** The voters that cannot be found, although their nodes are up. */
  readonly lost: readonly string[]
  /**
   * The nodes on which a voter may be added, best first. Set only for a group that was recovered from a single disk and
   * must grow back.
   */
  readonly growsOn?: readonly string[]
  /** The members, running or not, that were started for other voters. One that does not vote may know nobody to catch up from. */
  readonly outdated?: readonly string[]
}
/** A requested change: remove a member, add a member, or both. */
export interface MemberChange {
  readonly leaving: string | undefined
  readonly joining: string | undefined
}
export type ReconfigurationStep =
  /** Starts a member as a learner. `member` is set if its name has already been chosen. */
  | { readonly do: 'begin'; readonly node: string; readonly member?: string }
  | { readonly do: 'change'; readonly voters: readonly string[] }
  | { readonly do: 'end'; readonly member: string }

/** Picks `count` nodes, spread over as many zones as possible, and otherwise in the given order. */
export function spreadOverZones(nodes: readonly string[], zoneOf: (node: string) => string, count: number): string[] {
  const taken = new Map<string, number>()
  const ranked = nodes.map(node => {
    const rank = taken.get(zoneOf(node)) ?? 0
    taken.set(zoneOf(node), rank + 1)
    return { node, rank }
  })
  const sorted = ranked.toSorted((a, b) => a.rank - b.rank)
  return sorted.slice(0, count).map(({ node }) => node)
}

/**
 * Returns the initial replicas still to start after a group's creation was interrupted, with too few started to decide
 * anything. `members` are those that exist, and `decided` has the last decided slot of each that answered. Returns none
 * if a member did not answer, as it may know of a decision.
 */
export function unstartedFounders(
  founders: readonly string[],
  members: readonly string[],
  decided: readonly number[],
): string[] {
  const missing = founders.filter(founder => !members.includes(founder))
  const isNew = decided.length === members.length && decided.every(upTo => upTo === 0)
  return isNew && missing.length * 2 >= founders.length ? missing : []
}

export function isDone({ leaving, joining }: MemberChange, voters: readonly string[]): boolean {
  const isOut = leaving === undefined || !voters.includes(leaving)
  return isOut && (joining === undefined || voters.includes(joining))
}

/** Returns the next reconfiguration step, or undefined if the group has its intended members. */
export function nextStep(view: GroupView, changes: readonly MemberChange[]): ReconfigurationStep | undefined {
  const { voters, running, lost, growsOn = [], outdated = [] } = view
  const change = changes.find(one => !isDone(one, voters))
  if (change !== undefined) return stepTowards(change, voters, running)
  const expected = new Set([...voters, ...changes.map(({ joining }) => joining)])
  const spare = running.filter(member => !expected.has(member))
  const leftover = outdated.find(member => !expected.has(member))
  if (leftover !== undefined) return { do: 'end', member: leftover }
  const leaving = voters.find(voter => lost.includes(voter))
  if (leaving === undefined && growsOn.length > 0) {
    const joining = spare.find(member => growsOn.includes(nodeOf(member)))
    return joining === undefined
      ? { do: 'begin', node: growsOn[0]! }
      : stepTowards({ leaving, joining }, voters, running)
  }
  if (leaving === undefined) return spare[0] === undefined ? undefined : { do: 'end', member: spare[0] }
  const node = nodeOf(leaving)
  const joining = spare.find(member => nodeOf(member) === node)
  return joining === undefined ? { do: 'begin', node } : stepTowards({ leaving, joining }, voters, running)
}
function stepTowards(
  { leaving, joining }: MemberChange,
  voters: readonly string[],
  running: readonly string[],
): ReconfigurationStep {
  if (joining !== undefined && !running.includes(joining))
    return { do: 'begin', node: nodeOf(joining), member: joining }
  return { do: 'change', voters: votersAfter({ leaving, joining }, voters) }
}
export function votersAfter({ leaving, joining }: MemberChange, voters: readonly string[]): string[] {
  const others = voters.filter(voter => voter !== leaving && voter !== joining)
  return joining === undefined ? others : [...others, joining]
}
