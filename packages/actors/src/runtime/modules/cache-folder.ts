// Finds the folder for compiled code: the one of Node's compile cache if that is on, or else a private one.
//
// Invariant: no other user can write to the private folder, because threads run the code that it holds.
import { lstatSync, mkdirSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, resolve } from 'node:path'

const OTHERS_MAY_WRITE = 0o022
/** In a folder with this mode bit, such as /tmp, only its owner can rename or remove an entry. */
const STICKY = 0o1000

/** Returns undefined if nothing may be cached. */
export function cacheFolder(): string | undefined {
  // Deno lacks `getCompileCacheDir`.
  const enabled = process.getBuiltinModule('node:module').getCompileCacheDir?.()
  // Node.js reports a subdirectory of the directory that was configured.
  return enabled === undefined ? privateFolder() : dirname(enabled)
}

function privateFolder(): string | undefined {
  const { NODE_COMPILE_CACHE, NODE_DISABLE_COMPILE_CACHE, NODE_V8_COVERAGE } = process.env
  // Coverage is less precise for cached code.
  if (NODE_COMPILE_CACHE !== undefined || NODE_DISABLE_COMPILE_CACHE !== undefined || NODE_V8_COVERAGE) return undefined
  try {
    // Windows has no user ids, and gives each user a temporary folder.
    const folder = resolve(tmpdir(), `troupe-compile-cache-${process.geteuid?.() ?? 'user'}`)
    if (!mayOthersReplace(folder)) mkdirSync(folder, { recursive: true, mode: 0o700 })
    return isPrivate(folder) ? folder : undefined
  } catch {
    return undefined // The temporary folder is missing or read-only, and threads start without a cache.
  }
}

/** True if no other user can change what the folder holds. Throws if it does not exist. */
function isPrivate(folder: string): boolean {
  const [found, user] = [lstatSync(folder), process.geteuid?.()]
  if (!found.isDirectory() || mayOthersReplace(folder)) return false
  return user === undefined || (found.uid === user && (found.mode & OTHERS_MAY_WRITE) === 0)
}

function mayOthersReplace(folder: string): boolean {
  const { mode } = statSync(dirname(folder))
  return process.geteuid?.() !== undefined && (mode & OTHERS_MAY_WRITE) !== 0 && (mode & STICKY) === 0
}
