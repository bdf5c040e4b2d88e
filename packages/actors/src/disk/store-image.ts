// A crash-consistent image of a store's files, taken while its owner may be writing. It contains all data synced
// before.
//
// Invariants:
// - Only the last segment changes, and only after its synced part.
// - Other segments can only be deleted, so all files are opened first.
// - The lock file is never opened, because closing it would release the owner's lock (lock.ts).
import { type FileHandle, open, readdir } from 'node:fs/promises'
import { join } from 'node:path'

const SEGMENT_NAME = /^\d{10}\.log$/
/**
 * The files besides the segments that a backup of a store includes. `place` is the marker by which a restored store
 * detects that it is a copy (copy-mark.ts).
 */
const SMALL_FILES = ['identity', 'place']
/**
 * The folder depth to which a `dataDir` is searched for stores. Deeper ones belong to the program, such as earlier
 * backups.
 */
const MAX_DEPTH = 2

/** The contents of a folder, as relative paths. */
export interface FolderContents {
  readonly stores: string[]
  /** Files, and folders without a store. */
  readonly others: string[]
}
export async function findStores(root: string, folder = '', depth = 1): Promise<FolderContents> {
  const found: FolderContents = { stores: [], others: [] }
  for (const name of (await namesIn(join(root, folder))).toSorted()) {
    const path = folder === '' ? name : `${folder}/${name}`
    const names = await namesIn(join(root, path))
    const within = depth < MAX_DEPTH && !isStore(names) ? await findStores(root, path, depth + 1) : undefined
    if (isStore(names)) found.stores.push(path)
    else if (within === undefined || within.stores.length === 0) found.others.push(path)
    else {
      found.stores.push(...within.stores)
      found.others.push(...within.others)
    }
  }
  return found
}
const isStore = (names: readonly string[]): boolean => names.includes('lock') && names.includes('identity')

/** Lists a folder. Returns an empty list if the path is missing or is a file. */
async function namesIn(folder: string): Promise<string[]> {
  try {
    return await readdir(folder)
  } catch (error) {
    if (hasCode(error, 'ENOTDIR') || hasCode(error, 'ENOENT')) return []
    throw error
  }
}
const hasCode = (error: unknown, code: string): boolean => (error as { code?: string }).code === code

export class StoreImage {
  /** The files of the image: open handles for immutable files, and an in-memory copy of the last segment. */
  readonly #files = new Map<string, FileHandle | Uint8Array>()
  readonly #handles: FileHandle[] = []

  static async of(directory: string): Promise<StoreImage> {
    for (;;) {
      const image = new StoreImage()
      const names = await readdir(directory)
      try {
        await image.#take(directory, names)
        return image
      } catch (error) {
        await image.close()
        // Retry if compaction has deleted a listed file: its live values are in a newer file, which was not listed.
        const now = await readdir(directory)
        if (!hasCode(error, 'ENOENT') || names.every(name => now.includes(name))) throw error
      }
    }
  }
  async #take(directory: string, names: readonly string[]): Promise<void> {
    const segments = names.filter(name => SEGMENT_NAME.test(name)).toSorted()
    for (const name of [...segments, ...SMALL_FILES.filter(file => names.includes(file))]) {
      const handle = await open(join(directory, name), 'r')
      this.#handles.push(handle)
      this.#files.set(name, handle)
    }
    for (const name of segments.toReversed()) {
      const bytes = await readStablePrefix(this.#files.get(name) as FileHandle)
      if (bytes.length > 0) return void this.#files.set(name, bytes)
      this.#files.delete(name) // This segment was just created and is empty, so the previous one is the last.
    }
  }

  get names(): string[] {
    return [...this.#files.keys()]
  }
  /** Reads part of a file. Returns an empty array at the end of the file. */
  async read(name: string, at: number, length: number): Promise<Uint8Array> {
    const file = this.#files.get(name)!
    return file instanceof Uint8Array ? file.slice(at, at + length) : await readFrom(file, at, length)
  }
  async close(): Promise<void> {
    await Promise.all(this.#handles.splice(0).map(handle => handle.close()))
  }
}

/**
 * Reads a file twice, and returns the common prefix. A single read could see zeros where a batch is being written,
 * followed by a later batch, which would look like damage.
 */
async function readStablePrefix(file: FileHandle): Promise<Uint8Array> {
  const { size } = await file.stat()
  const first = await readFrom(file, 0, size)
  const second = await readFrom(file, 0, size)
  if (Buffer.compare(first, second) === 0) return first
  let end = 0
  while (end < first.length && first[end] === second[end]) end++
  return first.subarray(0, end)
}
async function readFrom(file: FileHandle, at: number, length: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(length)
  let done = 0
  while (done < length) {
    const { bytesRead } = await file.read(bytes, done, length - done, at + done)
    if (bytesRead === 0) return bytes.slice(0, done)
    done += bytesRead
  }
  return bytes
}
