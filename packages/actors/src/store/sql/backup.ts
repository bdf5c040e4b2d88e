// Takes a backup of a store while nodes write to it. The backup is a SQLite store, also that of PostgreSQL.
//
// Invariants:
// - The backup is the store as of one commit, in a single file that needs no write-ahead log.
// - The file gets its name only when it is complete and synced, and never replaces another file.
// - Writers never wait for the backup.
import { lstat, open } from 'node:fs/promises'
import { toNamespacedPath } from 'node:path'
import { dataPath } from '../../disk/data-path.ts'
import { InvalidCall, TroupeError } from '../../core/errors.ts'
import { writeFromDraft } from '../../disk/copied-files.ts'
import type { PostgresDescription, StoreDescription } from '../description.ts'
import { StoreUnavailable } from '../errors.ts'
import { sqliteSide } from './copy-sides.ts'
import { copySnapshot } from './copy.ts'
import { SqliteFile } from './sqlite/file.ts'
import { isFailedRead, reasonWithCode } from './sqlite/result-codes.ts'

/** Makes the backup copy all pages in one step, from one snapshot. A write between steps would restart it. */
const PAGES_PER_STEP = 2 ** 31 - 1
/** Turns off a backup's write-ahead log, so that it opens on a read-only disk. The file is synced once, at the end. */
const DISABLE_WAL_PRAGMAS = 'pragma journal_mode = memory; pragma synchronous = off'

/**
 * Writes a store as it is at one moment to a new SQLite file, while nodes go on writing. To restore it, stop the nodes,
 * delete the store's `-wal` and `-shm` files, and put the backup in its place. For PostgreSQL, use `copyStore`.
 */
export async function backupStore(store: StoreDescription, file: string): Promise<void> {
  const kind: unknown = (store as StoreDescription | undefined)?.kind
  if (kind !== 'sqlite' && kind !== 'postgres')
    throw new InvalidCall('backupStore takes a store: sqlite(path) or postgres(url)')
  const path = dataPath('backupStore:', file)
  if (await lstat(path).catch(() => undefined))
    throw new InvalidCall(`backupStore: ${path} exists already; name a new file`)
  const writeDraft = async (draft: string): Promise<void> => {
    // create the file here with mode 0600, as SQLite would create one that all users can read
    const handle = await open(draft, 'wx', 0o600)
    try {
      await (store.kind === 'sqlite'
        ? backUpSqliteFile(dataPath('backupStore:', store.path), draft)
        : backUpPostgres(store, draft))
      await handle.sync()
    } finally {
      await handle.close()
    }
  }
  await writeFromDraft(path, writeDraft).catch((error: unknown) => {
    if (error instanceof TroupeError) throw error
    throw new StoreUnavailable(`cannot write the backup ${path}: ${reasonWithCode(error)}`)
  })
}

async function backUpSqliteFile(from: string, draft: string): Promise<void> {
  const { backup, DatabaseSync } = await import('node:sqlite')
  const source = await SqliteFile.openExisting(from)
  try {
    // `sqlite.backup` runs on another thread, but Node.js before 22.16 lacks it, so fall back to `vacuum into`
    if (backup === undefined) source.run('vacuum into ?', draft)
    else await backup(source.database, draft, { rate: PAGES_PER_STEP })
  } catch (error) {
    throw isFailedRead(error) ? source.explain(error) : error
  } finally {
    source.close()
  }
  const copy = new DatabaseSync(toNamespacedPath(draft))
  try {
    // Mark the file as a backup, to detect a restore: copied over the live database, it would keep that file's inode.
    copy.exec(`${DISABLE_WAL_PRAGMAS}; update store set origin = 'at a backup'`)
  } finally {
    copy.close()
  }
}

async function backUpPostgres(from: PostgresDescription, draft: string): Promise<void> {
  const file = await SqliteFile.open(draft)
  try {
    file.database.exec(`${DISABLE_WAL_PRAGMAS}; begin`)
    await copySnapshot(from, sqliteSide(file))
  } finally {
    file.close()
  }
}
