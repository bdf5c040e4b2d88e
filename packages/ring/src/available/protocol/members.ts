// The member table of an available group: which nodes hold replicas, and which own each shard. Nodes exchange and merge
// it.
//
// Invariants:
// - Of two records for a node, the higher version wins. With equal versions, removal wins.
// - A running node that learns of its own removal adds itself again, with the next version.
// - So all nodes converge on the same members and the same owners.
import { ring, type Ring } from '../../hashing/ring.ts'

export interface Member {
  readonly version: number
  readonly isIn: boolean
  /** The node's failure zone; empty if none is set. */
  readonly zone: string
}
/** The member records by node name. Sent and stored as plain data. */
export type MemberTable = ReadonlyMap<string, Member>

export class Members {
  readonly #all: Map<string, Member>
  readonly #copies: number
  #ring: Ring | undefined
  /** The cached preference list of each shard. */
  readonly #lists = new Map<number, readonly string[]>()

  constructor(copies: number, saved: MemberTable = new Map()) {
    this.#copies = copies
    this.#all = new Map(saved)
  }
  get table(): MemberTable {
    return this.#all
  }
  get names(): string[] {
    return [...this.#all].flatMap(([name, { isIn }]) => (isIn ? [name] : []))
  }
  /** Adds or removes a member. Returns true if the table changed. */
  set(name: string, isIn: boolean, zone = this.#all.get(name)?.zone ?? ''): boolean {
    const before = this.#all.get(name)
    if (before === undefined ? !isIn : before.isIn === isIn && before.zone === zone) return false
    this.#put(name, { version: (before?.version ?? 0) + 1, isIn, zone })
    return true
  }
  /** Merges another node's table. Returns true if this table changed. */
  merge(table: MemberTable): boolean {
    let isNew = false
    for (const [name, member] of table) {
      const local = this.#all.get(name)
      const isLater =
        local === undefined ||
        member.version > local.version ||
        (member.version === local.version && local.isIn && !member.isIn)
      if (!isLater) continue
      this.#put(name, member)
      isNew = true
    }
    return isNew
  }
  #put(name: string, member: Member): void {
    this.#all.set(name, member)
    this.#ring = undefined
    this.#lists.clear()
  }
  /** Returns a shard's preference list: all members, with the owners first. */
  listOf(shard: number): readonly string[] {
    let list = this.#lists.get(shard)
    if (list === undefined) {
      const { names } = this
      if (names.length === 0) return []
      this.#ring ??= ring(
        names.map(id => {
          const { zone } = this.#all.get(id)!
          return zone === '' ? id : { id, zone }
        }),
      )
      this.#lists.set(shard, (list = this.#ring.owners(`shard ${shard}`, names.length)))
    }
    return list
  }
  ownersOf(shard: number): readonly string[] {
    return this.listOf(shard).slice(0, this.#copies)
  }
}
