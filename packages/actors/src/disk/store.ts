// Stores many logs, such as those of a node's replicas, in one sequence of records, so that they share each sync (group
// commit). Records queue up while a sync runs, and are then written as one batch.
//
// Invariants:
// - Only one batch is being written at a time.
// - Waiters are called back in order, and only when all earlier writes are on disk.
// - A failed write is never retried, because its effect on the disk is unknown.
// - If the disk was full, the batch is rolled back. Any other failure ends the store.
import { unpack } from './batch.ts'
import type { ValueLocation, ReplicaEntry } from './catalog.ts'
import { Cleaner } from './cleaner.ts'
import type { Disk } from './disk.ts'
import { type JournalItem, itemOf, Journal } from './journal.ts'
import { Reserve } from './reserve.ts'
import { Segments } from './segments.ts'
import { StoreError } from './store-error.ts'
import type { LogEffect, LogRemains } from './stored-log.ts'

/** The options of `openStore`. */
export interface StoreOptions {
  /** After how many bytes a new file begins. A store of very many logs uses larger files. @default 16 MiB */
  readonly segment?: number
  /**
   * The bytes reserved in a placeholder file, so that compaction can run when the disk is full.
   * @default the value of `segment`
   */
  readonly reserve?: number
}
/** What a store knows of a log without reading the disk. As an alias, it needs no export for declaration files. */
type LogOutline = {
  readonly promised: unknown
  /** The number of the last entry, and of the last one that is known to be decided. */
  readonly last: number
  readonly decided: number
  /** An upper bound of the log's size. */
  readonly bytes: number
  /** True while the log is marked as restored from a copy. */
  readonly isCopy: boolean
}
type SyncCallback = (error?: StoreError) => void
/** One incarnation of the writer of a log. */
export interface Life {
  readonly replica: string
  /** Notifies the writer that the store has failed. */
  fail(error: StoreError): void
}

const DEFAULT_SEGMENT_BYTES = 1 << 24
const DISK_FULL_CODES = new Set(['ENOSPC', 'EDQUOT'])

/** The on-disk storage of many named logs, such as those of a node's replicas. */
export class Store {
  /** True if whole logs may be missing, as a part of the disk was unreadable. Only the first store to open it knows. */
  readonly mayLackLogs: boolean
  readonly #disk: Disk
  readonly #segments: Segments
  readonly #journal: Journal
  readonly #cleaner: Cleaner
  readonly #reserve: Reserve
  readonly #closed: () => void
  #isRolledBack = false
  readonly #writers = new Map<string, Life>()
  #queue: JournalItem[] = []
  /** The callbacks that wait for the batch being written. `#waiting` has those that wait for the next batch. */
  #inFlight: SyncCallback[] = []
  #waiting: SyncCallback[] = []
  #isBusy = false
  #isMarkerScheduled = false
  /** Set once the store has failed or closed. All operations then fail with it. */
  #error: StoreError | undefined = undefined
  /** Set while the disk is full. Writes fail with it until there is room. */
  #full: StoreError | undefined = undefined

  /** Opens the store on the disk, or creates one. The caller must have exclusive access, which `openStore` ensures. */
  constructor(
    disk: Disk,
    { segment = DEFAULT_SEGMENT_BYTES, reserve = segment }: StoreOptions = {},
    closed: () => void = () => {},
  ) {
    this.#disk = disk
    this.#closed = closed
    this.#segments = new Segments(disk)
    this.mayLackLogs = this.#segments.catalog.isIncomplete && this.#segments.damage.size > 0
    this.#journal = new Journal(this.#segments, segment)
    this.#cleaner = new Cleaner(this.#segments, this.#journal)
    this.#reserve = new Reserve(disk, reserve)
    this.#run(done => this.#journal.begin(done))
    if (disk.isCopy === true) this.doubt()
  }
  /**
   * Durably marks every log as restored from a copy, which means that it may lack acknowledged writes. The mark stays
   * until `trust`, or a write with `isSure`, removes it.
   */
  doubt(): void {
    for (const replica of this.replicas) this.#queue.push({ replica: restoredMarkerOf(replica), kind: 'state' })
    this.#waiting.push(error => error === undefined && this.#disk.adopt?.())
    this.#writeNextBatch()
  }
  /**
   * The store's unique id, which is part of its replicas' member names. It changes if the store may have lost a whole
   * log, so that such a replica rejoins as a new member.
   */
  get id(): string {
    return this.#segments.id
  }
  /** The names of the logs in this store. */
  get replicas(): string[] {
    return this.#segments.catalog.replicas.filter(name => !name.startsWith(RESTORED_PREFIX))
  }

