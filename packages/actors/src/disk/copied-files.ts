// Reads and writes the files and the folder of a backup.
//
// Invariants:
// - A written file is synced, and so is its directory entry.
// - A path may come from another node, and cannot escape the target folder.
import { existsSync } from 'node:fs'
import { chmod, mkdtemp, open, readdir, readFile, rm } from 'node:fs/promises'
import { dirname, join, resolve, sep } from 'node:path'
import { dataPath } from './data-path.ts'
import { InvalidCall } from '../core/errors.ts'
import { makeDirectory, syncDirectory } from './node-disk.ts'
import { renameWithRetry } from './rename.ts'

export async function readWhole(folder: string, path: string): Promise<Uint8Array> {
  return new Uint8Array(await readFile(join(folder, path)))
}

export const exists = (path: string): boolean => existsSync(path)

/** True if `path` within `folder` is the SQLite database `file`, or its log or index. */
export function isPartOf(file: string, folder: string, path: string): boolean {
  return ['', '-wal', '-shm'].some(suffix => join(folder, path) === file + suffix)
}

/** Writes and syncs a file inside `folder`. `chunkAt` returns the bytes at an offset, and an empty chunk at the end. */
export async function writeWithin(
  folder: string,
  path: string,
  chunkAt: (at: number) => Uint8Array | Promise<Uint8Array>,
): Promise<void> {
  const target = resolve(folder, path)
  if (!target.startsWith(resolve(folder) + sep)) throw new InvalidCall(`'${path}' is not a path within a dataDir`)
  makeDirectory(dirname(target))
  const file = await open(target, 'w', 0o600)
  try {
    for (let at = 0, chunk = await chunkAt(0); chunk.length > 0; chunk = await chunkAt((at += chunk.length)))
      await file.writeFile(chunk)
    await file.sync()
  } finally {
    await file.close()
  }
  syncDirectory(dirname(target))
}

/** Has `write` create a draft, which becomes the new file or folder `target`. A failure leaves nothing. */
export async function writeFromDraft<T>(target: string, write: (draft: string) => Promise<T>): Promise<T> {
  makeDirectory(dirname(target))
  // other users cannot enter a temporary folder, and no second backup shares it
  const draft = join(await mkdtemp(`${target}.part-`), 'draft')
  try {
    const result = await write(draft)
    await renameWithRetry(draft, target)
    syncDirectory(dirname(target))
    return result
  } finally {
    await rm(dirname(draft), { recursive: true, force: true })
  }
}

/** Like `writeFromDraft`, for a new folder that only its owner can read. */
export async function writeFolder<T>(path: string, write: (draft: string) => Promise<T>): Promise<T> {
  const target = dataPath('backup:', path)
  if (existsSync(target)) throw new InvalidCall(`backup: ${target} exists already: name a new folder`)
  return await writeFromDraft(target, async draft => {
    const result = await write(draft)
    makeDirectory(draft)
    await chmod(draft, 0o700)
    for (const entry of await readdir(draft, { recursive: true, withFileTypes: true }))
      await chmod(join(entry.parentPath, entry.name), entry.isDirectory() ? 0o700 : 0o600)
    return result
  })
}
