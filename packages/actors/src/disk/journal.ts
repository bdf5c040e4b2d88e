// Appends batches to the last segment, and applies their records to the catalog. When the store is idle, an empty
// batch, the *commit marker*, follows the last batch. The next batch overwrites it. Small batches go into space that
// was preallocated with zeros, because a sync is faster if the file has not grown.
//
// Invariants:
// - A write starts only after the previous one has called back.
// - A commit marker proves that the batch before it was synced, so damage there is not mistaken for a torn write.
// - A segment is fully on disk before the next one starts, and has no preallocated space left. Zeros in it are damage.
import { crc32 } from 'node:zlib'
import { frame, repairBatch, packStored, type Record, type RecordKind } from './batch.ts'
import type { Catalog, Segment } from './catalog.ts'
import type { Segments } from './segments.ts'
import type { LogEffect } from './stored-log.ts'

/** A record to be written. Omitted fields keep their previous values. */
export interface JournalItem {
  readonly replica: string
  readonly kind: RecordKind
  readonly promised?: unknown
  readonly decided?: number
  /**
   * For a record of Paxos log entries (`votes`): the first slot. `count` entries follow the first `skip` of the value.
   */
  readonly from?: number
  readonly count?: number
  readonly skip?: number
  /** For a snapshot: `first` is the first log entry that is kept, and `slot` the last one that the snapshot covers. */
  readonly first?: number
  readonly slot?: number
  readonly value?: Uint8Array
  readonly crc?: number
}
type Done = (error?: Error) => void

/**
 * The largest batch for which space is preallocated. For a larger one, writing the zeros would cost more than it saves:
 * a sync of a grown file writes about 12 KiB of file system metadata.
 */
const MAX_PREALLOCATED_BATCH_BYTES = 1 << 14
/** The number of steps in which a segment is preallocated. */
const PREALLOCATIONS_PER_SEGMENT = 16
/**
 * The greatest share of a segment that the restated metadata of all logs may take. If it filled a segment, each batch
 * would start another one, and compaction would never end.
 */
const MAX_METADATA_SHARE = 0.25

export class Journal {
  readonly #segments: Segments
  /** The size in bytes at which a segment is full. It grows with the number of logs. */
  limit: number
  /** True if the next batch must begin a new segment, so that the present one can be compacted. */
  endsSegment = false
  /** True if a commit marker, an empty batch that proves the previous one was synced, follows the last batch. */
  hasCommitMarker = false
  #markerEnd = 0

  constructor(segments: Segments, limit: number) {
    this.#segments = segments
    this.limit = limit
  }

