// `system.backup`: the `dataDir`s of all nodes, the store of persistent actors, and the files of `onBackup`, in one folder.
//
// Invariant: a node's folder in the backup restores all of its `dataDir`, so it has the store if the `dataDir` has.
import { existsSync } from 'node:fs'
import { link, open, readdir } from 'node:fs/promises'
import { dirname, join, relative, sep } from 'node:path'
import { InvalidCall } from '../../core/errors.ts'
import { isPartOf } from '../../disk/copied-files.ts'
import { makeDirectory, syncDirectory } from '../../disk/node-disk.ts'
import { type Backup, type BackupOptions, saveDataDirs, writeBackup } from '../../hosting/backup.ts'
import { NOT_A_TROUPE_STORE_REASON, POSTGRES_LABEL_IN_BACKUP } from '../../hosting/data-copy.ts'
import { receiver, type Sends } from '../../hosting/host.ts'
import { environmentOf } from '../../hosting/recording/recorded.ts'
import { STORE_FILE, type StoreDescription } from '../../store/description.ts'
import { backupStore } from '../../store/sql/backup.ts'
import type { SystemSettings } from '../options/options.ts'
/** The system compares this class with its own, to detect a second instance of this package. */
export { InvalidCall }

export function backUp(
  system: Sends,
  { store, dataDir, onBackup }: SystemSettings,
  folder: string,
  options?: BackupOptions,
): Promise<Backup> {
  const save = async (_: Sends, draft: string): Promise<Partial<Backup>> => {
    const saved = await saveActors(system, store?.description, dataDir, draft)
    if (onBackup !== undefined) await runBackupHookAndSyncFiles(draft, onBackup)
    return saved
  }
  return writeBackup(system, folder, save, options)
}

/** Calls the program's `onBackup` hook `write` to add its own files to the backup folder, and syncs those files. */
async function runBackupHookAndSyncFiles(folder: string, write: (folder: string) => unknown): Promise<void> {
  makeDirectory(folder)
  await write(folder)
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name)
    if (entry.isDirectory()) syncDirectory(path)
    else await syncFile(path)
  }
  syncDirectory(folder)
}

async function syncFile(path: string): Promise<void> {
  const file = await open(path, 'r+')
  try {
    await file.sync()
  } finally {
    await file.close()
  }
}

/** Lists the files in a standalone `dataDir` other than the store's `file`. They are the program's own. */
async function listFilesOutsideStore(file: string | undefined, dataDir: string | undefined): Promise<Partial<Backup>> {
  if (dataDir === undefined || !existsSync(dataDir)) return {}
  const others = (await readdir(dataDir)).filter(name => file === undefined || !isPartOf(file, dataDir, name))
  return { omitted: others.map(path => ({ path, why: NOT_A_TROUPE_STORE_REASON })) }
}

async function saveActors(
  system: Sends,
  store: StoreDescription | undefined,
  dataDir: string | undefined,
  folder: string,
): Promise<Partial<Backup>> {
  const { node } = receiver(system).core.platform
  const file = store?.kind === 'sqlite' ? store.path : undefined
  const copy = join(folder, STORE_FILE)
  let copied: Promise<void> | undefined
  const saveStore =
    store && (file === undefined || existsSync(file)) ? () => (copied ??= backupStore(store, copy)) : undefined
  const saved =
    node === undefined ? await listFilesOutsideStore(file, dataDir) : await saveDataDirs(system, folder, saveStore)
  if (store === undefined && !existsSync(folder))
    throw new InvalidCall('there is nothing to back up: this node has no store, and no node has a dataDir')
  if (saveStore === undefined) return saved
  await saveStore()
  if (node?.dataDir !== undefined && file?.startsWith(node.dataDir + sep)) {
    const inNode = join(folder, environmentOf(system).node!, relative(node.dataDir, file))
    makeDirectory(dirname(inNode))
    // some file systems have no hard links
    await link(copy, inNode).catch(() => backupStore({ kind: 'sqlite', path: copy }, inNode))
    syncDirectory(dirname(inNode))
  }
  const { stores = [], omitted = [] } = saved
  return {
    ...saved,
    stores: [...stores, STORE_FILE],
    omitted: omitted.filter(({ path }) => path !== (file ?? POSTGRES_LABEL_IN_BACKUP)),
  }
}
