// What a node has on disk of many logs, such as those of its replicas: one log of records for all of them, so that they
// share each sync. Records gather while a sync is under way, and go out together once it is over.
//
//   write ─▶ queue ─▶ batch, written and synced ─▶ whoever waits is told
//
// Invariants: one batch is on its way at a time. Who waits is told only once all that was written before is on disk,
// and in order. A write that failed is never tried again: what the disk has of it is not known. Only where it was full
// the batch is cut off, as if it never had been.
import { unpack } from './batch.ts'
import type { Place, ReplicaEntry } from './catalog.ts'
import { Cleaner } from './cleaner.ts'
import type { Disk } from './disk.ts'
import { type Item, itemOf, Journal } from './journal.ts'
import { Reserve } from './reserve.ts'
import { Segments } from './segments.ts'
import { StoreError } from './store-error.ts'
import type { LogEffect, LogRemains } from './stored-log.ts'

/** The options of `openStore`. */
export interface StoreOptions {
  /** After how many bytes a new file begins. @default 16 MiB */
  readonly segment?: number
  /** How many bytes are kept free for cleaning up when the disk is full. @default the value of `segment` */
  readonly reserve?: number
}
type Waiting = (error?: StoreError) => void
/** Whoever writes a log, from its start to its end. */
export interface Life {
  readonly replica: string
  /** The store cannot go on with it. */
  fail(error: StoreError): void
}

const SEGMENT = 1 << 24
const NO_ROOM = new Set(['ENOSPC', 'EDQUOT'])

/** What a node has on disk of many logs, such as those of its replicas. Each has a name. */
export class Store {
  readonly #disk: Disk
  readonly #segments: Segments
  readonly #journal: Journal
  readonly #cleaner: Cleaner
  readonly #reserve: Reserve
  readonly #closed: () => void
  #isCut = false
  readonly #lives = new Map<string, Life>()
  #queue: Item[] = []
  /** Who is to be told when the batch that is on its way is on disk, and who when the next one is. */
  #told: Waiting[] = []
  #waiting: Waiting[] = []
  #isBusy = false
  #isResting = false
  /** Nothing goes on. */
  #error: StoreError | undefined = undefined
  /** Nothing more is stored until there is room. */
  #full: StoreError | undefined = undefined

  /** Opens what is there, or begins a new store. Nobody else may have the disk open: `openStore` sees to that. */
  constructor(disk: Disk, { segment = SEGMENT, reserve = segment }: StoreOptions = {}, closed: () => void = () => {}) {
    this.#disk = disk
    this.#closed = closed
    this.#segments = new Segments(disk)
    this.#journal = new Journal(this.#segments, segment)
    this.#cleaner = new Cleaner(this.#segments, segment)
    this.#reserve = new Reserve(disk, reserve)
    this.#run(done => this.#journal.begin(done))
    if (disk.isCopy === true) this.doubt()
  }
  /**
   * What each replica has here may be older than what it has said: that is noted, and stays so until the replica knows
   * better.
   */
  doubt(): void {
    for (const replica of this.replicas) this.#queue.push({ replica: copyOf(replica), kind: 'state' })
    this.#waiting.push(error => error === undefined && this.#disk.adopt?.())
    this.#next()
  }
  /**
   * Of this disk: another one has another, and so has this one if it does not know any more whom it had something of. A
   * part of members' names.
   */
  get id(): string {
    return this.#segments.id
  }
  /** Those that have something here. */
  get replicas(): string[] {
    return this.#segments.catalog.replicas.filter(name => !name.startsWith(COPY))
  }

