// The files of a store, one after the other: only the last one grows. Opening them reads all directories, cuts off what
// a crash has torn, and finds out what is damaged.
//
// Invariants: a file is begun once all in front of it is on disk, with a record of every replica. So what cannot be
// read at the end of the last file was never synced, and whatever else cannot be read is damage. All files have the
// same header, twice, and it says which store they belong to.
import { randomBytes } from 'node:crypto'
import { crc32 } from 'node:zlib'
import { type Batch, batches, endOf, Reader } from './batch.ts'
import { Catalog, type Place, type Segment } from './catalog.ts'
import type { Disk, DiskFile } from './disk.ts'
import { StoreError } from './store-error.ts'

const MAGIC = 'troupe01'
const HEADER = 24
/** Values of one replica lie as close to each other as others let them: how much is read with one of them. */
const NEARBY = 1 << 12
/** Has nothing but the header. */
const IDENTITY = 'identity'
const NAME = /^(\d{10})\.log$/

/** Says whose files these are. */
interface Identity {
  readonly id: string
  readonly mark: number
}

export class Segments {
  readonly #disk: Disk
  readonly #all: Segment[] = []
  #identity: Identity
  /** That is on disk. */
  #isKnown: boolean
  readonly #readers = new Map<Segment, Reader>()
  catalog = new Catalog()
  /** What may not be on disk, although it can be read: the last batch, from here on. */
  unsure: number | undefined = undefined
  /**
   * The values of the batch that is on its way to the last file, and where the first one goes. The catalog has their places
   * already, also of those that the cleaner writes again, which anybody may read at any time.
   */
  writing: { readonly at: number; readonly values: readonly Uint8Array[] } | undefined = undefined
  /** Nothing more is to be written to the last file. */
  isClosed = false
  /** Where the disk has not given back what was written: `0000000001.log, byte 60`. Some of it is there twice. */
  readonly damage = new Set<string>()

