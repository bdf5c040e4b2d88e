// Compacts a store. It rewrites the live values of the oldest segment, a few with each batch, and then deletes that
// file.
//
// Invariants:
// - A file is deleted only when it holds no live value, and the rewritten values are on disk.
// - Every later file begins with a record of each replica, so no metadata of the deleted file is needed.
// - A store takes at most about twice the size of its live values, plus two segments.
import type { ReplicaEntry, Segment } from './catalog.ts'
import { clear } from './catalog.ts'
import type { Segments } from './segments.ts'
import type { Journal, JournalItem } from './journal.ts'

/** A compaction on request is worth its writes if the store is this many times the size of its live values. */
const WASTEFUL_RATIO = 1.25
/** The bytes of live values that compaction rewrites with each batch, so that it delays other writes little. */
const REWRITE_BYTES_PER_BATCH = 1 << 18

export class Cleaner {
  readonly #segments: Segments
  readonly #journal: Journal
  #victim: Segment | undefined = undefined
  /** The number of the newest segment at the last check that found nothing to compact. */
  #lastCheckedSegment = 0
  /** The segments up to this number are compacted, however much of the store is live. */
  #forcedUpTo = 0

  constructor(segments: Segments, journal: Journal) {
    this.#segments = segments
    this.#journal = journal
  }
  /**
   * Returns the next live records that compaction must rewrite, and deletes the oldest segment once it has none. All
   * records that earlier calls returned must be on disk.
   */
  take(): JournalItem[] {
    const victim = (this.#victim ??= this.#choose())
    if (victim === undefined) return []
    const items = this.#nextLiveItems(victim)
    if (items.length > 0) return items
    this.#segments.remove(victim)
    this.#victim = undefined
    return this.take()
  }
  /** Compacts all present segments, from the next batch on, unless that would free little. */
  compactAll(): void {
    const { last, size, catalog } = this.#segments
    if (last === undefined || size < WASTEFUL_RATIO * catalog.liveBytes) return
    this.#forcedUpTo = last.number
    this.#journal.endsSegment = true
  }
  /** Abandons the current compaction, because the disk was full and the last records were not stored. */
  stop(): void {
    this.#victim = undefined
    this.#lastCheckedSegment = this.#forcedUpTo = 0
  }

  #choose(): Segment | undefined {
    const { oldest, last, size, catalog } = this.#segments
    if (oldest === undefined || oldest === last) return undefined
    if (oldest.number <= this.#forcedUpTo) return oldest
    if (last?.number === this.#lastCheckedSegment) return undefined
    if (size > 2 * (catalog.liveBytes + this.#journal.limit)) return oldest
    this.#lastCheckedSegment = last!.number
    return undefined
  }
  #nextLiveItems(victim: Segment): JournalItem[] {
    const items: JournalItem[] = []
    let bytes = 0
    for (const entry of this.#segments.catalog.entries) {
      for (const item of this.#liveItemsOf(entry, victim)) {
        items.push(item)
        bytes += item.value!.length
        if (bytes >= REWRITE_BYTES_PER_BATCH) return items
      }
    }
    return items
  }
  *#liveItemsOf(entry: ReplicaEntry, victim: Segment): Generator<JournalItem, void> {
    const { replica, snapshotAt, first, snapshot } = entry
    if (snapshotAt?.segment === victim) {
      const value = this.#segments.read(snapshotAt)
      if (value === undefined) entry.snapshotAt = undefined
      else yield { replica, kind: 'snapshot', first, slot: snapshot, value, crc: snapshotAt.crc }
    }
    for (const extent of entry.extents) {
      if (extent.segment !== victim) continue
      const { from, count, skip, crc } = extent
      const value = this.#segments.read(extent)
      // The value is damaged, so drop its log entries from the index. A replica that starts here will find them
      // missing.
      if (value === undefined) clear(entry, from, from + count - 1)
      else yield { replica, kind: 'votes', from, count, skip, value, crc }
    }
  }
}
