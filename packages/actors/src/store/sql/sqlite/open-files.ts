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

/** The row of the table `store` in the main file, without the commits that are only in the log. */
interface CheckpointedStoreRow {
  readonly id: string
  readonly counter: number
  readonly origin: string | null
}

const stat = (path: string): BigIntStats | undefined => statSync(path, { bigint: true, throwIfNoEntry: false })

export class SqliteFileMonitor {
  /** The size of the log at the latest check. */
  logBytes = 0
  readonly #Database: typeof DatabaseSync
  /** The main file, the log and its index. An inode is not reused while SQLite has it open. */
  readonly #files: readonly { readonly path: string; readonly inode: bigint | undefined }[]
  /** The log's descriptor. It stays open, as each commit reads the first byte into `#logFirstByte`. */
  readonly #logDescriptor: number
  readonly #logFirstByte = new Uint8Array(1)
  /** The modification time of the main file at which `#checkpointedRow` was read. */
  #modifiedAt: bigint | undefined
  #checkpointedRow: CheckpointedStoreRow | undefined

  /** The connection must have used its log already. */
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

  /** Returns what has happened to one of the files, or undefined if a restart would find the latest commit. */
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

  /** `cp` keeps the inode. Only a checkpoint may write the main file, and that never takes it back to an earlier state. */
  #isOverwritten({ mtimeNs }: BigIntStats): boolean {
    if (mtimeNs === this.#modifiedAt) return false
    const before = this.#checkpointedRow
    try {
      const now = (this.#checkpointedRow = this.#readCheckpointState())
      this.#modifiedAt = mtimeNs
      const isCopy = now.origin !== before?.origin && now.origin?.startsWith('at a ') === true
      return isCopy || (before !== undefined && (now.id !== before.id || now.counter < before.counter))
    } catch (error) {
      // A file looks damaged during a checkpoint, so the next check reads it again. A new store has no table yet.
      if (codeOf(error) !== SQLITE_CODES.corrupt) this.#modifiedAt = mtimeNs
      return (
        before !== undefined && (codeOf(error) === SQLITE_CODES.error || codeOf(error) === SQLITE_CODES.notADatabase)
      )
    }
  }

  #readCheckpointState(): CheckpointedStoreRow {
    const main = new this.#Database(`${pathToFileURL(this.#files[0]!.path).href}?immutable=1`, { readOnly: true })
    try {
      return main.prepare('select id, counter, origin from store').get() as unknown as CheckpointedStoreRow
    } finally {
      main.close()
    }
  }

  /** After a log has been emptied, SQLite writes at its old offset, behind a hole. It holds no lock on that file. */
  #hasLogLostHeader(): boolean {
    return readSync(this.#logDescriptor, this.#logFirstByte, 0, 1, 0) === 1 && this.#logFirstByte[0] !== 0x37
  }
}
