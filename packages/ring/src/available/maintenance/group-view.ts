// One available group as its running nodes have reported it, and what follows for a node that is to go. No I/O.
//
// Invariant: owners are compared with an earlier view, as under load they never have the very latest changes.
import { common, covers, seeAll, type VersionVector } from '../../mergeable/version-vector.ts'
import { Members, type MemberTable } from '../protocol/members.ts'
import type { AvailableSettings } from '../settings.ts'

/** What one node has stored of a group. The field names are fixed. */
export interface GroupReport extends Pick<AvailableSettings, 'group' | 'shards' | 'copies' | 'least'> {
  readonly node: string
  /** Empty if the group is not durable. */
  readonly folder: string
  readonly members: MemberTable
  readonly stored: ReadonlyMap<number, VersionVector>
  /** True if the node is leaving, and others have yet to fetch changes that only it has. */
  readonly isOnlySource: boolean
}

export class GroupView {
  readonly #reports: readonly GroupReport[]
  readonly #shards: readonly number[]

  constructor(reports: readonly GroupReport[]) {
    this.#reports = reports
    this.#shards = Array.from({ length: reports[0]!.shards }, (_, shard) => shard)
  }
  knows(node: string): boolean {
    return this.#isOpenOn(node) || this.#reports.some(({ members }) => members.has(node))
  }
  /** True while any node counts `node` as a member. */
  hasMember(node: string): boolean {
    return this.#reports.some(({ members }) => members.get(node)?.isIn)
  }
  /** True if `node` owns a shard of which no owner has reported. */
  hasLostShardOn(node: string): boolean {
    const members = this.#members()
    return this.#shards.some(
      shard => members.ownersOf(shard).includes(node) && this.#owners(members, shard).length === 0,
    )
  }

  /** Returns why `node` must not stop, unless the other owners have all that it had in the `earlier` view. */
  stopObstacle(node: string, earlier: GroupView): string | undefined {
    const members = this.#members()
    for (const shard of this.#shards) {
      const owed = earlier.#stored(shard, node)
      if (owed.size === 0) continue
      const others = this.#owners(members, shard).filter(owner => owner !== node)
      const behind = others.find(owner => !covers(this.#stored(shard, owner), owed))
      if (behind !== undefined) return `node '${behind}' is still fetching data that '${node}' has: wait for it`
      if (others.length > 0) continue
      const missing = members.ownersOf(shard).filter(owner => owner !== node)
      const remedy = missing.length > 0 ? `start or decommission ${missing.join(', ')}` : 'decommission it first'
      return `node '${node}' has the only copy of some keys: ${remedy}`
    }
    return undefined
  }
  /** Returns why `node` cannot be decommissioned, if it cannot. `running` names the nodes of the cluster. */
  refusal(node: string, running: readonly string[]): string | undefined {
    const { copies, least } = this.#reports[0]!
    const { names } = this.#members(node)
    const missing = names.filter(name => !this.#isOpenOn(name))
    const [remaining, needed] = [names.length - missing.length, copies === Infinity ? least : copies]
    if (remaining < needed)
      return `too few nodes would remain (${remaining} of ${needed}): open the group on ${[...missing, 'another node'].join(' or ')}`
    // Two nodes that are gone must not wait for each other.
    const awaited = missing.find(name => this.#isOpenOn(node) || (running.includes(name) && !running.includes(node)))
    if (awaited !== undefined)
      return `it is not open on node '${awaited}': open it there, or decommission that node first`
    if (this.hasLostShardOn(node))
      return `all copies of some keys are on missing nodes: start '${node}' with its disk, or accept its loss`
    return undefined
  }
  /** Counts the shards whose owners, once `node` is out, lack changes that some node had in the `earlier` view. */
  countUnmoved(node: string, earlier: GroupView): number {
    const members = this.#members(node)
    return this.#shards.filter(shard => {
      const owed = common([earlier.#stored(shard), this.#stored(shard)]) // changes in memory end with their thread
      return this.#owners(members, shard).some(owner => !covers(this.#stored(shard, owner), owed))
    }).length
  }

  #isOpenOn(node: string): boolean {
    return this.#reports.some(report => report.node === node)
  }
  /** The member table on which the nodes will agree. */
  #members(without?: string): Members {
    const members = new Members(this.#reports[0]!.copies)
    for (const report of this.#reports) members.merge(report.members)
    if (without !== undefined) members.set(without, false)
    return members
  }
  /** The owners of a shard that have reported. */
  #owners(members: Members, shard: number): string[] {
    return members.ownersOf(shard).filter(owner => this.#isOpenOn(owner))
  }
  /** The changes of a shard that are stored on one node, or else on any. */
  #stored(shard: number, on?: string): VersionVector {
    const all: VersionVector = new Map()
    for (const { node, stored } of this.#reports) if ((on ?? node) === node) seeAll(all, stored.get(shard) ?? new Map())
    return all
  }
}
