// The file format of batches. A batch is the unit that one sync makes durable. Its directory lists the records and
// their replicas, and is stored twice, so that the affected replicas are still known if one copy is damaged.
//
// Layout: header, directory, values, directory, header. The 16-byte header has the store's mark, the length of the
// directory, the length of the values, and a CRC-32 of those three fields and the directory.
//
// Invariants:
// - A batch is written only after the previous one is synced, so only the last batch of a file can be torn.
// - The mark is a random number that is private to the store, so users' bytes are never mistaken for a batch.
import { crc32 } from 'node:zlib'
import { Packr } from 'msgpackr/pack'
import type { DiskFile } from './disk.ts'

const HEADER_BYTES = 16
/** The msgpack codec of stored values. It copies decoded byte arrays, as a view would retain the whole read buffer. */
const packr = new Packr({ useRecords: false, copyBuffers: true })
export const packStored = (value: unknown): Uint8Array => packr.pack(value)
export const unpack = (bytes: Uint8Array): unknown => packr.unpack(bytes)

/** The metadata of a replica's log after a record has been applied. */
export interface LogMetadata {
  promised: unknown
  decided: number
  /** The first slot for which the log holds a vote (an accepted Paxos entry). `end` is the last one. */
  first: number
  end: number
  /** The last slot that the snapshot covers, or 0 if there is no snapshot. */
  snapshot: number
  /** True if a record of this log may be lost, so the replica may have made a Paxos promise that is no longer known. */
  isLost: boolean
}
export type RecordKind = 'state' | 'votes' | 'snapshot' | 'forget'
export interface Record extends Readonly<LogMetadata> {
  readonly replica: string
  /** The sequence number among this replica's records. A gap reveals a lost record. */
  readonly number: number
  readonly kind: RecordKind
  /**
   * For a record of Paxos log entries (`votes`): it covers the `count` slots from `from` on, and the first `skip`
   * entries of its value are ignored.
   */
  readonly from: number
  readonly count: number
  readonly skip: number
  /** The length of the value in bytes, or 0 if the record has none. */
  readonly length: number
  readonly crc: number
}
export interface Batch {
  readonly at: number
  /** True if the batch has a record for every replica of the store. */
  readonly isComplete: boolean
  readonly end: number
  readonly records: readonly Record[]
  /** The file offset of the first value. */
  readonly values: number
  /**
   * True if only the trailer, the second copy of the batch's header and directory, was readable. The trailer is found
   * from the next batch, so if that one is torn, this batch is lost.
   */
  readonly isDamaged: boolean
}

const KINDS: readonly RecordKind[] = ['state', 'votes', 'snapshot', 'forget']
// prettier-ignore
type Row = [
  replica: string, number: number, kind: number, promised: unknown, decided: number, first: number, end: number, snapshot: number,
  isLost: boolean, from: number, count: number, skip: number, length: number, crc: number,
]
// prettier-ignore
const rowOf = (r: Record): Row => [
  r.replica, r.number, KINDS.indexOf(r.kind), r.promised ?? null, r.decided, r.first, r.end, r.snapshot,
  r.isLost, r.from, r.count, r.skip, r.length, r.crc,
]
const recordOf = (row: Row): Record => ({
  replica: row[0],
  number: row[1],
  kind: KINDS[row[2]]!,
  promised: row[3] ?? undefined,
  decided: row[4],
  first: row[5],
  end: row[6],
  snapshot: row[7],
  isLost: row[8],
  from: row[9],
  count: row[10],
  skip: row[11],
  length: row[12],
  crc: row[13],
})

/** Encodes the bytes that precede and follow the values of a batch. */
export function frame(
  mark: number,
  records: readonly Record[],
  isComplete: boolean,
): { readonly front: Uint8Array; readonly back: Uint8Array } {
  const directory = packStored([isComplete, records.map(rowOf)])
  const front = Buffer.allocUnsafe(HEADER_BYTES + directory.length)
  front.writeUInt32LE(mark, 0)
  front.writeUInt32LE(directory.length, 4)
  front.writeUInt32LE(
    records.reduce((sum, { length }) => sum + length, 0),
    8,
  )
  front.set(directory, HEADER_BYTES)
  front.writeUInt32LE(checksum(front, directory), 12)
  return { front, back: Buffer.concat([directory, front.subarray(0, HEADER_BYTES)]) }
}
const checksum = (head: Uint8Array, directory: Uint8Array): number => crc32(directory, crc32(head.subarray(0, 12)))

