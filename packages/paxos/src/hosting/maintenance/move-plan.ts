// Plans which replicas move to which nodes, to empty a node or to even out the load.
//
// Invariants:
// - The plans are pure functions of a census, so an interrupted operation continues from the next census.
// - A replica goes only to a node that has its behavior, is among its group's `nodes`, and has no voter of the group.
// - A plan has at most one move for each group, and a rebalance never reduces the number of a group's zones.
import { newMember, nodeOf } from '../replica-spec.ts'
import { type GroupSafety, isCurrent, type Voter } from './group-safety.ts'

export interface Move {
  readonly group: GroupSafety
  readonly from: string
  readonly to: string
}
export interface Topology {
  /** The nodes that take new replicas. */
  readonly targets: readonly { readonly name: string; readonly hasStore: boolean }[]
  /** Returns undefined for a node whose zone is not known. */
  zoneOf(node: string): string | undefined
  allowedNodes(group: GroupSafety): readonly string[] | undefined
}

/** The nodes that the voters belong to. A replica without a disk may run elsewhere. */
export const homesOf = ({ voters }: GroupSafety): string[] => voters.map(({ member }) => nodeOf(member))

class Planner {
  readonly moves: Move[] = []
  readonly #topology: Topology
  readonly #loads = new Map<string, number>()

  constructor(groups: readonly GroupSafety[], topology: Topology) {
    this.#topology = topology
    for (const node of groups.flatMap(homesOf)) this.#loads.set(node, this.loadOf(node) + 1)
  }
  loadOf(node: string): number {
    return this.#loads.get(node) ?? 0
  }
  /** Counts the group's replicas in the zone of `node`, apart from the one on `from`. */
  neighbors(group: GroupSafety, from: string, node: string): number {
    const topology = this.#topology
    return homesOf(group).filter(home => home !== from && topology.zoneOf(home) === topology.zoneOf(node)).length
  }
  /** Returns the nodes that could take a replica of the group, the least loaded first. */
  candidates(group: GroupSafety): string[] {
    const [homes, allowed] = [homesOf(group), this.#topology.allowedNodes(group)]
    return this.#topology.targets
      .filter(({ hasStore }) => hasStore || !group.latest.isDurable)
      .map(({ name }) => name)
      .filter(name => !homes.includes(name) && group.capable.includes(name) && allowed?.includes(name) !== false)
      .toSorted((a, b) => this.loadOf(a) - this.loadOf(b))
  }
  add(move: Move): void {
    this.moves.push(move)
    this.#loads.set(move.from, this.loadOf(move.from) - 1).set(move.to, this.loadOf(move.to) + 1)
  }
}

/** Plans the moves that empty the node `from`. `stranded` are the groups that have no node to go to. */
export function planDecommission(
  groups: readonly GroupSafety[],
  topology: Topology,
  from: string,
): { moves: Move[]; stranded: GroupSafety[] } {
  const planner = new Planner(groups, topology)
  const stranded: GroupSafety[] = []
  for (const group of groups.filter(one => homesOf(one).includes(from))) {
    const [to] = planner
      .candidates(group)
      .toSorted((a, b) => planner.neighbors(group, from, a) - planner.neighbors(group, from, b))
    if (to === undefined) stranded.push(group)
    else planner.add({ group, from, to })
  }
  return { moves: planner.moves, stranded }
}

/** Plans moves of healthy groups that each bring two nodes closer together. Repeated plans therefore end with none. */
export function planRebalance(groups: readonly GroupSafety[], topology: Topology): Move[] {
  const planner = new Planner(groups, topology)
  for (const group of groups.filter(({ voters }) => voters.every(isCurrent))) {
    const candidates = planner.candidates(group)
    for (const from of homesOf(group).toSorted((a, b) => planner.loadOf(b) - planner.loadOf(a))) {
      const to = candidates.find(node => planner.neighbors(group, from, node) <= planner.neighbors(group, from, from))
      if (to === undefined || planner.loadOf(from) - planner.loadOf(to) < 2) continue
      planner.add({ group, from, to })
      break
    }
  }
  return planner.moves
}
/** Counts the moves of all the plans that a rebalance will make. */
export function countRebalance(groups: readonly GroupSafety[], topology: Topology): number {
  const moves = new Map(planRebalance(groups, topology).map(move => [move.group, move]))
  const after = groups.map(group => {
    const { from, to = '' } = moves.get(group) ?? {}
    const moved = (voter: Voter): Voter =>
      nodeOf(voter.member) === from ? { ...voter, member: newMember(to, 0) } : voter
    return { ...group, voters: group.voters.map(moved) }
  })
  return moves.size === 0 ? 0 : moves.size + countRebalance(after, topology)
}
