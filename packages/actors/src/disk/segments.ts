// The segment files of a store, of which only the last one grows. Opening them reads the directory of every batch,
// discards a torn tail, and detects damage.
//
// Invariants:
// - A segment is started only when all earlier data is on disk, and begins with a record of every replica.
// - So unreadable data at the end of the last segment was never synced, and any other unreadable data is damage.
// - Every segment starts with two copies of a header that identifies the store.
import { randomBytes } from 'node:crypto'
import { crc32 } from 'node:zlib'
import { type Batch, batches, endOf, Reader } from './batch.ts'
import { Catalog, type ValueLocation, type Segment } from './catalog.ts'
import type { Disk, DiskFile } from './disk.ts'
import { StoreError } from './store-error.ts'

const MAGIC = 'troupe01'
const HEADER_BYTES = 24
/** The read-ahead for values. It is small because the values of different replicas are interleaved. */
const VALUE_READ_AHEAD_BYTES = 1 << 12
/** The name of the file that contains only the store's header. */
const IDENTITY_FILE = 'identity'
const SEGMENT_NAME = /^(\d{10})\.log$/

/** The id of a store, and the random magic number that starts each batch in its files. */
interface Identity {
  readonly id: string
  readonly mark: number
}

export class Segments {
  readonly #disk: Disk
  readonly #all: Segment[] = []
  #identity: Identity
  /** True if the identity file is up to date on disk. */
  #isIdentityStored: boolean
  readonly #readers = new Map<Segment, Reader>()
  catalog = new Catalog()
  /** The offset of the last batch, if it is readable but may not have been synced. */
  unsyncedAt: number | undefined = undefined
  /**
   * The values of the batch that is being written, and the offset of the first one. The catalog already points to their
   * new locations, so reads are served from here. That includes values that the cleaner rewrites, which may be read at
   * any time.
   */
  writing: { readonly at: number; readonly values: readonly Uint8Array[] } | undefined = undefined
  /** True if the last segment takes no more writes, so the next batch starts a new one. */
  isClosed = false
  /** The locations of damaged data, such as `0000000001.log, byte 60`. An intact second copy may exist. */
  readonly damage = new Set<string>()

