// Maps a name that a user has chosen, such as a group's, to a folder.
//
// Invariants:
// - Two names never share a folder, even if the file system ignores case, as on Windows and macOS.
// - Any name works, even one that the file system refuses.
// - A folder is found by its exact spelling, so a `dataDir` from one operating system opens on another.
import { hash } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { makeDirectory } from './node-disk.ts'
import { simulatedFolders } from './simulated-folders.ts'

/** Names that only some programs on Windows can open: those of devices, and those that end in a dot. */
const AWKWARD_ON_WINDOWS = /^(con|prn|aux|nul|com\d|lpt\d)(\.|$)|\.$/i
/** The error codes for a file name that is too long, or has a forbidden character. */
const REFUSED_NAME_CODES = new Set(['ENAMETOOLONG', 'EINVAL', 'ENOENT'])

/**
 * Creates or finds the folder for `name` in `parent`, and returns its path. The folder has that name, URL-encoded, if
 * the file system allows it. Otherwise it has a hash of the name.
 */
export function namedFolder(parent: string, name: string): string {
  const readable = encodeURIComponent(name)
  if (simulatedFolders.at(parent) !== undefined) return `${parent}/${readable}`
  // Listings never contain '.' or '..', and existing stores with these names are at the paths that they resolve to.
  if (readable === '.' || readable === '..') return join(parent, readable)
  const hashed = `%-${hash('sha256', name).slice(0, 32)}` // No URL-encoded name begins with '%-'.
  makeDirectory(parent)
  const exists = (entry: string): boolean => readdirSync(parent).includes(entry)
  if (exists(hashed)) return join(parent, hashed)
  if (process.platform !== 'win32' || !AWKWARD_ON_WINDOWS.test(readable)) makeIfAllowed(join(parent, readable))
  const folder = join(parent, exists(readable) ? readable : hashed)
  makeDirectory(folder)
  return folder
}

/** Creates a folder. Does nothing if the file system refuses the name, or takes it for one that differs in case. */
function makeIfAllowed(folder: string): void {
  try {
    makeDirectory(folder)
  } catch (error) {
    if (!REFUSED_NAME_CODES.has((error as NodeJS.ErrnoException).code ?? '')) throw error
  }
}