  /** Where the disk has not given back what was written, as far as it has been read; each place once. */
  takeDamage(): string[] {
    const all = [...this.#segments.damage]
    this.#segments.damage.clear()
    return all
  }

  // ── replicas ──────────────────────────────────────────────────────────────────────────────────────────────────
  /** Nothing is on its way any more, and there is room. */
  async ready(): Promise<void> {
    // first, as nothing can be synced on a disk that was full until it has been looked at again
    if (!(await new Promise(resolve => this.hasRoom(resolve)))) throw (this.#error ?? this.#full)!
    await this.sync()
  }
  /** Throws `in-use` while a log has a life. */
  checkFree(replica: string): void {
    if (this.#lives.has(replica))
      throw new StoreError('in-use', `replica '${replica}' lives already: end that life before another one begins`)
  }
  /** It hears when the store fails. */
  begun(life: Life): void {
    this.#lives.set(life.replica, life)
  }
  ended(life: Life): void {
    if (this.#lives.get(life.replica) === life) this.#lives.delete(life.replica)
  }
  /**
   * What can be read of a log; undefined: it has nothing here. Nothing of it may be on its way.
   * @throws {StoreError} `lost`: there may have been more than is known
   */
  read(replica: string): LogRemains | undefined {
    this.#check()
    const entry = this.#segments.catalog.find(replica)
    if (entry?.isLost === true)
      throw new StoreError(
        'lost',
        `what replica '${replica}' has promised cannot be read any more: forget it, and let a replica of another name take its place`,
      )
    if (entry === undefined) return undefined
    const isCopy = this.#disk.isCopy === true || this.#segments.catalog.find(copyOf(replica)) !== undefined
    return { ...remainsOf(entry, this.#segments), isCopy }
  }
  /**
   * What is known of a log without reading the disk: its promise, its last entry, and how many bytes it has at most.
   * Undefined: it has nothing here, or is lost.
   */
  outline(replica: string): { readonly promised: unknown; readonly last: number; readonly bytes: number } | undefined {
    const entry = this.#segments.catalog.find(replica)
    if (entry === undefined || entry.isLost) return undefined
    const bytes = entry.extents.reduce((sum, { length }) => sum + length, entry.snapshotAt?.length ?? 0)
    return { promised: entry.promised, last: Math.max(entry.end, entry.snapshot), bytes }
  }
  /** Its entries begin there: what was read was in the way of those in front. */
  beginsAt(replica: string, first: number): void {
    const entry = this.#segments.catalog.find(replica)
    if (entry !== undefined) entry.first = first
  }
  /** A log's snapshot, whatever else may be lost of it; undefined: there is none that can be read. */
  snapshot(replica: string): { readonly slot: number } | undefined {
    this.#check()
    const entry = this.#segments.catalog.find(replica)
    return entry && remainsOf(entry, this.#segments).snapshot
  }
  /** To be on disk in this order, each as a whole. What comes meanwhile shares a sync. */
  write(replica: string, effects: readonly LogEffect[]): void {
    this.writeAll(new Map([[replica, effects]]))
  }
  /** The same of several, all of which is there after a crash, or nothing. */
  writeAll(all: ReadonlyMap<string, readonly LogEffect[]>): void {
    this.#check()
    if (this.#full !== undefined) throw this.#full
    for (const [replica, effects] of all) {
      for (const effect of effects) {
        this.#queue.push(itemOf(replica, effect))
        if (effect.do === 'persist' && effect.record.isSure === true) this.#forget(copyOf(replica))
      }
    }
    this.#next()
  }
  /** Nothing of this replica is needed any more. Throws `in-use` while it lives. */
  forget(replica: string): void {
    this.#check()
    if (this.#lives.has(replica))
      throw new StoreError('in-use', `replica '${replica}' lives: end its life before it is forgotten`)
    this.#forget(replica)
    this.trust(replica)
  }
  /** What is here of it is as good as it ever was. */
  trust(replica: string): void {
    this.#forget(copyOf(replica))
    this.#next()
  }
  #forget(name: string): void {
    if (this.#segments.catalog.find(name) !== undefined) this.#queue.push({ replica: name, kind: 'forget' })
  }

  // ── waiting ───────────────────────────────────────────────────────────────────────────────────────────────────
  /** Calls back when all that has been written by now is on disk: at once, if it is. */
  whenSynced(done: Waiting): void {
    if (this.#error !== undefined) done(this.#error)
    else if (this.#queue.length > 0) this.#waiting.push(done)
    else if (this.#isBusy) this.#told.push(done)
    else done()
  }
  /** The same. While the disk is full it fails, as something may have been dropped before it was asked for. */
  sync(): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#full !== undefined) reject(this.#full)
      else this.whenSynced(error => (error === undefined ? resolve() : reject(error)))
    })
  }
  /** Whether something can be stored, also if there was no room for it before. */
  hasRoom(done: (hasRoom: boolean) => void): void {
    if (this.#isCut) {
      this.#isCut = false
      this.#run(written => this.#journal.begin(written))
    }
    this.whenSynced(error => {
      if (error !== undefined) return done(false)
      this.#reserve.fill(isThere => {
        if (isThere) this.#full = undefined
        else this.#full ??= noRoom()
        done(isThere)
      })
    })
  }
  /** What has been written goes to disk first. */
  async close(): Promise<void> {
    try {
      while (this.#error === undefined && !this.#isCut && (this.#isBusy || !this.#journal.isNoted)) {
        this.#note()
        await new Promise<void>(resolve => this.whenSynced(() => resolve()))
      }
    } finally {
      if (this.#error?.code !== 'closed') {
        this.#error = new StoreError('closed', 'this store is closed')
        this.#segments.close()
        this.#closed()
      }
    }
  }
  #check(): void {
    if (this.#error !== undefined) throw this.#error
  }

  // ── batches ───────────────────────────────────────────────────────────────────────────────────────────────────
  #next(): void {
    if (this.#isBusy || this.#isCut || this.#error !== undefined) return
    const items = [...this.#cleaner.take(), ...this.#queue]
    if (items.length === 0) return this.#rest()
    this.#queue = []
    this.#told = this.#waiting
    this.#waiting = []
    this.#run(done => (this.#disk.isOurs === false ? done(taken()) : this.#journal.append(items, done)))
  }
  #rest(): void {
    if (this.#journal.isNoted || this.#isResting) return
    this.#isResting = true
    this.#disk.whenQuiet(() => {
      this.#isResting = false
      this.#note()
    })
  }
  #note(): void {
    const isQuiet = !this.#isBusy && !this.#isCut && this.#queue.length === 0 && this.#error === undefined
    if (isQuiet && !this.#journal.isNoted) this.#run(done => this.#journal.note(done))
  }
  /**
   * Whoever has just written something cannot have asked yet what came of it: so a failure is never known before this
   * ends.
   */
  #run(write: (done: (error?: Error) => void) => void): void {
    this.#isBusy = true
    let isWriting = true
    let isStored = false
    const fail = (error: Error): void => this.#disk.whenQuiet(() => this.#written(error))
    try {
      write(error => {
        if (!isWriting) this.#written(error)
        else if (error !== undefined) fail(error)
        else isStored = true
      })
    } catch (error) {
      fail(error as Error)
    }
    isWriting = false
    if (isStored) this.#written(undefined)
  }
  #written(error: Error | undefined): void {
    if (error !== undefined) return this.#failed(error)
    // what was stored after somebody else had begun to read may be written over
    if (this.#disk.isOurs === false) return this.#failed(taken())
    this.#isBusy = false
    const told = this.#told
    this.#told = []
    for (const done of told) done()
    this.#next()
  }

  // ── failures ──────────────────────────────────────────────────────────────────────────────────────────────────
  #failed(cause: Error & { code?: string }): void {
    const hasNoRoom = NO_ROOM.has(cause.code ?? '')
    const error = cause instanceof StoreError ? cause : hasNoRoom ? noRoom(cause) : notStored(cause)
    const waiting = [...this.#told, ...this.#waiting]
    this.#told = []
    this.#waiting = []
    this.#queue = []
    if (hasNoRoom) this.#cutOff(error)
    else this.#error = error
    for (const done of waiting) done(error)
    if (!hasNoRoom) for (const life of this.#lives.values()) life.fail(error)
  }
  /** Goes back to what is on disk. With the reserve there may be room to clean, once somebody asks. */
  #cutOff(error: StoreError): void {
    this.#full = error
    this.#reserve.release()
    this.#cleaner.stop()
    this.#segments.replay()
    this.#isCut = true
    this.#isBusy = false
  }
}

/** Stands beside a replica whose records may be a copy. */
const COPY = 'copy of '
const copyOf = (replica: string): string => `${COPY}${replica}`

const noRoom = (cause?: Error): StoreError =>
  new StoreError('full', 'the disk is full: what was not stored yet is dropped. Make room, and begin again', cause)
const taken = (): StoreError =>
  new StoreError(
    'in-use',
    'another process has opened this store since: give each node a directory of its own. What was not acknowledged may be lost',
  )
const notStored = (cause: Error): StoreError =>
  new StoreError(
    'failed',
    `the disk has not stored what it should have: ${cause.message}. If you trust it, open the store again`,
    cause,
  )

/** A log’s part, with all values that can still be read. From then on the catalog knows of no snapshot that cannot. */
function remainsOf(entry: ReplicaEntry, segments: Segments): Omit<LogRemains, 'isCopy'> {
  const { promised, first, end, decided, extents, snapshotAt } = entry
  const votes = Array.from<unknown>({ length: end + 1 - first })
  let last: Place | undefined
  let value: readonly unknown[] | undefined
  for (const extent of extents) {
    if (extent.at !== last?.at || extent.segment !== last.segment)
      value = valueOf(segments, extent) as readonly unknown[] | undefined
    last = extent
    for (let at = 0; at < extent.count; at++) votes[extent.from + at - first] = value?.[extent.skip + at]
  }
  const snapshot = snapshotAt === undefined ? undefined : (valueOf(segments, snapshotAt) as LogRemains['snapshot'])
  segments.forgetReads()
  if (snapshot === undefined) {
    entry.snapshot = 0
    entry.snapshotAt = undefined
  }
  return { promised, snapshot, first, votes, decided }
}
function valueOf(segments: Segments, place: Place): unknown {
  const bytes = segments.read(place)
  if (bytes === undefined) segments.noteDamage(place)
  return bytes === undefined ? undefined : unpack(bytes)
}