  constructor(disk: Disk) {
    this.#disk = disk
    const numbers = disk.list().flatMap(name => (SEGMENT_NAME.test(name) ? [Number.parseInt(name, 10)] : []))
    for (const number of numbers.sort((a, b) => a - b)) this.#all.push(segment(number, disk.open(nameOf(number))))
    const stored = disk.list().includes(IDENTITY_FILE) ? identityOf(disk.open(IDENTITY_FILE)) : undefined
    const known = stored ?? this.#all.map(({ file }) => identityOf(file)).findLast(identity => identity !== undefined)
    this.#isIdentityStored = stored !== undefined
    if (known === undefined && this.#all.some(({ size }) => size > 2 * HEADER_BYTES))
      throw new StoreError(
        'failed',
        'none of its files begins as one of a store: this is another directory, or all is damaged',
      )
    this.#identity = known ?? { id: newStoreId(disk), mark: (disk.randomBytes ?? randomBytes)(4).readUInt32LE() }
    this.replay()
  }
  get id(): string {
    return this.#identity.id
  }
  get mark(): number {
    return this.#identity.mark
  }
  get last(): Segment | undefined {
    return this.#all.at(-1)
  }
  get oldest(): Segment | undefined {
    return this.#all[0]
  }
  get size(): number {
    return this.#all.reduce((sum, { size }) => sum + size, 0)
  }

  /** Writes and syncs the identity file if needed. This must precede all other writes. */
  storeIdentity(done: (error?: Error) => void): void {
    if (this.#isIdentityStored) return done()
    this.#isIdentityStored = true
    this.#disk.open(IDENTITY_FILE).write([this.header], 0, true, done)
  }
  /** The header that precedes the first batch of each segment. */
  get header(): Uint8Array {
    return headerOf(this.#identity)
  }
  begin(): Segment {
    const number = (this.last?.number ?? 0) + 1
    const created = { number, file: this.#disk.open(nameOf(number)), size: 0 }
    this.#all.push(created)
    this.isClosed = false
    return created
  }
  /** Deletes a segment that holds no live data. */
  remove(obsolete: Segment): void {
    obsolete.file.close()
    this.#disk.remove(nameOf(obsolete.number))
    this.#all.splice(this.#all.indexOf(obsolete), 1)
    this.#readers.delete(obsolete)
  }
  close(): void {
    for (const { file } of this.#all) file.close()
  }

  /** Reads a value, and returns undefined if it is damaged. */
  read({ segment: from, at, length, crc }: ValueLocation): Uint8Array | undefined {
    if (from === this.last && this.writing !== undefined && at >= this.writing.at) return this.#unwritten(at)
    const reader = this.#readers.get(from) ?? new Reader(from.file, VALUE_READ_AHEAD_BYTES)
    this.#readers.set(from, reader)
    const value = reader.read(at, length)
    return value !== undefined && crc32(value) === crc ? value : undefined
  }
  #unwritten(at: number): Uint8Array | undefined {
    let next = this.writing!.at
    return this.writing!.values.find(({ length }) => (next += length) > at)
  }
  noteDamage({ segment: { number }, at }: Pick<ValueLocation, 'segment' | 'at'>): void {
    this.damage.add(`${nameOf(number)}, byte ${at}`)
  }
  /** Drops the read-ahead buffers. */
  forgetReads(): void {
    this.#readers.clear()
  }

  /** Rebuilds the catalog from the files on disk. */
  replay(): void {
    this.catalog = new Catalog()
    this.writing = this.unsyncedAt = undefined
    this.isClosed = false
    for (const current of this.#all) {
      let held: Batch | undefined
      let isTorn = false
      current.size = 0
      const end = current === this.last ? endOf(current.file, this.mark, 2 * HEADER_BYTES) : current.file.size
      for (const batch of batches(current.file, this.mark, 2 * HEADER_BYTES, end)) {
        if (held !== undefined) this.catalog.replay(held, current)
        // A batch counts as damaged only if something follows it: a crash may have torn the last one.
        if (held?.isDamaged === true) this.noteDamage({ segment: current, at: held.at })
        held = batch
        if (isTorn && batch !== undefined) this.#lose(current)
        isTorn = batch === undefined
        // A commit marker (an empty batch that proves the previous one was synced) may not be durable itself, so the
        // next batch overwrites it.
        if (batch !== undefined) current.size = isCommitMarker(batch) ? batch.at : batch.end
        if (current === this.last && batch?.isDamaged === true) this.isClosed = true
      }
      if (current === this.last) this.#replayLastBatch(current, held)
      else if (held !== undefined) this.catalog.replay(held, current)
      else if (isTorn) this.#lose(current)
    }
    // The end of the last file will be overwritten, so buffered reads would become stale.
    this.forgetReads()
    if (!this.catalog.isIncomplete) return
    this.isClosed = true
    // A replica whose records are all lost must not rejoin as if it had never voted. Member names contain the store's
    // id, so a new id makes it a new member.
    this.#identity = { ...this.#identity, id: newStoreId(this.#disk) }
    this.#isIdentityStored = false
  }
  /** Records an unreadable stretch after the segment's last readable batch. */
  #lose(segment: Segment): void {
    this.noteDamage({ segment, at: segment.size })
    this.catalog.markAllLost()
  }
  /**
   * Applies the last batch if all its values are intact. Otherwise the batch is discarded, as it was never
   * acknowledged.
   */
  #replayLastBatch(last: Segment, batch: Batch | undefined): void {
    const isIntact = batch !== undefined && this.#isIntact(batch, last)
    if (isIntact && !isCommitMarker(batch)) this.unsyncedAt = batch.at
    if (isIntact) this.catalog.replay(batch, last)
    else last.size = batch?.at ?? last.size
    if (last.size <= 2 * HEADER_BYTES) last.size = 0
  }
  #isIntact({ records, values }: Batch, from: Segment): boolean {
    let at = values
    return records.every(({ length, crc }) => {
      at += length
      return length === 0 || this.read({ segment: from, at: at - length, length, crc }) !== undefined
    })
  }
}

const isCommitMarker = ({ isComplete, records }: Batch): boolean => !isComplete && records.length === 0
const newStoreId = (disk: Disk): string => (disk.randomBytes ?? randomBytes)(8).toString('hex')
const nameOf = (number: number): string => `${String(number).padStart(10, '0')}.log`
const segment = (number: number, file: DiskFile): Segment => ({ number, file, size: file.size })

function headerOf({ id, mark }: Identity): Uint8Array {
  const header = Buffer.alloc(HEADER_BYTES)
  header.write(MAGIC, 0, 'latin1')
  header.write(id, 8, 'hex')
  header.writeUInt32LE(mark, 16)
  header.writeUInt32LE(crc32(header.subarray(0, 20)), 20)
  return Buffer.concat([header, header])
}
function identityOf(file: DiskFile): Identity | undefined {
  const reader = new Reader(file)
  for (const at of [0, HEADER_BYTES]) {
    const header = reader.read(at, HEADER_BYTES)
    if (header?.toString('latin1', 0, 8) !== MAGIC || header.readUInt32LE(20) !== crc32(header.subarray(0, 20)))
      continue
    return { id: header.toString('hex', 8, 16), mark: header.readUInt32LE(16) }
  }
  return undefined
}