  /**
   * Makes the end of the log durable after the store was opened or rolled back, because data that is readable may still
   * be only in the page cache.
   */
  begin(done: Done): void {
    this.#segments.storeIdentity(error => (error === undefined ? this.#resume(done) : done(error)))
  }
  #resume(done: Done): void {
    const { last, unsyncedAt } = this.#segments
    this.hasCommitMarker = false
    if (last === undefined || last.size === 0) {
      if (last !== undefined && last.file.size > 0) last.file.truncate(0)
      return this.append([], done)
    }
    const onSynced: Done = error => {
      if (error !== undefined || !this.#segments.isClosed) return done(error)
      this.append([], done)
    }
    if (unsyncedAt !== undefined) {
      // Only preallocated zeros follow the last batch.
      if (last.file.size > last.size) last.file.truncate(last.size)
      last.file.write(
        [repairBatch(last.file.read(unsyncedAt, last.size - unsyncedAt), this.#segments.mark)],
        unsyncedAt,
        true,
        onSynced,
      )
      return
    }
    // Write the commit marker (proof that the batches before it were synced) before truncating the torn tail, because
    // until then that tail is the proof.
    this.writeCommitMarker(error => {
      if (error === undefined && last.file.size > this.#markerEnd) last.file.truncate(this.#markerEnd)
      onSynced(error)
    }, true)
  }
  append(items: readonly JournalItem[], done: Done): void {
    const { last, catalog, mark, isClosed } = this.#segments
    const isFull = last === undefined || last.size >= this.limit || (last.size > 0 && (isClosed || this.endsSegment))
    this.endsSegment = false
    const segment = isFull ? this.#segments.begin() : last
    const isNew = segment.size === 0
    if (isNew) {
      catalog.isIncomplete = false
      // The segment is empty, so it can be written even if its former content was damaged.
      this.#segments.isClosed = false
    }
    const records = items.map(item => recordOf(item, catalog))
    // A new segment restates the metadata of all replicas, so that older files can be deleted.
    const restated = isNew ? catalog.replicas.map(replica => recordOf({ replica, kind: 'state' }, catalog)) : []
    const { front, back } = frame(mark, [...records, ...restated], isNew)
    if (restated.length > 0) {
      const metadataBytes = ((front.length + back.length) * restated.length) / (records.length + restated.length)
      this.limit = Math.max(this.limit, Math.ceil(metadataBytes / MAX_METADATA_SHARE))
    }
    const values = items.flatMap(({ value }) => (value === undefined ? [] : [value]))
    const chunks = [front, ...values, back]
    // The header is encoded on each access, so read it only for a new file.
    const header = isNew ? this.#segments.header : undefined
    const at = header?.length ?? segment.size
    catalog.indexValues(records, segment, at + front.length)
    segment.size = chunks.reduce((sum, { length }) => sum + length, at)
    this.hasCommitMarker = false
    this.#segments.writing = { at: at + front.length, values }
    const written: Done = error => {
      // After an error, `writing` stays set, because the catalog points to these values until it is rebuilt.
      if (error === undefined) this.#segments.writing = undefined
      done(error)
    }
    if (header !== undefined) this.#write(segment, [header, ...chunks], 0, written)
    else this.#write(segment, chunks, at, written)
  }
  /** Writes and syncs the chunks that now end the segment. For a small batch it first preallocates space if needed. */
  #write({ file, size: end }: Segment, chunks: readonly Uint8Array[], at: number, done: Done): void {
    const write = (): void => file.write(chunks, at, true, done)
    const isSmall = end - at <= MAX_PREALLOCATED_BATCH_BYTES
    if (end <= file.size || end >= this.limit || !isSmall) return write()
    const room = Math.min(end + Math.ceil(this.limit / PREALLOCATIONS_PER_SEGMENT), this.limit) - file.size
    // Ignore an error of the preallocation: the disk may still have room for the batch itself.
    file.write([new Uint8Array(room)], file.size, false, write)
  }
  /**
   * Appends an empty batch which proves that the last batch was synced, so that later damage there is not mistaken for
   * a torn write. The store calls this when it is idle.
   */
  writeCommitMarker(done: Done, isSynced = false): void {
    const last = this.#segments.last!
    const { front, back } = frame(this.#segments.mark, [], false)
    this.hasCommitMarker = true
    this.#markerEnd = last.size + front.length + back.length
    last.file.write([front, back], last.size, isSynced || last.size >= this.limit, done)
  }
}

function recordOf(item: JournalItem, catalog: Catalog): Record {
  const { replica, kind, promised, decided = 0, from = 0, count = 0, skip = 0, slot = 0, value, crc = 0 } = item
  const before = catalog.entry(replica)
  const first = item.first ?? before.first
  const record = {
    replica,
    number: before.number + 1,
    kind,
    promised: promised ?? before.promised,
    decided: Math.max(before.decided, decided, slot),
    first,
    end: Math.max(before.end, from + count - 1, first - 1),
    snapshot: kind === 'snapshot' ? slot : before.snapshot,
    isLost: before.isLost,
    from,
    count,
    skip,
    length: value?.length ?? 0,
    crc,
  }
  catalog.advance(record)
  return record
}

export function itemOf(replica: string, effect: LogEffect): JournalItem {
  if (effect.do === 'snapshot') {
    const { snapshot, first } = effect
    const value = packStored(snapshot)
    return { replica, kind: 'snapshot', first, slot: snapshot.slot, value, crc: crc32(value) }
  }
  const { promised, from, votes = [], packed, decided } = effect.record
  const count = packed?.count ?? votes.length
  if (from === undefined || count === 0) return { replica, kind: 'state', promised, decided }
  const value = packed?.value.bytes ?? packStored(votes)
  return { replica, kind: 'votes', promised, decided, from, count, value, crc: crc32(value) }
}
