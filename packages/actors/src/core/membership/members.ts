// What a node knows of all members: a table of facts that merges, in any order and however often, to the same.
//
// Invariants: the state of an incarnation only rises: joining < up < leaving < down < left. (`left` is above `down`: it
// is the node's own word, and corrects who took its silence for an end.) What a node tells of itself has versions, of
// which the newest counts. Each change has a number of this table's, so that a peer is told only what has changed since
// it last said what it had seen; news of what a node tells of itself is told by that node alone, as everybody is linked
// with it. Of those that have ended nothing is kept but that, as a newcomer is told of them all.
import { compareIds, nameOf, type NodeId } from './roster.ts'

export type FactState = 'joining' | 'up' | 'leaving' | 'down' | 'left'

/** What travels of a member. */
export interface Fact {
  readonly id: NodeId
  readonly state: FactState
  /** Why it is in that state, for people. */
  readonly why: string
  readonly addresses: readonly string[]
  /** What the node tells of itself: membership only carries it. */
  readonly about: Uint8Array
  readonly version: number
}

const RANK: Record<FactState, number> = { joining: 0, up: 1, leaving: 2, down: 3, left: 4 }
/**
 * Of those that have ended so many are remembered, or as many as have lived at one time: these may all end before a
 * roster leaves them out. An older one that turns up is known by the roster that it lacks.
 */
export const REMEMBERED = 256
/**
 * Bytes of facts in one message: a beat of up to 64 KiB goes ahead of all else, and rosters and votes need room, too.
 * The longest fact takes less.
 */
const MOST_NEWS = 40_000
const FACT_BYTES = 70

export const hasEnded = (state: FactState): boolean => state === 'down' || state === 'left'

/** At most: a character takes up to three bytes. */
function bytesOf({ id, why, addresses, about }: Fact): number {
  return FACT_BYTES + id.length + about.length + 3 * (why.length + addresses.join('').length)
}
/** What is of use once a member has ended. */
function lasting(fact: Fact): Fact {
  return hasEnded(fact.state) ? { ...fact, addresses: [], about: NOTHING } : fact
}
const NOTHING = new Uint8Array()

interface Entry {
  fact: Fact
  /** The number of its last change, and of its first. */
  changed: number
  readonly added: number
}

export interface FactChange {
  readonly fact: Fact
  readonly from: FactState | undefined
}

export class Members {
  readonly #entries = new Map<NodeId, Entry>()
  readonly #byName = new Map<string, Set<NodeId>>()
  /** Whose ends this node has seen by itself. */
  readonly #witnessed = new Set<NodeId>()
  /** Who has ended, by their last changes. */
  readonly #ended = new Set<NodeId>()
  /** The changes in their order, so that the news is found without a look at all. Some are out of date. */
  #log: { readonly entry: Entry; readonly changed: number }[] = []
  #remembered = REMEMBERED
  /** Who has changed or was dropped, and whom the table's owner has added: these are to be looked at. */
  readonly touched = new Set<NodeId>()
  /** Counts the changes. */
  changes = 0