  /** Returns the locations of the damaged data that was found since the last call. */
  takeDamage(): string[] {
    const all = [...this.#segments.damage]
    this.#segments.damage.clear()
    return all
  }

  // ── replicas ──────────────────────────────────────────────────────────────────────────────────────────────────
  /** Resolves when all writes are on disk and there is room for more. Rejects if the disk is full or has failed. */
  async ready(): Promise<void> {
    // Check for room first: after the disk was full, `sync` fails until `hasRoom` has succeeded.
    if (!(await new Promise(resolve => this.hasRoom(resolve)))) throw (this.#error ?? this.#full)!
    await this.sync()
  }
  /** Throws `in-use` if the log has a registered writer. */
  checkFree(replica: string): void {
    if (this.#writers.has(replica))
      throw new StoreError('in-use', `replica '${replica}' lives already: end that life before another one begins`)
  }
  /** Registers the writer of a log, which is notified if the store fails. */
  begun(writer: Life): void {
    this.#writers.set(writer.replica, writer)
  }
  ended(writer: Life): void {
    if (this.#writers.get(writer.replica) === writer) this.#writers.delete(writer.replica)
  }
  /**
   * Returns the readable part of a log, or undefined if the store has no such log. The log must have no pending writes.
   * @throws {StoreError} `lost`: the log may have had records that cannot be read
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
    return { ...remainsOf(entry, this.#segments), isCopy: this.#isCopy(replica) }
  }
  #isCopy(replica: string): boolean {
    return this.#disk.isCopy === true || this.#segments.catalog.find(restoredMarkerOf(replica)) !== undefined
  }
  /** Describes a log without reading the disk. Returns undefined if the log does not exist or is lost. */
  outline(replica: string): LogOutline | undefined {
    const entry = this.#segments.catalog.find(replica)
    if (entry === undefined || entry.isLost) return undefined
    const bytes = entry.extents.reduce((sum, { length }) => sum + length, entry.snapshotAt?.length ?? 0)
    const [last, decided] = [Math.max(entry.end, entry.snapshot), Math.max(entry.decided, entry.snapshot)]
    return { promised: entry.promised, last, decided, bytes, isCopy: this.#isCopy(replica) }
  }
  /** Sets the number of a log's first entry, after its reader had to discard the earlier entries. */
  beginsAt(replica: string, first: number): void {
    const entry = this.#segments.catalog.find(replica)
    if (entry !== undefined) entry.first = first
  }
  /** Returns a log's snapshot, even if other parts of the log are lost, or undefined if it has no readable snapshot. */
  snapshot(replica: string): { readonly slot: number } | undefined {
    this.#check()
    const entry = this.#segments.catalog.find(replica)
    return entry && remainsOf(entry, this.#segments).snapshot
  }
  /**
   * Queues changes to a replica's log, to be stored in order and each atomically. Writes that arrive during an fsync
   * share the next one.
   */
  write(replica: string, effects: readonly LogEffect[]): void {
    this.writeAll(new Map([[replica, effects]]))
  }
  /** Like `write` for several logs, atomically: after a crash, all of the effects are stored or none. */
  writeAll(all: ReadonlyMap<string, readonly LogEffect[]>): void {
    this.#check()
    if (this.#full !== undefined) throw this.#full
    for (const [replica, effects] of all) {
      for (const effect of effects) {
        this.#queue.push(itemOf(replica, effect))
        if (effect.do === 'persist' && effect.record.isSure === true) this.#forget(restoredMarkerOf(replica))
      }
    }
    this.#writeNextBatch()
  }
  /** Deletes a replica's log. Throws `in-use` if the log has a registered writer. */
  forget(replica: string): void {
    this.#check()
    if (this.#writers.has(replica))
      throw new StoreError('in-use', `replica '${replica}' lives: end its life before it is forgotten`)
    this.#forget(replica)
    this.trust(replica)
  }
  /** Frees the disk space of forgotten logs. The compaction begins with the next write, and continues in the background. */
  compact(): void {
    this.#cleaner.compactAll()
  }
  /** Removes the "restored from a copy" mark that `doubt` has set, once the log is known to be up to date. */
  trust(replica: string): void {
    this.#forget(restoredMarkerOf(replica))
    this.#writeNextBatch()
  }
  #forget(name: string): void {
    if (this.#segments.catalog.find(name) !== undefined) this.#queue.push({ replica: name, kind: 'forget' })
  }

  // ── waiting ───────────────────────────────────────────────────────────────────────────────────────────────────
  /** Calls back when all writes so far are on disk, or at once if they already are. */
  whenSynced(done: SyncCallback): void {
    if (this.#error !== undefined) done(this.#error)
    else if (this.#queue.length > 0) this.#waiting.push(done)
    else if (this.#isBusy) this.#inFlight.push(done)
    else done()
  }
  /**
   * Resolves when all writes so far are on disk. Rejects while the disk is full, as earlier writes may have been
   * dropped.
   */
  sync(): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#full !== undefined) reject(this.#full)
      else this.whenSynced(error => (error === undefined ? resolve() : reject(error)))
    })
  }
  /** Calls back with whether the disk has room for writes. After the disk was full, this check resumes the store. */
  hasRoom(done: (hasRoom: boolean) => void): void {
    if (this.#isRolledBack) {
      this.#isRolledBack = false
      this.#run(written => this.#journal.begin(written))
    }
    this.whenSynced(error => {
      if (error !== undefined) return done(false)
      this.#reserve.fill(isReserved => {
        if (isReserved) this.#full = undefined
        else this.#full ??= diskFullError()
        done(isReserved)
      })
    })
  }
  /** Closes the store after all pending writes are on disk. */
  async close(): Promise<void> {
    try {
      while (this.#error === undefined && !this.#isRolledBack && (this.#isBusy || !this.#journal.hasCommitMarker)) {
        this.#writeCommitMarker()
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
  #writeNextBatch(): void {
    if (this.#isBusy || this.#isRolledBack || this.#error !== undefined) return
    const items = [...this.#cleaner.take(), ...this.#queue]
    if (items.length === 0) return this.#scheduleCommitMarker()
    this.#queue = []
    this.#inFlight = this.#waiting
    this.#waiting = []
    this.#run(done => (this.#disk.isOurs === false ? done(takenOverError()) : this.#journal.append(items, done)))
  }
  #scheduleCommitMarker(): void {
    if (this.#journal.hasCommitMarker || this.#isMarkerScheduled) return
    this.#isMarkerScheduled = true
    this.#disk.whenQuiet(() => {
      this.#isMarkerScheduled = false
      this.#writeCommitMarker()
    })
  }
  #writeCommitMarker(): void {
    const isQuiet = !this.#isBusy && !this.#isRolledBack && this.#queue.length === 0 && this.#error === undefined
    if (isQuiet && !this.#journal.hasCommitMarker) this.#run(done => this.#journal.writeCommitMarker(done))
  }
  /**
   * Runs a journal write. A synchronous failure is reported asynchronously, so that the caller can first register its
   * `whenSynced` callback.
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
    // If another owner has opened the directory meanwhile, it may overwrite this batch, so do not acknowledge it.
    if (this.#disk.isOurs === false) return this.#failed(takenOverError())
    this.#isBusy = false
    const callbacks = this.#inFlight
    this.#inFlight = []
    for (const done of callbacks) done()
    this.#writeNextBatch()
  }

  // ── failures ──────────────────────────────────────────────────────────────────────────────────────────────────
  #failed(cause: Error & { code?: string }): void {
    const hasNoRoom = DISK_FULL_CODES.has(cause.code ?? '')
    const error = cause instanceof StoreError ? cause : hasNoRoom ? diskFullError(cause) : writeFailedError(cause)
    const waiting = [...this.#inFlight, ...this.#waiting]
    this.#inFlight = []
    this.#waiting = []
    this.#queue = []
    if (hasNoRoom) this.#rollBack(error)
    else this.#error = error
    for (const done of waiting) done(error)
    if (!hasNoRoom) for (const writer of this.#writers.values()) writer.fail(error)
  }
  /**
   * After a write has found the disk full: rolls the in-memory index back to what is on disk, and frees the reserved
   * space so that `hasRoom` can resume compaction.
   */
  #rollBack(error: StoreError): void {
    this.#full = error
    this.#reserve.release()
    this.#cleaner.stop()
    this.#segments.replay()
    this.#isRolledBack = true
    this.#isBusy = false
  }
}

/** The name prefix of the empty log that marks a replica's log as restored from a copy. */
const RESTORED_PREFIX = 'copy of '
const restoredMarkerOf = (replica: string): string => `${RESTORED_PREFIX}${replica}`

const diskFullError = (cause?: Error): StoreError =>
  new StoreError('full', 'the disk is full: what was not stored yet is dropped. Make room, and begin again', cause)
const takenOverError = (): StoreError =>
  new StoreError(
    'in-use',
    'another process has opened this store since: give each node a directory of its own. What was not acknowledged may be lost',
  )
const writeFailedError = (cause: Error): StoreError =>
  new StoreError(
    'failed',
    `the disk has not stored what it should have: ${cause.message}. If you trust it, open the store again`,
    cause,
  )

/** Reads all values of a log that are still readable. An unreadable snapshot is removed from the catalog. */
function remainsOf(entry: ReplicaEntry, segments: Segments): Omit<LogRemains, 'isCopy'> {
  const { promised, first, end, decided, extents, snapshotAt } = entry
  const votes = Array.from<unknown>({ length: end + 1 - first })
  let last: ValueLocation | undefined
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
function valueOf(segments: Segments, place: ValueLocation): unknown {
  const bytes = segments.read(place)
  if (bytes === undefined) segments.noteDamage(place)
  return bytes === undefined ? undefined : unpack(bytes)
}
