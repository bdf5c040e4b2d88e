// Takes a backup of a SQLite store while nodes write to it.
//
// Invariants:
// - The backup is the store as of one commit, in a single file that needs no write-ahead log.
// - The file gets its name only when it is complete and synced, and never replaces another file.
// - Writers never wait for the backup.
import { lstat, open } from 'node:fs/promises'
import { toNamespacedPath } from 'node:path'
import { dataPath } from '../../disk/data-path.ts'
import { InvalidCall } from '../../core/errors.ts'
import { writeFromDraft } from '../../disk/copied-files.ts'
import type { StoreDescription } from '../description.ts'
import { SqliteFile } from './sqlite/file.ts'

/** Makes the backup copy all pages in one step, from one snapshot. A write between steps would restart it. */
const PAGES_PER_STEP = 2 ** 31 - 1

/**
 * Writes a consistent backup of a SQLite store to a new file, while nodes go on writing. To restore it, stop the nodes,
 * delete the store's `-wal` and `-shm` files, and put the backup in its place. For PostgreSQL, use `pg_dump`.
 */
export async function backupStore(store: StoreDescription, file: string): Promise<void> {
  if ((store as StoreDescription | undefined)?.kind !== 'sqlite' || !('path' in store)) {
    throw new InvalidCall('backupStore takes a store from sqlite(path); for PostgreSQL, use pg_dump')
  }
  const path = dataPath('backupStore:', file)
  if (await lstat(path).catch(() => undefined))
    throw new InvalidCall(`backupStore: ${path} exists already; name a new file`)
  const source = await SqliteFile.openExisting(dataPath('backupStore:', store.path))
  try {
    await writeFromDraft(path, draft => writeSnapshot(source, draft))
  } catch (error) {
    throw source.explain(error)
  } finally {
    source.close()
  }
}

async function writeSnapshot(source: SqliteFile, path: string): Promise<void> {
  const { backup, DatabaseSync } = await import('node:sqlite')
  // SQLite would create a file that all users can read
  const handle = await open(path, 'wx', 0o600)
  try {
    // `backup` runs on another thread, but Node.js before 22.16 lacks it
    if (backup === undefined) source.run('vacuum into ?', path)
    else await backup(source.database, path, { rate: PAGES_PER_STEP })
    // A backup that is copied over the original file has its inode, so only this shows the restore (`SMALL_COUNTER_LIMIT`).
    const copy = new DatabaseSync(toNamespacedPath(path))
    try {
      copy.exec(`update store set origin = 'at a backup'`)
    } finally {
      copy.close()
    }
    await handle.sync()
  } finally {
    await handle.close()
  }
}
