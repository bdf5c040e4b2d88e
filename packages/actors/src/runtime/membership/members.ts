// A node's table of member records. Merging is commutative and idempotent, so all tables converge.
//
// Invariants:
// - An incarnation's state only rises: joining < up < leaving < down < left. `left` wins over `down` because the node
//   itself reports it, which corrects a wrong verdict on its silence.
// - A node's metadata is versioned, and the newest version wins. Only the node itself, or a voter, spreads it.
// - Each change gets a local sequence number, so a peer is sent only the changes that it has not acknowledged.
// - An ended member keeps no addresses or metadata, because every newcomer receives all these records.
import { compareIds, nameOf, type NodeId } from './membership-view.ts'

export type RecordedState = 'joining' | 'up' | 'leaving' | 'down' | 'left'

/** The record of one member that nodes exchange. Its field names are fixed by the wire. */
export interface MemberRecordWire {
  readonly id: NodeId
  readonly state: RecordedState
  /** A human-readable reason for the state. */
  readonly why: string
  readonly addresses: readonly string[]
  /** The metadata that the node publishes about itself. Membership only carries it. */
  readonly about: Uint8Array
  readonly version: number
}

const RANK: Record<RecordedState, number> = { joining: 0, up: 1, leaving: 2, down: 3, left: 4 }
/**
 * The minimum number of ended members that are remembered. It grows to the peak cluster size, since all members may end
 * before a view removes them. A forgotten member that returns is recognized by its outdated view.
 */
export const MIN_REMEMBERED_MEMBERS = 256
/**
 * The budget for member records in one heartbeat. Only heartbeats of up to 64 KiB overtake other traffic, and views and
 * votes need room too. Any single record fits.
 */
const MAX_RECORDS_BYTES = 40_000
const RECORD_OVERHEAD_BYTES = 70

export const hasEnded = (state: RecordedState | 'suspect'): boolean => state === 'down' || state === 'left'

/** An upper bound on a record's encoded size. A character takes up to three bytes. */
function bytesOf({ id, why, addresses, about }: MemberRecordWire): number {
  return RECORD_OVERHEAD_BYTES + id.length + about.length + 3 * (why.length + addresses.join('').length)
}
/** Strips the addresses and metadata from the record of a member that has ended. */
function compact(record: MemberRecordWire): MemberRecordWire {
  return hasEnded(record.state) ? { ...record, addresses: [], about: NOTHING } : record
}
const NOTHING = new Uint8Array()

interface Entry {
  record: MemberRecordWire
  /** The member table's sequence numbers at this member's last change, and at its addition. */
  changed: number
  readonly added: number
}

export interface MemberChange {
  readonly record: MemberRecordWire
  readonly from: RecordedState | undefined
}

export class Members {
  readonly #entries = new Map<NodeId, Entry>()
  readonly #byName = new Map<string, Set<NodeId>>()
  /** The members whose end this node has observed itself. */
  readonly #witnessed = new Set<NodeId>()
  /** The members that have ended, in the order of their last change. */
  readonly #ended = new Set<NodeId>()
  /** The silent joiners that this node has given up, the latest last. */
  readonly #givenUp = new Set<NodeId>()
  /** The changes in order, so that `since` need not scan the table. Some are superseded by later ones. */
  #log: { readonly entry: Entry; readonly changed: number }[] = []
  #remembered = MIN_REMEMBERED_MEMBERS
  /**
   * The members whose state must be rechecked in the next protocol step: changed, dropped, or added here by the caller.
   */
  readonly touched = new Set<NodeId>()
  /** The sequence number of the latest change. */
  changes = 0

