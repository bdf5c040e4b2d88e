// A node that drains or leaves resigns from its group: it takes itself out of the member table, so that other nodes own
// its shards and catch up from it. It stays until they have.
//
// Invariants:
// - A node trusts only owners that have answered its resignation. One that resigns after that answer knows of it, so
//   two nodes never leave their data to each other.
// - If no member stays, the node remains one: a cluster that stops as a whole starts again with its table.
import { copyOf, covers, type VersionVector } from '../mergeable/version-vector.ts'
import { type DepartingHost, whoStays } from './closing-handoff.ts'
import type { MemberTable } from './protocol/members.ts'

/** How long a node still serves after the owners have caught up, so that calls on their way to it are answered. */
const LINGER_MS = 300
/** How long it waits for a node that stays to open the group, if none has. */
const OPENING_TIMEOUT_MS = 3_000

interface ResigningHost extends DepartingHost {
  /** Sets whether this node is a member, and tells the others of a change. */
  setMember(isMember: boolean): void
  greetPeers(): void
  reportOf(node: string, shard: number): VersionVector
}

export class Resignation {
  readonly #host: ResigningHost
  readonly #startedAt: number
  /** What this node had of each shard when the members last changed. Later changes follow in the closing handoff. */
  #owed: ReadonlyMap<number, VersionVector> | undefined
  readonly #answered = new Set<string>()
  #caughtUpAt: number | undefined

  constructor(host: ResigningHost) {
    this.#host = host
    this.#startedAt = host.now()
  }

  /** Takes the next step, and returns true if the node may stop. */
  poll(): boolean {
    const host = this.#host
    const stays = whoStays(host)
    host.setMember(stays !== 'member')
    if (stays !== 'member') return stays === 'nobody' || host.now() > this.#startedAt + OPENING_TIMEOUT_MS
    if (this.#caughtUpAt === undefined && this.#ownersHaveAll()) this.#caughtUpAt = host.now()
    return host.now() >= (this.#caughtUpAt ?? Infinity) + LINGER_MS
  }
  /** True if the group goes on without this node, and no other reachable member has all that it owes of some shard. */
  isOnlySource(): boolean {
    const host = this.#host
    const stays = whoStays(host)
    // a node that has restarted, perhaps with an empty disk, has yet to open the group again
    if (stays === 'node')
      return host
        .sites()
        .some(({ name, state }) => state === 'up' && host.members.table.has(name) && !host.hostAt(name))
    if (this.poll() || this.#caughtUpAt !== undefined) return false
    const reachable = host.members.names.filter(name => host.hostAt(name) !== undefined)
    return [...this.#owed!].some(([shard, seen]) => !reachable.some(name => covers(host.reportOf(name, shard), seen)))
  }
  onMembersChanged(): void {
    this.#owed = this.#caughtUpAt = undefined
  }
  onAnswer(from: string, table: MemberTable): void {
    if (table.get(this.#host.node)?.isIn === false) this.#answered.add(from)
  }

  #ownersHaveAll(): boolean {
    const host = this.#host
    if (this.#owed === undefined) {
      this.#owed = new Map([...host.replicas].map(([shard, { seen }]) => [shard, copyOf(seen)]))
      this.#answered.clear()
      host.greetPeers()
    }
    return [...this.#owed].every(([shard, seen]) => {
      const reachable = host.members.ownersOf(shard).filter(owner => host.hostAt(owner) !== undefined)
      return reachable.every(owner => this.#answered.has(owner) && covers(host.reportOf(owner, shard), seen))
    })
  }
}
