// One connection to a SQLite file: opening and migrating it, transactions, and waiting for other processes.
//
// Invariants:
// - A transaction is synced before it returns, unless it asks not to be.
// - Once one of the files has been deleted or replaced, no transaction succeeds any more.
// - A file that is not a Troupe store is never written.
// - While another process holds the lock, this one waits with timers, so its thread is not blocked.
// - No transaction stays open across an await, except in `copyStore` and on a read-only connection.
import { closeSync, existsSync, openSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import { dirname, resolve, toNamespacedPath } from 'node:path'
import type { DatabaseSync, StatementSync } from 'node:sqlite'
import { setTimeout as sleep } from 'node:timers/promises'
import { TroupeError } from '../../../core/errors.ts'
import { makeDirectory } from '../../../disk/node-disk.ts'
import type { Page } from '../../contract.ts'
import { reasonOf, StoreUnavailable, StoreUnusable } from '../../errors.ts'
import { pageOf } from '../../pages.ts'
import { checkFormat, damaged, missing, type StoreRecord } from '../format.ts'
import { type Database, limited, type PagedSelect, type SqlValue, type Statement } from '../queries.ts'
import { SqliteFileMonitor } from './open-files.ts'
import { SQLITE_CODES, codeOf, isBusy, reasonWithCode } from './result-codes.ts'
import { APPLICATION_ID, SQLITE_MIGRATIONS } from './schema.ts'

/** How long a call waits for another process's lock before it fails, and is reported. */
const LOCK_TIMEOUT_MS = 3_000
/** How long opening the file waits for another process's lock. It is long, as that process may be migrating. */
const OPEN_TIMEOUT_MS = 60_000
/** A write-ahead log that has grown beyond this size is truncated at its next checkpoint. */
const MAX_IDLE_LOG_BYTES = 64 * 2 ** 20
/** The size of the write-ahead log at which SQLite would run a checkpoint by itself. */
const WAL_CHECKPOINT_BYTES = 4 * 2 ** 20

/**
 * Before these releases, a checkpoint can lose the commit of another connection that restarts the log at that moment:
 * https://sqlite.org/wal.html#the_wal_reset_bug
 */
function hasSqliteWalResetBug(version = '0'): boolean {
  const isBefore = (fixed: string): boolean => version.localeCompare(fixed, 'en', { numeric: true }) < 0
  return isBefore(version.startsWith('3.50.') ? '3.50.7' : '3.51.3')
}

export class SqliteFile implements Database {
  readonly prefix = ''
  readonly path: string
  readonly database: DatabaseSync
  /** The store's id, once the file is open. */
  id = ''
  readonly #statements = new Map<string, StatementSync>()
  readonly #needsCheckpointLock = hasSqliteWalResetBug(process.versions['sqlite'])
  /** Detects if the store's files are deleted or replaced. Undefined until the database is open for writing. */
  #files: SqliteFileMonitor | undefined
  #fileLossError: StoreUnusable | undefined
  #isClosed = false

  private constructor(path: string, database: DatabaseSync) {
    this.path = path
    this.database = database
  }

  /** Opens the file, and creates or migrates the store if needed. Only tests pass `migrations`. */
  static async open(relativePath: string, migrations: readonly string[] = SQLITE_MIGRATIONS): Promise<SqliteFile> {
    const path = resolve(relativePath)
    const file = await SqliteFile.#connect(path, { readOnly: false })
    try {
      await file.#whenFree(() => file.#prepareFile(migrations), OPEN_TIMEOUT_MS)
      return file
    } catch (error) {
      file.close()
      if (codeOf(error) === SQLITE_CODES.error) throw damaged(path, reasonOf(error))
      const isRefused = codeOf(error) === SQLITE_CODES.readOnly || codeOf(error) === SQLITE_CODES.cannotOpen
      throw isRefused ? cannotOpen(path, error) : file.explain(error)
    }
  }

  /** Like `open`, but refuses a path where there is no store yet. */
  static async openExisting(path: string): Promise<SqliteFile> {
    await refuseMissing(path)
    return await SqliteFile.open(path)
  }

  /** Opens an existing store with a connection that cannot write. It migrates nothing. */
  static async openReadOnly(relativePath: string): Promise<SqliteFile> {
    const path = resolve(relativePath)
    await refuseMissing(path)
    const file = await SqliteFile.#connect(path, { readOnly: true })
    try {
      const record = await file.transaction('read', () => file.#record())
      if (record === null) throw missing(path)
      file.id = checkFormat(record, SQLITE_MIGRATIONS.length, path).id
      return file
    } catch (error) {
      file.close()
      throw error
    }
  }

  static async #connect(path: string, options: { readOnly: boolean }): Promise<SqliteFile> {
    // imported lazily, because Node.js 22 and 24 print a warning when this module loads
    const { DatabaseSync } = await import('node:sqlite')
    try {
      if (!options.readOnly) createFile(path)
      const database = new DatabaseSync(toNamespacedPath(path), options)
      // savepoints and sorts would spill into a temporary folder, which a container may not have
      database.exec('pragma temp_store = memory')
      return new SqliteFile(path, database)
    } catch (error) {
      throw cannotOpen(path, error)
    }
  }

  /** Returns the cached prepared statement for an SQL text, whose parameters are written `?`. */
  statement(text: string): StatementSync {
    let statement = this.#statements.get(text)
    if (statement === undefined) this.#statements.set(text, (statement = this.database.prepare(text)))
    return statement
  }

  /** Runs a statement, and returns the number of rows that it has changed. */
  run(text: string, ...values: SqlValue[]): number {
    return Number(this.statement(text).run(...values).changes)
  }

  get<T>(text: string, ...values: SqlValue[]): T | undefined {
    return this.statement(text).get(...values) as T | undefined
  }

  /** Runs a query, and lazily yields its rows as plain objects. */
  *each<T>(text: string, ...values: SqlValue[]): Generator<T> {
    for (const row of this.statement(text).iterate(...values)) yield { ...row } as T
  }

  /**
   * Runs `work` in a transaction. While another process holds the lock it retries, so `work` may start more than once.
   * `unsynced` is a write that a power cut may take back.
   */
  async transaction<T>(mode: 'read' | 'write' | 'unsynced', work: () => T): Promise<T> {
    const attempt = (): T => {
      const result = mode === 'unsynced' ? this.#unsynced(work) : this.#atomically(mode, work)
      if (mode !== 'read') this.#verifyFilesAfterCommit()
      return result
    }
    try {
      return await this.#whenFree(attempt, LOCK_TIMEOUT_MS)
    } catch (error) {
      throw this.explain(error)
    }
  }

  select<T>(statement: Statement): Promise<T[]> {
    return this.transaction('read', () => [...this.each<T>(...positional(statement))])
  }

  page<T>(select: PagedSelect): Promise<Page<T>> {
    return this.transaction('read', () => this.readPage(select))
  }

  /** Reads one page of a query. Unlike `page`, it needs the caller to hold a transaction. */
  readPage<T>(select: PagedSelect): Page<T> {
    const { limit, sizeColumn = '' } = select
    const bytesOf = (row: T): number => (row as Record<string, string | null>)[sizeColumn]?.length ?? 0
    return pageOf(this.each<T>(...positional(limited(select))), limit, bytesOf)
  }

  change(statement: Statement): Promise<boolean> {
    return this.transaction('write', () => this.run(...positional(statement)) > 0)
  }

  /** Runs `work` in the caller's transaction, and explains its error. */
  async explained<T>(work: () => T): Promise<T> {
    try {
      return work()
    } catch (error) {
      throw this.explain(error)
    }
  }

  /** Turns an error of SQLite into one that names the file. */
  explain(error: unknown): Error {
    if (error instanceof TroupeError) return error
    if (codeOf(error) === SQLITE_CODES.corrupt) return damaged(this.path, reasonWithCode(error))
    if (codeOf(error) === SQLITE_CODES.notADatabase)
      return foreign(this.path, 'it is no SQLite database, or its header is damaged')
    return new StoreUnavailable(`the store at ${this.path} has failed: ${reasonWithCode(error)}`)
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#files?.close()
    this.database.close()
  }

  #prepareFile(migrations: readonly string[]): void {
    const formatOf = (): number => {
      const record = this.#record()
      return record === null ? 0 : checkFormat(record, migrations.length, this.path).format
    }
    const format = this.#atomically('read', formatOf)
    const mode = this.get<{ journal_mode: string }>('pragma journal_mode = wal')!.journal_mode
    if (mode !== 'wal') throw new StoreUnusable(`the store at ${this.path} cannot have a log; put it on a local disk`)
    // on macOS only `fullfsync` reaches the disk itself
    this.database.exec('pragma synchronous = full; pragma fullfsync = on')
    if (this.#needsCheckpointLock) this.database.exec('pragma wal_autocheckpoint = 0')
    this.database.exec(
      `pragma journal_size_limit = ${this.#needsCheckpointLock ? WAL_CHECKPOINT_BYTES : MAX_IDLE_LOG_BYTES}`,
    )
    if (format < migrations.length) {
      this.#atomically('write', () => {
        // read again under the lock, as another process may have come first
        for (const migration of migrations.slice(formatOf())) {
          this.database.exec(`${migration}; update store set format = format + 1`)
        }
        this.database.exec(`pragma application_id = ${APPLICATION_ID}`)
      })
    }
    this.database.prepare('select 1 from actor, entry, receipt, message, writer') // throws if one is missing
    this.id = this.#record()!.id
    this.#files = new SqliteFileMonitor(this.#Database, this.path)
  }

  get #Database(): typeof DatabaseSync {
    return this.database.constructor as typeof DatabaseSync
  }

  /** Reads the row of the table `store`. Null for an empty database. Throws if the file belongs to another program. */
  #record(): StoreRecord | undefined | null {
    const application = this.get<{ application_id: number }>('pragma application_id')!.application_id
    if (application === APPLICATION_ID) return this.get('select id, format, oldest_format from store')
    if (application === 0 && this.get('select 1 from sqlite_schema limit 1') === undefined) return null
    throw foreign(this.path, 'it is the database of another program')
  }

  /** Throws if the store's files were deleted or replaced, so that a restart would not find the commit. */
  #verifyFilesAfterCommit(): void {
    const files = this.#files!
    const loss = files.findDeletedOrReplacedFile()
    // checkpoint at once if the write-ahead log was deleted, or its earlier commits would be lost with this process
    const isDue = loss?.isLogDeleted ?? (this.#needsCheckpointLock && files.logBytes > WAL_CHECKPOINT_BYTES)
    if (isDue) this.#tryCheckpoint(loss === undefined)
    if (loss === undefined) return
    const advice = 'restart this process, and restore a backup first if the data is gone'
    throw (this.#fileLossError = new StoreUnusable(
      `${loss.what} while the store was open, so it stores nothing more; ${advice}`,
    ))
  }

  /** Copies the write-ahead log into the main file. With `isLocked`, another connection does so under a lock. */
  #tryCheckpoint(isLocked: boolean): void {
    const checkpoint = 'pragma checkpoint_fullfsync = on; pragma wal_checkpoint(passive)'
    let other: DatabaseSync | undefined
    try {
      if (!isLocked) return this.database.exec(checkpoint)
      this.#atomically('write', () => (other = new this.#Database(toNamespacedPath(this.path))).exec(checkpoint))
    } catch {
      // ignore a failed checkpoint: the commit itself has succeeded, and the next commit tries again
    } finally {
      other?.close()
    }
  }

  #unsynced<T>(work: () => T): T {
    this.database.exec('pragma synchronous = normal')
    try {
      return this.#atomically('write', work)
    } finally {
      this.database.exec('pragma synchronous = full')
    }
  }

  #atomically<T>(mode: 'read' | 'write', work: () => T): T {
    this.run(mode === 'write' ? 'begin immediate' : 'begin')
    try {
      const result = work()
      this.run('commit')
      return result
    } catch (error) {
      try {
        this.database.exec('rollback')
      } catch {
        // after a full disk or an I/O error, SQLite has rolled back by itself
      }
      throw error
    }
  }

  // Retries `attempt` while another process holds the lock. SQLite's own busy handler would block the thread, and sleep
  // for up to 100 ms, in which a busy process takes the lock again.
  async #whenFree<T>(attempt: () => T, timeoutMs: number): Promise<T> {
    const deadline = performance.now() + timeoutMs
    for (;;) {
      if (this.#isClosed) throw new StoreUnavailable('the store is closed')
      if (this.#fileLossError !== undefined) throw this.#fileLossError
      try {
        return attempt()
      } catch (error) {
        if (!isBusy(error) || performance.now() > deadline) throw error
      }
      await sleep(1 + Math.random())
    }
  }
}