/** Reads a file through a read-ahead buffer, because consecutive reads are usually close together. */
export class Reader {
  readonly #file: DiskFile
  readonly #readAheadBytes: number
  #from = 0
  #bytes: Uint8Array = new Uint8Array()
  constructor(file: DiskFile, piece = READ_AHEAD_BYTES) {
    this.#file = file
    this.#readAheadBytes = piece
  }
  get size(): number {
    return this.#file.size
  }
  /** Returns the bytes, or undefined if the file ends earlier or the disk cannot read them. */
  read(at: number, length: number): Buffer | undefined {
    if (at < 0 || at + length > this.size) return undefined
    if (at < this.#from || at + length > this.#from + this.#bytes.length) {
      this.#bytes =
        tryRead(this.#file, at, Math.max(length, this.#readAheadBytes)) ??
        tryRead(this.#file, at, length) ??
        new Uint8Array()
      this.#from = at
      if (this.#bytes.length < length) return undefined
    }
    const { buffer, byteOffset } = this.#bytes
    return Buffer.from(buffer, byteOffset + at - this.#from, length)
  }
}
/** The default size of the read-ahead buffer. After a read error, a scan advances by one sector. */
const READ_AHEAD_BYTES = 1 << 20
const SECTOR_BYTES = 4_096
function tryRead(file: DiskFile, at: number, length: number): Uint8Array | undefined {
  try {
    return file.read(at, length)
  } catch {
    return undefined
  }
}

function batchAt(reader: Reader, mark: number, at: number): Batch | undefined {
  const head = reader.read(at, HEADER_BYTES)
  return head === undefined ? undefined : batchOf(reader, mark, head, at, at + HEADER_BYTES)
}
/** Parses the batch that ends at the offset `end` from its trailer, which repeats the header and the directory. */
function batchBefore(reader: Reader, mark: number, end: number): Batch | undefined {
  const head = reader.read(end - HEADER_BYTES, HEADER_BYTES)
  if (head === undefined || head.readUInt32LE(0) !== mark) return undefined
  const [directory, values] = [head.readUInt32LE(4), head.readUInt32LE(8)]
  return batchOf(reader, mark, head, end - 2 * (HEADER_BYTES + directory) - values, end - HEADER_BYTES - directory)
}
function batchOf(reader: Reader, mark: number, head: Buffer, at: number, from: number): Batch | undefined {
  if (head.readUInt32LE(0) !== mark) return undefined
  const [length, values, crc] = [head.readUInt32LE(4), head.readUInt32LE(8), head.readUInt32LE(12)]
  const end = at + 2 * (HEADER_BYTES + length) + values
  // Copy the header, because the next read may replace the buffer that it points into.
  const lengths = Buffer.from(head)
  const directory = at < 0 || end > reader.size ? undefined : reader.read(from, length)
  if (directory === undefined || checksum(lengths, directory) !== crc) return undefined
  const [isComplete, rows] = unpack(directory) as [boolean, Row[]]
  return {
    at,
    end,
    values: at + HEADER_BYTES + length,
    records: rows.map(recordOf),
    isComplete,
    isDamaged: from > at + HEADER_BYTES,
  }
}

/** Returns a copy of a batch in which the intact header and directory overwrite the damaged ones at its other end. */
export function repairBatch(batch: Uint8Array, mark: number): Uint8Array {
  const bytes = Buffer.from(batch)
  const isWhole = (head: Buffer, directory: Buffer): boolean =>
    head.readUInt32LE(0) === mark && head.readUInt32LE(12) === checksum(head, directory)
  const length = bytes.readUInt32LE(4)
  const [head, directory] = [bytes.subarray(0, HEADER_BYTES), bytes.subarray(HEADER_BYTES, HEADER_BYTES + length)]
  if (isWhole(head, directory)) {
    bytes.set(directory, bytes.length - HEADER_BYTES - length)
    bytes.set(head, bytes.length - HEADER_BYTES)
  } else {
    const last = bytes.subarray(-HEADER_BYTES)
    const size = last.readUInt32LE(4)
    bytes.copy(bytes, HEADER_BYTES, bytes.length - HEADER_BYTES - size, bytes.length - HEADER_BYTES)
    bytes.set(last, 0)
  }
  return bytes
}

/**
 * Returns the offset at which a file's data ends, before its preallocated zeros. A batch's own trailing zeros count as
 * data.
 */
export function endOf(file: DiskFile, mark: number, from: number): number {
  let end = file.size
  for (;;) {
    const at = Math.max(from, end - READ_AHEAD_BYTES)
    const piece = end > at ? tryRead(file, at, end - at) : undefined
    if (piece === undefined) break
    let length = piece.length
    while (length > 0 && piece[length - 1] === 0) length--
    end = at + length
    if (length > 0) break
  }
  const reader = new Reader(file, SECTOR_BYTES)
  for (let zeros = 0; zeros < 4; zeros++) if (batchBefore(reader, mark, end + zeros) !== undefined) return end + zeros
  return end
}

/** Yields the batches between the offsets `from` and `last`, in order, and undefined for each unreadable stretch. */
export function* batches(file: DiskFile, mark: number, from: number, last: number): Generator<Batch | undefined, void> {
  const reader = new Reader(file)
  for (let at = from; at < last;) {
    const batch = batchAt(reader, mark, at)
    if (batch !== undefined) {
      yield batch
      at = batch.end
      continue
    }
    const next = nextBatch(reader, mark, at + 1) ?? last
    const found: Batch[] = []
    let end = next
    for (;;) {
      const before = batchBefore(reader, mark, end)
      if (before === undefined || before.at < at) break
      found.push(before)
      end = before.at
    }
    if (end > at) yield undefined
    yield* found.reverse()
    at = next
  }
}
/** Returns the offset of the next readable batch at or after `from`. */
function nextBatch(reader: Reader, mark: number, from: number): number | undefined {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32LE(mark)
  for (let at = from; at + HEADER_BYTES < reader.size;) {
    const length = Math.min(READ_AHEAD_BYTES, reader.size - at)
    const piece = reader.read(at, length) ?? reader.read(at, Math.min(SECTOR_BYTES, length))
    const found = piece?.indexOf(bytes) ?? -1
    if (found !== -1 && batchAt(reader, mark, at + found) !== undefined) return at + found
    at += found !== -1 ? found + 1 : Math.max(1, (piece?.length ?? SECTOR_BYTES) - 3)
  }
  return undefined
}
