// Writes batches behind each other, and lets the catalog know what they say.
//
//   append ─▶ batch, synced ─▶ note, not synced ─▶ the next batch takes the place of the note
//
// Small batches go into room that was written with zeros before. A sync of a file that has not grown is faster, as the
// file system has nothing else to store.
//
// Invariants: nothing is written before what was written last has called back. A note says that the batch in front of
// it was synced, so that it is not taken for torn if it is damaged. What a new file follows upon is on disk, note and
// all, and has no room behind it: there, zeros are damage.
import { crc32 } from 'node:zlib'
import { frame, mended, packStored, type Record, type RecordKind } from './batch.ts'
import type { Catalog, Segment } from './catalog.ts'
import type { Segments } from './segments.ts'
import type { LogEffect } from './stored-log.ts'

/** A record that is to be written; what is left out stays as it was. */
export interface Item {
  readonly replica: string
  readonly kind: RecordKind
  readonly promised?: unknown
  readonly decided?: number
  /** Of votes. */
  readonly from?: number
  readonly count?: number
  readonly skip?: number
  /** Of a snapshot: the first vote that is kept, and the last slot that it covers. */
  readonly first?: number
  readonly slot?: number
  readonly value?: Uint8Array
  readonly crc?: number
}
type Done = (error?: Error) => void

/**
 * Bytes of a batch that is worth room. A larger one would cost the disk more in zeros than it saves: where a file grows,
 * the file system stores some 12 KiB with each sync.
 */
const SMALL = 1 << 14
/** How many times room is made for one file. */
const ROOMS = 16

export class Journal {
  readonly #segments: Segments
  readonly #limit: number
  /** There is a note behind the last batch. */
  isNoted = false
  #noteEnd = 0

  /** `limit`: bytes after which a file is full. */
  constructor(segments: Segments, limit: number) {
    this.#segments = segments
    this.#limit = limit
  }

  /** Once a store has been opened, or cut: what can be read may be in memory only. */
  begin(done: Done): void {
    this.#segments.introduce(error => (error === undefined ? this.#resume(done) : done(error)))
  }
  #resume(done: Done): void {
    const { last, unsure } = this.#segments
    this.isNoted = false
    if (last === undefined || last.size === 0) {
      if (last !== undefined && last.file.size > 0) last.file.truncate(0)
      return this.append([], done)
    }
    const again: Done = error => {
      if (error !== undefined || !this.#segments.isClosed) return done(error)
      this.append([], done)
    }
    if (unsure !== undefined) {
      // there is nothing but room behind it
      if (last.file.size > last.size) last.file.truncate(last.size)
      last.file.write([mended(last.file.read(unsure, last.size - unsure), this.#segments.mark)], unsure, true, again)
      return
    }
    // what is torn goes only once there is a note in front of it: until then it says that all before it was synced
    this.note(error => {
      if (error === undefined && last.file.size > this.#noteEnd) last.file.truncate(this.#noteEnd)
      again(error)
    }, true)
  }
  append(items: readonly Item[], done: Done): void {
    const { last, catalog, mark, isClosed } = this.#segments
    const isFull = last === undefined || last.size >= this.#limit || (last.size > 0 && isClosed)
    const segment = isFull ? this.#segments.begin() : last
    const isNew = segment.size === 0
    if (isNew) {
      catalog.isIncomplete = false
      // nothing is left of what it had
      this.#segments.isClosed = false
    }
    const records = items.map(item => recordOf(item, catalog))
    // who is not among them is restated, so that older files can go
    const rest = isNew ? catalog.replicas.map(replica => recordOf({ replica, kind: 'state' }, catalog)) : []
    const { front, back } = frame(mark, [...records, ...rest], isNew)
    const values = items.flatMap(({ value }) => (value === undefined ? [] : [value]))
    const chunks = [front, ...values, back]
    // it is made of words each time, which is for new files alone
    const header = isNew ? this.#segments.header : undefined
    const at = header?.length ?? segment.size
    catalog.place(records, segment, at + front.length)
    segment.size = chunks.reduce((sum, { length }) => sum + length, at)
    this.isNoted = false
    this.#segments.writing = { at: at + front.length, values }
    const written: Done = error => {
      if (error === undefined) this.#segments.writing = undefined // else the catalog has them until it is made anew
      done(error)
    }
    if (header !== undefined) this.#write(segment, [header, ...chunks], 0, written)
    else this.#write(segment, chunks, at, written)
  }
  /** Writes what the segment ends with now. */
  #write({ file, size: end }: Segment, chunks: readonly Uint8Array[], at: number, done: Done): void {
    const write = (): void => file.write(chunks, at, true, done)
    const isSmall = end - at <= SMALL
    if (end <= file.size || end >= this.#limit || !isSmall) return write()
    const room = Math.min(end + Math.ceil(this.#limit / ROOMS), this.#limit) - file.size
    // if the disk has no place for all of it, there may still be enough for the batch
    file.write([new Uint8Array(room)], file.size, false, write)
  }
  /** There is nothing more to write for now. */
  note(done: Done, isSynced = false): void {
    const last = this.#segments.last!
    const { front, back } = frame(this.#segments.mark, [], false)
    this.isNoted = true
    this.#noteEnd = last.size + front.length + back.length
    last.file.write([front, back], last.size, isSynced || last.size >= this.#limit, done)
  }
}

function recordOf(item: Item, catalog: Catalog): Record {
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

export function itemOf(replica: string, effect: LogEffect): Item {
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
