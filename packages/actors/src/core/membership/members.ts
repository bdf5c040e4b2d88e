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
/** Of those that have ended so many are remembered; an older one that turns up is known by the roster that it lacks. */
export const REMEMBERED = 256
/**
 * Bytes of facts in one message: a beat holds 64 KiB, and rosters and votes need room, too. The longest fact takes
 * less.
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
  changed: number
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
  /** How many have not ended. */
  living = 0
  /** Counts the changes. */
  changes = 0

  get(id: NodeId): Fact | undefined {
    return this.#entries.get(id)?.fact
  }
  all(): Fact[] {
    return [...this.#entries.values()].map(({ fact }) => fact)
  }
  ended(id: NodeId): boolean {
    const fact = this.get(id)
    return fact !== undefined && hasEnded(fact.state)
  }
  /** The living member of that name, the earlier one where two try to join. */
  named(name: string): Fact | undefined {
    const all = Array.from(this.#byName.get(name) ?? [], id => this.get(id)!)
    const living = all.filter(({ state }) => !hasEnded(state))
    return living.toSorted((a, b) => RANK[b.state] - RANK[a.state] || compareIds(a.id, b.id))[0]
  }
  /** The changes behind that number, as many as fit into a message, and up to which number these are all. */
  since(seen: number): { facts: Fact[]; version: number } {
    if (seen === this.changes) return { facts: [], version: seen }
    const news = [...this.#entries.values()].filter(({ changed }) => changed > seen)
    news.sort((a, b) => a.changed - b.changed)
    let room = MOST_NEWS
    const end = news.findIndex(({ fact }) => (room -= bytesOf(fact)) < 0)
    const version = end < 0 ? this.changes : news[end]!.changed - 1
    return { facts: news.slice(0, end < 0 ? undefined : end).map(({ fact }) => fact), version }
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
    for (const entry of this.#entries.values()) entry.changed = ++this.changes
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
    if (rises || !told) entry.changed = ++this.changes
    if (rises && hasEnded(state) && !hasEnded(ours.state)) {
      this.living--
      this.#forget()
    }
    return rises ? { fact: entry.fact, from: ours.state } : undefined
  }
  /** Raises a member's state; `isWitnessed`: by what this node alone may know. */
  raise(id: NodeId, state: FactState, why: string, isWitnessed = false): FactChange | undefined {
    if (isWitnessed) this.#witnessed.add(id)
    const nothing = { addresses: [], about: new Uint8Array(), version: 0 }
    return this.merge({ ...nothing, ...this.get(id), id, state, why }, false)
  }
  /** What this node tells of itself, anew: everybody is to hear it. */
  tell(id: NodeId, about: Uint8Array): void {
    const entry = this.#entries.get(id)!
    entry.fact = { ...entry.fact, about, version: entry.fact.version + 1 }
    entry.changed = ++this.changes
  }

  /** A joiner that is not heard of any more: it has not ended, as far as anybody knows. */
  drop(id: NodeId): void {
    const entry = this.#entries.get(id)
    if (entry === undefined) return
    if (!hasEnded(entry.fact.state)) this.living--
    this.#entries.delete(id)
    this.#witnessed.delete(id)
    const same = this.#byName.get(nameOf(id))!
    same.delete(id)
    if (same.size === 0) this.#byName.delete(nameOf(id))
  }
  #add(fact: Fact): void {
    const { id, state } = fact
    this.#entries.set(id, { fact, changed: ++this.changes })
    const same = this.#byName.get(nameOf(id)) ?? new Set()
    this.#byName.set(nameOf(id), same.add(id))
    if (hasEnded(state)) this.#forget()
    else this.living++
  }
  #forget(): void {
    const ended = [...this.#entries.values()].filter(({ fact }) => hasEnded(fact.state))
    const oldest = ended.toSorted((a, b) => a.changed - b.changed).slice(0, Math.max(0, ended.length - REMEMBERED))
    for (const { fact } of oldest) this.drop(fact.id)
  }
}
