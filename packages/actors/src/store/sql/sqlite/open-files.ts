// Notices when the files of an open SQLite store are deleted or replaced. SQLite itself goes on writing to the old ones,
// and reports commits that no restart would find.
//
// Invariants:
// - It takes nothing that SQLite does for a loss, whether in this process or in another.
// - It opens the main file only through SQLite, as closing another descriptor would drop the locks of this process.
import { type BigIntStats, closeSync, openSync, readSync, realpathSync, statSync } from 'node:fs'
import type { DatabaseSync } from 'node:sqlite'
import { pathToFileURL } from 'node:url'
import { SQLITE_CODES, codeOf } from './result-codes.ts'

/** The row of the table `store` as the main database file has it, without the commits in the write-ahead log. */
interface StoreRowInMainDatabaseFile {
  readonly id: string
  readonly counter: number
  readonly origin: string | null
}

const stat = (path: string): BigIntStats | undefined => statSync(path, { bigint: true, throwIfNoEntry: false })

export class SqliteFileMonitor {
  /** The size of SQLite's write-ahead log at the latest check. */
  logBytes = 0
  readonly #Database: typeof DatabaseSync
  /** The database file, its write-ahead log and the log's index. An inode is not reused while SQLite has it open. */
  readonly #files: readonly { readonly path: string; readonly inode: bigint | undefined }[]
  /** The file descriptor of the write-ahead log. It stays open, as each commit reads the log's first byte. */
  readonly #logDescriptor: number
  readonly #logFirstByte = new Uint8Array(1)
  /** The database file's modification time when its checkpointed row was last read. */
  #modifiedAt: bigint | undefined
  #lastStoreRowInMainFile: StoreRowInMainDatabaseFile | undefined

  /** Starts to monitor a database's files. The connection must have used its write-ahead log, so the file exists. */
  constructor(Database: typeof DatabaseSync, path: string) {
    const real = realpathSync(path) // SQLite keeps the log beside the target of a link
    this.#Database = Database
    this.#files = [real, `${real}-wal`, `${real}-shm`].map(one => ({ path: one, inode: stat(one)?.ino }))
    this.#isOverwritten(stat(real)!)
    this.#logDescriptor = openSync(`${real}-wal`, 'r')
  }

  close(): void {
    closeSync(this.#logDescriptor)
  }

  /** Describes which SQLite file was deleted or replaced, or returns undefined if none was. */
  findDeletedOrReplacedFile(): { readonly what: string; readonly isLogDeleted: boolean } | undefined {
    const found: BigIntStats[] = []
    for (const { path, inode } of this.#files) {
      const stats = stat(path)
      if (stats === undefined) return { what: `${path} has been deleted`, isLogDeleted: found.length === 1 }
      if (stats.ino !== inode) return { what: `${path} has been replaced`, isLogDeleted: false }
      found.push(stats)
    }
    this.logBytes = Number(found[1]!.size)
    const overwritten = this.#isOverwritten(found[0]!) ? 0 : this.#hasLogLostHeader() ? 1 : undefined
    if (overwritten === undefined) return undefined
    return { what: `${this.#files[overwritten]!.path} has been overwritten`, isLogDeleted: false }
  }

  /** True if the database file was overwritten in place, as by `cp`. A checkpoint never takes it to an older state. */
  #isOverwritten({ mtimeNs }: BigIntStats): boolean {
    if (mtimeNs === this.#modifiedAt) return false
    const before = this.#lastStoreRowInMainFile
    try {
      const now = (this.#lastStoreRowInMainFile = this.#readCheckpointState())
      this.#modifiedAt = mtimeNs
      const isCopy = now.origin !== before?.origin && now.origin?.startsWith('at a ') === true
      return isCopy || (before !== undefined && (now.id !== before.id || now.counter < before.counter))
    } catch (error) {
      // The file looks corrupt during a checkpoint, so read it again next time. A new store has no table yet.
      if (codeOf(error) !== SQLITE_CODES.corrupt) this.#modifiedAt = mtimeNs
      return (
        before !== undefined && (codeOf(error) === SQLITE_CODES.error || codeOf(error) === SQLITE_CODES.notADatabase)
      )
    }
  }

  #readCheckpointState(): StoreRowInMainDatabaseFile {
    const main = new this.#Database(`${pathToFileURL(this.#files[0]!.path).href}?immutable=1`, { readOnly: true })
    try {
      return main.prepare('select id, counter, origin from store').get() as unknown as StoreRowInMainDatabaseFile
    } finally {
      main.close()
    }
  }

  /** True if the write-ahead log was truncated from outside. SQLite then writes on at its old offset, after a hole. */
  #hasLogLostHeader(): boolean {
    return readSync(this.#logDescriptor, this.#logFirstByte, 0, 1, 0) === 1 && this.#logFirstByte[0] !== 0x37
  }
}
