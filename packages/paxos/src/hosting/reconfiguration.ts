// How a group is reconfigured, one step after the other, so that as many replicas vote as are meant to, and nobody else
// is there.
//
//   a voter is lost ─▶ begin another one, on its node ─ it has caught up ─▶ change: that one votes in its place ─▶ end what is left over
//
// Invariants: pure, and without a memory of its own: the next supervisor goes on where the last one has stopped,
// whatever had been done. Only a voter whose node is there without it is lost: one whose node is gone may come back
// with it. Whoever is left out ends only when the new voters have a leader.
import { nodeOf } from './replica-spec.ts'

/** What can be seen of a group. */
export interface GroupView {
  /** Who votes, as a leader says that leads them. */
  readonly voters: readonly string[]
  /** The members that run. */
  readonly running: readonly string[]
  /** Those that are not to be found, although their node is there. */
  readonly lost: readonly string[]
  /** The nodes that may get one more voter, the best one first. Only a recovered group has any. */
  readonly growsOn?: readonly string[]
}
/** What somebody wants: a member less, another one more, or both. */
export interface MemberChange {
  readonly leaving: string | undefined
  readonly joining: string | undefined
}
export type Step =
  /** A member begins, as a learner; `member` where it has a name already. */
  | { readonly do: 'begin'; readonly node: string; readonly member?: string }
  | { readonly do: 'change'; readonly voters: readonly string[] }
  | { readonly do: 'end'; readonly member: string }

/** The first of these nodes, each from another zone as long as there is one. */
export function inZones(nodes: readonly string[], zoneOf: (node: string) => string, count: number): string[] {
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
 * The founders that have yet to begin, where a founding was interrupted: fewer than could decide anything ever have.
 * `members`: those that there are; `decided`: how much each knows to be that has answered. Who has not may know of
 * something.
 */
export function unbegun(founders: readonly string[], members: readonly string[], decided: readonly number[]): string[] {
  const missing = founders.filter(founder => !members.includes(founder))
  const isNew = decided.length === members.length && decided.every(upTo => upTo === 0)
  return isNew && missing.length * 2 >= founders.length ? missing : []
}

export function isDone({ leaving, joining }: MemberChange, voters: readonly string[]): boolean {
  const isOut = leaving === undefined || !voters.includes(leaving)
  return isOut && (joining === undefined || voters.includes(joining))
}

/** Undefined: all is as it should be. */
export function nextStep(view: GroupView, changes: readonly MemberChange[]): Step | undefined {
  const { voters, running, lost, growsOn = [] } = view
  const change = changes.find(one => !isDone(one, voters))
  if (change !== undefined) return towards(change, voters, running)
  const expected = new Set([...voters, ...changes.map(({ joining }) => joining)])
  const spare = running.filter(member => !expected.has(member))
  const leaving = voters.find(voter => lost.includes(voter))
  if (leaving === undefined && growsOn.length > 0) {
    const joining = spare.find(member => growsOn.includes(nodeOf(member)))
    return joining === undefined ? { do: 'begin', node: growsOn[0]! } : towards({ leaving, joining }, voters, running)
  }
  if (leaving === undefined) return spare[0] === undefined ? undefined : { do: 'end', member: spare[0] }
  const node = nodeOf(leaving)
  const joining = spare.find(member => nodeOf(member) === node)
  return joining === undefined ? { do: 'begin', node } : towards({ leaving, joining }, voters, running)
}
function towards({ leaving, joining }: MemberChange, voters: readonly string[], running: readonly string[]): Step {
  if (joining !== undefined && !running.includes(joining))
    return { do: 'begin', node: nodeOf(joining), member: joining }
  const others = voters.filter(voter => voter !== leaving && voter !== joining)
  return { do: 'change', voters: joining === undefined ? others : [...others, joining] }
}
