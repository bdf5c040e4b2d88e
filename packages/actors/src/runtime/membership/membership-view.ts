// The membership view: the members in order of seniority, which of them vote, and what a quorum of voters is.
//
// Views are numbered from 1, and the voters of each view decide the next (votes.ts). Seniority goes by the time of
// admission, then the time of creation, then the name.
//
// Invariants:
// - Any two quorums of one view share a voter, even if they exclude different ended voters, as long as neither counts
//   one.
// - Exactly half of the voters is a quorum only with the most senior remaining voter.
// - The voters change gradually, so that the reachable ones always remain a quorum.

/** A node's id: `name~incarnation`. The incarnation is when its system was created, in ms since 1970, in base 36. */
export type NodeId = string

/** A membership view. It is sent and stored in fields called `roster`, so its field names are fixed. */
export interface MembershipView {
  /** The cluster's id: the id of the node that founded it. */
  readonly cluster: NodeId
  readonly number: number
  /** All members, the most senior first. */
  readonly members: readonly NodeId[]
  /** The members that vote, in the same order: all of them, or a few. */
  readonly voters: readonly NodeId[]
  /** The node that proposed this view. */
  readonly by: NodeId
}

export const nodeIdOf = (name: string, incarnation: number): NodeId => `${name}~${incarnation.toString(36)}`
export const nameOf = (id: NodeId): string => id.slice(0, id.indexOf('~'))
export const incarnationOf = (id: NodeId): number => Number.parseInt(id.slice(id.indexOf('~') + 1), 36)

/** Negative if node `a` was created before `b`. The name breaks ties. */
export function compareIds(a: NodeId, b: NodeId): number {
  return incarnationOf(a) - incarnationOf(b) || (a < b ? -1 : a > b ? 1 : 0)
}

/** True if some members do not vote, and get their leases from the voters. */
export const isLed = ({ members, voters }: Pick<MembershipView, 'members' | 'voters'>): boolean =>
  voters.length < members.length

/**
 * True if cluster `a` survives when it meets `b`: it has more members, or else more decided views. The founders' clocks
 * only break ties, because one may be wrong.
 */
export function outweighs(a: MembershipView, b: MembershipView): boolean {
  const more = a.members.length - b.members.length || a.number - b.number || compareIds(b.cluster, a.cluster)
  return more > 0
}

/** True if the voters that satisfy `has` form a quorum, not counting those that satisfy `gone`. */
export function isQuorum(
  voters: readonly NodeId[],
  has: (id: NodeId) => boolean,
  gone: (id: NodeId) => boolean = () => false,
): boolean {
  let left = 0
  let count = 0
  let senior: NodeId | undefined
  for (const id of voters) {
    if (gone(id)) continue
    senior ??= id
    left++
    if (has(id)) count++
  }
  return senior !== undefined && (2 * count > left || (2 * count === left && has(senior)))
}

/** The inputs from which the next view is computed. */
export interface ViewChanges {
  readonly stays: (id: NodeId) => boolean
  /** True if the proposer holds a lease from that member. */
  readonly held: (id: NodeId) => boolean
  readonly newcomers: readonly NodeId[]
  /** Chooses the voters among the members of the next view. */
  readonly elect: (members: readonly NodeId[]) => readonly NodeId[]
}

/**
 * Computes the next view: the members that stay, then the newcomers. Voters are added only while those whose leases the
 * proposer holds remain a quorum, so a silent newcomer cannot cost the quorum. Other newcomers that are to vote wait
 * for a later view.
 */
export function nextView(
  view: MembershipView,
  { stays, held, newcomers, elect }: ViewChanges,
  by: NodeId,
): MembershipView {
  const staying = new Set(view.members.filter(stays))
  const all = [...staying, ...newcomers.filter(id => !staying.has(id)).toSorted(compareIds)]
  const elected = new Set(elect(all))
  const before = view.voters.filter(stays)
  const kept = before.filter(id => elected.has(id))
  const canDropVoters = roomIn(kept, held) >= 0
  const base = canDropVoters ? kept : before
  const added = all.filter(id => elected.has(id) && !base.includes(id)).slice(0, Math.max(0, roomIn(base, held)))
  const missing = canDropVoters ? elected.size - kept.length - added.length : 0
  const spare = before.filter(id => !elected.has(id) && held(id)).slice(0, missing)
  const votes = new Set([...base, ...added, ...spare])
  const members = all.filter(id => votes.has(id) || !elected.has(id) || staying.has(id))
  const { cluster, number } = view
  return { cluster, number: number + 1, members, voters: members.filter(id => votes.has(id)), by }
}
/**
 * How many voters can be added while those whose leases the proposer holds (`held`) remain a quorum; negative if they
 * are not one now.
 */
function roomIn(voters: readonly NodeId[], held: (id: NodeId) => boolean): number {
  const count = voters.filter(held).length
  const senior = voters[0] !== undefined && held(voters[0])
  return 2 * count - voters.length - (senior ? 0 : 1)
}

/**
 * Chooses voters from the candidates, which are in order of preference, spread over failure domains. `domainsOf`
 * returns a node's domains, the widest first.
 */
export function chooseVoters(
  candidates: readonly NodeId[],
  maxVoters: number,
  domainsOf: (id: NodeId) => readonly string[],
): NodeId[] {
  const left = new Map(candidates.map(id => [id, domainsOf(id).map((domain, level) => `${level} ${domain}`)]))
  const chosen: NodeId[] = []
  const votersPerDomain = new Map<string, number>()
  /** Negative if the domains `a` have fewer chosen voters than `b`. */
  const compare = (a: readonly string[], b: readonly string[]): number => {
    const level = a.findIndex((domain, i) => votersPerDomain.get(domain) !== votersPerDomain.get(b[i]!))
    return level < 0 ? 0 : (votersPerDomain.get(a[level]!) ?? 0) - (votersPerDomain.get(b[level]!) ?? 0)
  }
  while (chosen.length < maxVoters && left.size > 0) {
    const [id, domains] = [...left].reduce((best, entry) => (compare(entry[1], best[1]) < 0 ? entry : best))
    for (const domain of domains) votersPerDomain.set(domain, (votersPerDomain.get(domain) ?? 0) + 1)
    left.delete(id)
    chosen.push(id)
  }
  return chosen
}
