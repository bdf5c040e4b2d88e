// The in-memory index of a store. For each replica it has the promise, the range of the log, and the file locations of
// the votes and the snapshot. It is built by applying records in order, both on writing and when a store opens.
//
// Invariants:
// - A replica's extents are sorted by slot, and do not overlap.
// - A slot between `first` and `end` that is in no extent had a vote that is lost.
// - A missing record may have overwritten any slot that was undecided before it, so those votes are discarded.
import type { Batch, Record, LogMetadata } from './batch.ts'
import type { DiskFile } from './disk.ts'

export interface Segment {
  readonly number: number
  readonly file: DiskFile
  size: number
}
/** The location and checksum of a value in a segment file. */
export interface ValueLocation {
  readonly segment: Segment
  readonly at: number
  readonly length: number
  readonly crc: number
}
/**
 * The disk location of `count` consecutive Paxos log entries, from slot `from` on. They are stored in one value, after
 * `skip` other entries.
 */
export interface Extent extends ValueLocation {
  readonly from: number
  readonly count: number
  readonly skip: number
}
/** The index entry of one replica. */
export interface ReplicaEntry extends LogMetadata {
  readonly replica: string
  /** The sequence number of the replica's last record, or 0 before the first one. */
  number: number
  snapshotAt: ValueLocation | undefined
  extents: Extent[]
}

export class Catalog {
  readonly #entries = new Map<string, ReplicaEntry>()
  /** True if the store may have had replicas whose records are all lost. */
  isIncomplete = true
  get replicas(): string[] {
    return [...this.#entries.keys()]
  }
  get entries(): Iterable<ReplicaEntry> {
    return this.#entries.values()
  }
  find(replica: string): ReplicaEntry | undefined {
    return this.#entries.get(replica)
  }
  /** Returns a replica's entry, and creates it if needed. A new entry becomes durable with its first record. */
  entry(replica: string): ReplicaEntry {
    const known = this.#entries.get(replica)
    if (known !== undefined) return known
    const state = { promised: undefined, decided: 0, first: 1, end: 0, snapshot: 0, isLost: false }
    const entry = { replica, number: 0, ...state, snapshotAt: undefined, extents: [] }
    this.#entries.set(replica, entry)
    return entry
  }

  /** Applies a batch that was read from disk. */
  replay({ records, isComplete, values }: Batch, segment: Segment): void {
    for (const record of records) this.advance(record)
    this.indexValues(records, segment, values)
    if (!isComplete) return
    const listed = new Set(records.map(({ replica }) => replica))
    for (const replica of this.#entries.keys()) if (!listed.has(replica)) this.#entries.delete(replica)
    this.isIncomplete = false
  }
  /**
   * Handles an unreadable stretch whose replicas are unknown. Marks all replicas as lost until a later record restates
   * them.
   */
  markAllLost(): void {
    this.isIncomplete = true
    for (const entry of this.#entries.values()) entry.isLost = true
  }
  /** Applies a record's metadata to the entry of its replica. */
  advance(record: Record): void {
    if (record.kind === 'forget') {
      this.#entries.delete(record.replica)
      return
    }
    const entry = this.entry(record.replica)
    if (entry.number !== 0 && record.number !== entry.number + 1) clear(entry, entry.decided + 1, Infinity)
    if (record.snapshot !== entry.snapshot) entry.snapshotAt = undefined
    entry.number = record.number
    entry.promised = record.promised
    entry.decided = record.decided
    entry.first = record.first
    entry.end = record.end
    entry.snapshot = record.snapshot
    entry.isLost = record.isLost
  }
  /** Indexes the values of these records, which are stored consecutively in `segment` from the offset `at`. */
  indexValues(records: readonly Record[], segment: Segment, at: number): void {
    let next = at
    for (const { replica, kind, from, count, skip, length, crc } of records) {
      const begin = next
      next += length
      const entry = this.#entries.get(replica)
      if (entry === undefined) continue
      if (kind === 'snapshot') entry.snapshotAt = { segment, at: begin, length, crc }
      if (kind === 'votes') put(entry, { from, count, skip, segment, at: begin, length, crc })
      if (entry.extents.length > 0 && entry.extents[0]!.from < entry.first) clear(entry, 0, entry.first - 1)
    }
  }

  /** The total size of all values that are still needed, in bytes. */
  get liveBytes(): number {
    let sum = 0
    for (const { extents, snapshotAt } of this.#entries.values()) {
      sum += snapshotAt?.length ?? 0
      let last = -1
      for (const { at, length } of extents) {
        if (at !== last) sum += length
        last = at
      }
    }
    return sum
  }
}

function put(entry: ReplicaEntry, extent: Extent): void {
  const last = entry.extents.at(-1)
  if (last === undefined || extent.from >= last.from + last.count) {
    entry.extents.push(extent)
    return
  }
  clear(entry, extent.from, extent.from + extent.count - 1)
  const at = entry.extents.findIndex(({ from }) => from > extent.from)
  entry.extents.splice(at === -1 ? entry.extents.length : at, 0, extent)
}
/** Removes the replica's log entries in the slots `from` to `to`, inclusive, from the in-memory index. */
export function clear(entry: ReplicaEntry, from: number, to: number): void {
  entry.extents = entry.extents.flatMap(extent => {
    const end = extent.from + extent.count - 1
    if (end < from || extent.from > to) return [extent]
    const before = extent.from < from ? [{ ...extent, count: from - extent.from }] : []
    const moved = to + 1 - extent.from
    return end > to ? [...before, { ...extent, from: to + 1, count: end - to, skip: extent.skip + moved }] : before
  })
}