  /** How many have not ended. */
  get living(): number {
    return this.#entries.size - this.#ended.size
  }
  get(id: NodeId): Fact | undefined {
    return this.#entries.get(id)?.fact
  }
  all(): Fact[] {
    return [...this.#entries.values()].map(({ fact }) => fact)
  }
  ended(id: NodeId): boolean {
    return this.#ended.has(id)
  }
  /** The living member of that name, the earlier one where two try to join. */
  named(name: string): Fact | undefined {
    let first: Fact | undefined
    for (const id of this.#byName.get(name) ?? []) {
      const fact = this.get(id)!
      if (hasEnded(fact.state)) continue
      if (first === undefined || (RANK[first.state] - RANK[fact.state] || compareIds(id, first.id)) < 0) first = fact
    }
    return first
  }
  /** The changes behind that number, as many as fit into a message, and up to which number these are all. */
  since(seen: number): { facts: Fact[]; version: number } {
    const facts: Fact[] = []
    let room = MOST_NEWS
    const first = this.#log.findLastIndex(({ changed }) => changed <= seen) + 1
    for (const { entry, changed } of this.#log.slice(first)) {
      if (entry.changed !== changed) continue
      if ((room -= bytesOf(entry.fact)) < 0) return { facts, version: changed - 1 }
      facts.push(entry.fact)
    }
    return { facts, version: this.changes }
  }
  /** Those who are `touched`, in the order of `all`. They are not any more. */
  takeTouched(): NodeId[] {
    const placeOf = (id: NodeId): number => this.#entries.get(id)?.added ?? 0
    const ids = [...this.touched].toSorted((a, b) => placeOf(a) - placeOf(b))
    if (ids.length > 0) this.touched.clear()
    return ids
  }

  /**
   * The changes behind that number that this node itself knows best: of itself, and of those whose ends it has seen. They
   * count as all that there are where `isAll`.
   */
  own(self: NodeId, seen: number, isAll: boolean): { facts: Fact[]; version: number } {
    const version = isAll ? this.changes : seen
    if (seen === this.changes) return { facts: [], version }
    const entries = [self, ...(isAll ? this.#witnessed : [])].map(id => this.#entries.get(id)!)
    return { facts: entries.filter(({ changed }) => changed > seen).map(({ fact }) => fact), version }
  }
  /** All of it is news again, for everybody. */
  renew(): void {
    for (const entry of this.#entries.values()) this.#note(entry)
  }

  /** Takes in a fact; what its state was before, where that has changed. `told`: the node itself says so. */
  merge(theirs: Fact, told: boolean): FactChange | undefined {
    const entry = this.#entries.get(theirs.id)
    if (entry === undefined) {
      this.#add(lasting(theirs))
      return { fact: theirs, from: undefined }
    }
    const ours = entry.fact
    const rises = RANK[theirs.state] > RANK[ours.state]
    const newer = theirs.version > ours.version ? theirs : ours
    if (!rises && newer === ours) return undefined
    const { state, why } = rises ? theirs : ours
    const { addresses, about, version } = newer
    entry.fact = lasting({ id: ours.id, state, why, addresses, about, version })
    if (rises || !told) this.#note(entry)
    return rises ? { fact: entry.fact, from: ours.state } : undefined
  }
  /** Raises a member's state; `isWitnessed`: by what this node alone may know. */
  raise(id: NodeId, state: FactState, why: string, isWitnessed = false): FactChange | undefined {
    if (isWitnessed) this.#witnessed.add(id)
    const known = this.get(id)
    if (known !== undefined && RANK[known.state] >= RANK[state]) return undefined
    const { addresses = [], about = NOTHING, version = 0 } = known ?? {}
    return this.merge({ id, state, why, addresses, about, version }, false)
  }
  /** What this node tells of itself, anew: everybody is to hear it. */
  tell(id: NodeId, about: Uint8Array): void {
    const entry = this.#entries.get(id)!
    entry.fact = { ...entry.fact, about, version: entry.fact.version + 1 }
    this.#note(entry)
  }

  /** A joiner that is not heard of any more: it has not ended, as far as anybody knows. */
  drop(id: NodeId): void {
    const entry = this.#entries.get(id)
    if (entry === undefined) return
    entry.changed = 0
    this.#entries.delete(id)
    this.#ended.delete(id)
    this.touched.add(id)
    this.#witnessed.delete(id)
    const same = this.#byName.get(nameOf(id))!
    same.delete(id)
    if (same.size === 0) this.#byName.delete(nameOf(id))
  }
  #add(fact: Fact): void {
    const { id } = fact
    const entry = { fact, changed: 0, added: this.changes + 1 }
    this.#entries.set(id, entry)
    const same = this.#byName.get(nameOf(id)) ?? new Set()
    this.#byName.set(nameOf(id), same.add(id))
    this.#note(entry)
    this.#remembered = Math.max(this.#remembered, this.living)
  }
  /** It has changed. */
  #note(entry: Entry): void {
    const { id, state } = entry.fact
    entry.changed = ++this.changes
    this.touched.add(id)
    this.#log.push({ entry, changed: entry.changed })
    if (this.#log.length > 2 * this.#entries.size)
      this.#log = this.#log.filter(one => one.changed === one.entry.changed)
    if (!hasEnded(state)) return
    this.#ended.delete(id)
    this.#ended.add(id)
    if (this.#ended.size > this.#remembered) this.drop(this.#ended.values().next().value!)
  }
}