  constructor(disk: Disk) {
    this.#disk = disk
    const numbers = disk.list().flatMap(name => (NAME.test(name) ? [Number.parseInt(name, 10)] : []))
    for (const number of numbers.sort((a, b) => a - b)) this.#all.push(segment(number, disk.open(nameOf(number))))
    const own = disk.list().includes(IDENTITY) ? identityOf(disk.open(IDENTITY)) : undefined
    const known = own ?? this.#all.map(({ file }) => identityOf(file)).findLast(identity => identity !== undefined)
    this.#isKnown = own !== undefined
    if (known === undefined && this.#all.some(({ size }) => size > 2 * HEADER))
      throw new StoreError(
        'failed',
        'none of its files begins as one of a store: this is another directory, or all is damaged',
      )
    this.#identity = known ?? { id: newId(), mark: randomBytes(4).readUInt32LE() }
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

  /** Its identity is on disk before anything else is. */
  introduce(done: (error?: Error) => void): void {
    if (this.#isKnown) return done()
    this.#isKnown = true
    this.#disk.open(IDENTITY).write([this.header], 0, true, done)
  }
  /** To be written in front of the first batch of a file. */
  get header(): Uint8Array {
    return headerOf(this.#identity)
  }
  begin(): Segment {
    const number = (this.last?.number ?? 0) + 1
    const begun = { number, file: this.#disk.open(nameOf(number)), size: 0 }
    this.#all.push(begun)
    this.isClosed = false
    return begun
  }
  /** Nothing in it is needed any more. */
  remove(gone: Segment): void {
    gone.file.close()
    this.#disk.remove(nameOf(gone.number))
    this.#all.splice(this.#all.indexOf(gone), 1)
    this.#readers.delete(gone)
  }
  close(): void {
    for (const { file } of this.#all) file.close()
  }

  /** Undefined: damaged. */
  read({ segment: from, at, length, crc }: Place): Uint8Array | undefined {
    if (from === this.last && this.writing !== undefined && at >= this.writing.at) return this.#unwritten(at)
    const reader = this.#readers.get(from) ?? new Reader(from.file, NEARBY)
    this.#readers.set(from, reader)
    const value = reader.read(at, length)
    return value !== undefined && crc32(value) === crc ? value : undefined
  }
  #unwritten(at: number): Uint8Array | undefined {
    let next = this.writing!.at
    return this.writing!.values.find(({ length }) => (next += length) > at)
  }
  noteDamage({ segment: { number }, at }: Pick<Place, 'segment' | 'at'>): void {
    this.damage.add(`${nameOf(number)}, byte ${at}`)
  }
  /** What was read lately is not kept. */
  forgetReads(): void {
    this.#readers.clear()
  }

  /** Makes the catalog anew from what is on disk. */
  replay(): void {
    this.catalog = new Catalog()
    this.writing = this.unsure = undefined
    this.isClosed = false
    for (const one of this.#all) {
      let held: Batch | undefined
      let isTorn = false
      one.size = 0
      const end = one === this.last ? endOf(one.file, this.mark, 2 * HEADER) : one.file.size
      for (const batch of batches(one.file, this.mark, 2 * HEADER, end)) {
        if (held !== undefined) this.catalog.replay(held, one)
        // the last batch of all may be torn by a crash, which is no damage
        if (held?.isDamaged === true) this.noteDamage({ segment: one, at: held.at })
        held = batch
        if (isTorn && batch !== undefined) this.#lose(one)
        isTorn = batch === undefined
        // the next batch takes the place of a note, which may not be on disk itself
        if (batch !== undefined) one.size = isNote(batch) ? batch.at : batch.end
        if (one === this.last && batch?.isDamaged === true) this.isClosed = true
      }
      if (one === this.last) this.#end(one, held)
      else if (held !== undefined) this.catalog.replay(held, one)
      else if (isTorn) this.#lose(one)
    }
    // the end of the last file will be written over
    this.forgetReads()
    if (!this.catalog.isIncomplete) return
    this.isClosed = true
    // whoever had something here and is not known any more must not come back as if it had not: names have the id in
    // them
    this.#identity = { ...this.#identity, id: newId() }
    this.#isKnown = false
  }
  /** Nobody knows what stood behind the last batch that could be read. */
  #lose(segment: Segment): void {
    this.noteDamage({ segment, at: segment.size })
    this.catalog.lose()
  }
  /** The last batch is there as a whole, or it is cut off as if it never had been: nobody was told of it. */
  #end(last: Segment, batch: Batch | undefined): void {
    const isThere = batch !== undefined && this.#isWhole(batch, last)
    if (isThere && !isNote(batch)) this.unsure = batch.at
    if (isThere) this.catalog.replay(batch, last)
    else last.size = batch?.at ?? last.size
    if (last.size <= 2 * HEADER) last.size = 0
  }
  #isWhole({ records, values }: Batch, from: Segment): boolean {
    let at = values
    return records.every(({ length, crc }) => {
      at += length
      return length === 0 || this.read({ segment: from, at: at - length, length, crc }) !== undefined
    })
  }
}

const isNote = ({ isComplete, records }: Batch): boolean => !isComplete && records.length === 0
const newId = (): string => randomBytes(8).toString('hex')
const nameOf = (number: number): string => `${String(number).padStart(10, '0')}.log`
const segment = (number: number, file: DiskFile): Segment => ({ number, file, size: file.size })

function headerOf({ id, mark }: Identity): Uint8Array {
  const header = Buffer.alloc(HEADER)
  header.write(MAGIC, 0, 'latin1')
  header.write(id, 8, 'hex')
  header.writeUInt32LE(mark, 16)
  header.writeUInt32LE(crc32(header.subarray(0, 20)), 20)
  return Buffer.concat([header, header])
}
function identityOf(file: DiskFile): Identity | undefined {
  const reader = new Reader(file)
  for (const at of [0, HEADER]) {
    const header = reader.read(at, HEADER)
    if (header?.toString('latin1', 0, 8) !== MAGIC || header.readUInt32LE(20) !== crc32(header.subarray(0, 20)))
      continue
    return { id: header.toString('hex', 8, 16), mark: header.readUInt32LE(16) }
  }
  return undefined
}
