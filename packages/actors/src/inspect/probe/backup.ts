// The action `backup`: the `dataDir`s of all nodes, and the store of persistent actors if it is SQLite, in one folder.
//
// Invariants:
// - The folder is new, and only its user can read it.
// - The result names all that the backup lacks.
import { existsSync } from 'node:fs'
import { mkdir, rm } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { copyDataDirs } from '../../hosting/data-copy.ts'
import { receiver, type Sends } from '../../hosting/host.ts'
import { type BackupResult, declaredBackUp } from '../../hosting/inspectable.ts'
import { InspectError } from '../api.ts'

const STORE_FILE = 'store.sqlite'

export interface BackupWire {
  readonly path: string
  /** Sentences for the operator. */
  readonly notes: readonly string[]
}

export async function backUp(by: Sends, folder: string): Promise<BackupWire> {
  const { node, store } = receiver(by).core.platform
  const path = resolve(folder)
  const file = store?.file !== undefined && existsSync(store.file) ? store.file : undefined
  if (existsSync(path)) throw new InspectError('failed', `${path} exists already: name a new folder`)
  if (node?.dataDir === undefined && file === undefined) {
    const why =
      store === undefined || store.file !== undefined ? 'this node has nothing on disk' : 'use pg_dump for PostgreSQL'
    throw new InspectError('failed', `there is nothing to back up: ${why}`)
  }
  const { omitted = [], unpaused = [] } =
    node?.dataDir === undefined ? await createFolder(path) : await (declaredBackUp() ?? copy)(by, path)
  try {
    const { backupStore } = await import('../../store/sql/backup.ts')
    if (file !== undefined) await backupStore({ kind: 'sqlite', path: file }, join(path, STORE_FILE))
  } catch (error) {
    await rm(path, { recursive: true, force: true })
    throw error
  }
  const notes = omitted.filter(one => one.path !== file).map(one => `It lacks ${one.path}: ${one.why}.`)
  if (unpaused.length > 0) notes.push(`It may lack tells between groups, as ${unpaused.join(', ')} did not pause them.`)
  return {
    path,
    notes: file === undefined ? notes : [`${STORE_FILE} in it is the store of the persistent actors.`, ...notes],
  }
}

async function createFolder(path: string): Promise<BackupResult> {
  await mkdir(dirname(path), { recursive: true })
  await mkdir(path, { mode: 0o700 })
  return {}
}
/** Copies the nodes' folders of a program that has no replicated actors. */
async function copy(by: Sends, path: string): Promise<BackupResult> {
  await createFolder(path)
  try {
    return await copyDataDirs(by, path)
  } catch (error) {
    await rm(path, { recursive: true, force: true })
    throw error
  }
}
