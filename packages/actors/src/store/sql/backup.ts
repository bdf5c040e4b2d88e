// A backup of a store in SQLite, taken while nodes write to it.
//
// Invariants: the backup is the store as one commit left it, in a single file that needs no log beside it. The file gets
// its name only when it is whole and synced, and replaces no other. Writers never wait for it.
import { randomUUID } from 'node:crypto'
import { chmod, lstat, open, rename, rm, stat } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { InvalidCall } from '../../core/errors.ts'
import type { StoreDescription } from '../description.ts'
import { createFolder, SqliteFile, syncFolder } from './sqlite-file.ts'

/** All pages in one step, and so from one snapshot. Between steps, each write would make the backup start over. */
const PAGES_PER_STEP = 2 ** 31 - 1

/**
 * Writes a consistent backup of a SQLite store to a new file, while nodes go on writing. To restore it, stop the nodes,
 * delete the store's `-wal` and `-shm` files, and put the backup in its place. For PostgreSQL, use `pg_dump`.
 */
export async function backupStore(store: StoreDescription, file: string): Promise<void> {
  if ((store as StoreDescription | undefined)?.kind !== 'sqlite' || !('path' in store)) {
    throw new InvalidCall('backupStore takes a store from sqlite(path); for PostgreSQL, use pg_dump')
  }
  const path = resolve(file)
  if (await lstat(path).catch(() => undefined))
    throw new InvalidCall(`backupStore: ${path} exists already; name a new file`)
  const source = await SqliteFile.openExisting(store.path)
  const partial = `${path}.${randomUUID()}.partial`
  try {
    await createFolder(dirname(path))
    // created here, so that nobody who may not read the store can read its backup
    const handle = await open(partial, 'wx', 0o600)
    try {
      await writeSnapshot(source, partial)
      await handle.sync()
    } finally {
      await handle.close()
    }
    await chmod(partial, (await stat(source.path)).mode & 0o777)
    await rename(partial, path)
    await syncFolder(dirname(path))
  } catch (error) {
    await rm(partial, { force: true })
    throw source.explain(error)
  } finally {
    source.close()
  }
}

async function writeSnapshot(source: SqliteFile, path: string): Promise<void> {
  const { backup } = await import('node:sqlite')
  // Node.js before 22.16 lacks `backup`, which works on another thread
  if (backup === undefined) source.run('vacuum into ?', path)
  else await backup(source.database, path, { rate: PAGES_PER_STEP })
}