/**
 * Rewrites `$n` parameters as `?`, because early versions of node:sqlite mistake numbered parameters for named ones.
 */
export function positional({ text, values }: Statement): [text: string, ...values: SqlValue[]] {
  const inOrder = Array.from(text.matchAll(/\$(\d+)/g), ([, number]) => values[Number(number) - 1]!)
  return [text.replaceAll(/\$\d+/g, '?'), ...inOrder]
}

async function refuseMissing(path: string): Promise<void> {
  const size = await stat(path).then(
    found => found.size,
    () => 0,
  )
  if (size === 0) throw missing(resolve(path))
}

function foreign(path: string, reason: string): StoreUnusable {
  return new StoreUnusable(`${path} is not a Troupe store: ${reason}; it was left unchanged`)
}

function cannotOpen(path: string, error: unknown): StoreUnusable {
  return new StoreUnusable(
    `cannot open the store at ${path} (${reasonWithCode(error)}); it must be a file, in a folder that this user can write`,
  )
}

/**
 * Creates a missing file for its owner only. SQLite gives the same mode to the `-wal` and `-shm` files. An existing file
 * is not opened, and nothing is awaited, because closing a descriptor drops all locks of this process on the file.
 */
function createFile(path: string): void {
  makeDirectory(dirname(path))
  if (!existsSync(path)) closeSync(openSync(path, 'a', 0o600))
}
