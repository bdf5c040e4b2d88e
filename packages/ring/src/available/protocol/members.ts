// Which nodes have copies, by their names, and which of them own a shard. Each node keeps this, and tells the others.
//
// Invariants: of two words about one node the one with the higher version counts; of equal versions the one that it is
// no member, and a node that hears this of itself says that it is one, with the next version. So all end up with the
// same members, and the same owners.
import { ring, type Ring } from '../../hashing/ring.ts'

export interface Member {
  readonly version: number
  readonly isIn: boolean
  /** What it may fail together with; empty where nothing is said. */
  readonly zone: string
}
/** By the name of a node. Plain data. */
export type MemberTable = ReadonlyMap<string, Member>

export class Members {
  readonly #all: Map<string, Member>
  readonly #copies: number
  #ring: Ring | undefined
  /** By shard: all nodes, in the order in which they are to have it. */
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
  /** It is one from now on, or no more. Gives whether that is news. */
  set(name: string, isIn: boolean, zone = this.#all.get(name)?.zone ?? ''): boolean {
    const before = this.#all.get(name)
    if (before === undefined ? !isIn : before.isIn === isIn && before.zone === zone) return false
    this.#put(name, { version: (before?.version ?? 0) + 1, isIn, zone })
    return true
  }
  /** Takes in what another node knows. Gives whether something is new. */
  merge(table: MemberTable): boolean {
    let isNew = false
    for (const [name, member] of table) {
      const own = this.#all.get(name)
      const isLater =
        own === undefined ||
        member.version > own.version ||
        (member.version === own.version && own.isIn && !member.isIn)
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
  /** All members, the owners first. */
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