  /** The number of members that have not ended. */
  get living(): number {
    return this.#entries.size - this.#ended.size
  }
  get(id: NodeId): MemberRecordWire | undefined {
    return this.#entries.get(id)?.record
  }
  all(): MemberRecordWire[] {
    return [...this.#entries.values()].map(({ record }) => record)
  }
  ended(id: NodeId): boolean {
    return this.#ended.has(id)
  }
  /** Returns the living member with that name; the older one if two are trying to join. */
  named(name: string): MemberRecordWire | undefined {
    let first: MemberRecordWire | undefined
    for (const id of this.#byName.get(name) ?? []) {
      const record = this.get(id)!
      if (hasEnded(record.state)) continue
      if (first === undefined || (RANK[first.state] - RANK[record.state] || compareIds(id, first.id)) < 0)
        first = record
    }
    return first
  }
  /**
   * Returns as many changes after sequence number `seen` as fit into a message, and the number up to which they are
   * complete.
   */
  since(seen: number): { facts: MemberRecordWire[]; version: number } {
    const records: MemberRecordWire[] = []
    let room = MAX_RECORDS_BYTES
    const first = this.#log.findLastIndex(({ changed }) => changed <= seen) + 1
    for (const { entry, changed } of this.#log.slice(first)) {
      if (entry.changed !== changed) continue
      if ((room -= bytesOf(entry.record)) < 0) return { facts: records, version: changed - 1 }
      records.push(entry.record)
    }
    return { facts: records, version: this.changes }
  }
  /** Returns the members whose state must be rechecked, in the order in which they were added, and clears that set. */
  takeTouched(): NodeId[] {
    const positionOf = (id: NodeId): number => this.#entries.get(id)?.added ?? 0
    const ids = [...this.touched].toSorted((a, b) => positionOf(a) - positionOf(b))
    if (ids.length > 0) this.touched.clear()
    return ids
  }

  /**
   * Returns the member records to gossip first-hand, if changed after sequence number `seen`: this node's own and, if
   * `isAll`, those of members whose end it has observed. With `isAll`, the returned version marks the peer as fully up
   * to date.
   */
  firstHandSince(self: NodeId, seen: number, isAll: boolean): { facts: MemberRecordWire[]; version: number } {
    const version = isAll ? this.changes : seen
    if (seen === this.changes) return { facts: [], version }
    const entries = [self, ...(isAll ? this.#witnessed : [])].map(id => this.#entries.get(id)!)
    return { facts: entries.filter(({ changed }) => changed > seen).map(({ record }) => record), version }
  }
  /** Marks every record as changed, so that all peers receive the whole table again. */
  renew(): void {
    for (const entry of this.#entries.values()) this.#logChange(entry)
  }

  /**
   * Merges a member record into the table, and returns the state change, if any. If `isFirstHand`, a change of metadata
   * alone is not gossiped on.
   */
  merge(incoming: MemberRecordWire, isFirstHand: boolean): MemberChange | undefined {
    const entry = this.#entries.get(incoming.id)
    if (entry === undefined) {
      this.#add(compact(incoming))
      return { record: incoming, from: undefined }
    }
    const ours = entry.record
    const rises = RANK[incoming.state] > RANK[ours.state]
    const newer = incoming.version > ours.version ? incoming : ours
    if (!rises && newer === ours) return undefined
    const { state, why } = rises ? incoming : ours
    const { addresses, about, version } = newer
    entry.record = compact({ id: ours.id, state, why, addresses, about, version })
    if (rises || !isFirstHand) this.#logChange(entry)
    return rises ? { record: entry.record, from: ours.state } : undefined
  }
  /**
   * Advances a member's state, never backwards. `isWitnessed`: this node observed the change itself, and so must spread
   * it.
   */
  raise(id: NodeId, state: RecordedState, why: string, isWitnessed = false): MemberChange | undefined {
    if (isWitnessed) this.#witnessed.add(id)
    const known = this.get(id)
    if (known !== undefined && RANK[known.state] >= RANK[state]) return undefined
    const { addresses = [], about = NOTHING, version = 0 } = known ?? {}
    return this.merge({ id, state, why, addresses, about, version }, false)
  }
  /** Publishes a new version of this node's metadata. */
  publish(id: NodeId, about: Uint8Array): void {
    const entry = this.#entries.get(id)!
    entry.record = { ...entry.record, about, version: entry.record.version + 1 }
    this.#logChange(entry)
  }

  /**
   * Marks a silent joiner as given up. Nodes forget it at different times, and would otherwise teach each other its
   * record again and again, which keeps its name taken.
   */
  giveUp(id: NodeId): void {
    this.#givenUp.add(id)
    if (this.#givenUp.size > MIN_REMEMBERED_MEMBERS) this.#givenUp.delete(this.#givenUp.values().next().value!)
  }
  /** True if the record only says of a joiner that was given up that it is joining. */
  isOutdated({ id, state }: MemberRecordWire): boolean {
    return state === 'joining' && this.#givenUp.has(id) && !this.#entries.has(id)
  }
  /** Forgets a member without declaring it ended, such as a joiner that has gone silent. */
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
  #add(record: MemberRecordWire): void {
    const { id } = record
    const entry = { record, changed: 0, added: this.changes + 1 }
    this.#entries.set(id, entry)
    const same = this.#byName.get(nameOf(id)) ?? new Set()
    this.#byName.set(nameOf(id), same.add(id))
    this.#logChange(entry)
    this.#remembered = Math.max(this.#remembered, this.living)
  }
  /** Logs a change of an entry, and forgets the oldest ended member if there are too many. */
  #logChange(entry: Entry): void {
    const { id, state } = entry.record
    entry.changed = ++this.changes
    this.touched.add(id)
    this.#log.push({ entry, changed: entry.changed })
    if (this.#log.length > 2 * this.#entries.size)
      this.#log = this.#log.filter(change => change.changed === change.entry.changed)
    if (!hasEnded(state)) return
    this.#ended.delete(id)
    this.#ended.add(id)
    if (this.#ended.size > this.#remembered) this.drop(this.#ended.values().next().value!)
  }
}
