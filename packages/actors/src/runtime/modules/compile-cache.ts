// Turns on Node's compile cache, without which each thread compiles Troupe and strips types again.
//
// Invariants:
// - A cache that the program has enabled is passed on, as threads do not inherit it.
// - Otherwise the threads use a folder that no other user can write, because they run the code that it holds.
// - The program's environment stays as it is, so its child processes are not affected.
import { lstatSync, mkdirSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, resolve } from 'node:path'

const OTHERS_MAY_WRITE = 0o022
/** In a folder with this mode bit, such as /tmp, only its owner can rename or remove an entry. */
const STICKY = 0o1000

/** By this time a thread has usually loaded the modules that it needs at its next start. */
const SAVE_AFTER_MS = 2_000

/** Enables the cache for the modules that this thread loads from now on, unless it has one. */
export function enableCompileCache(): void {
  const nodeModule = process.getBuiltinModule('node:module')
  const folder = nodeModule.getCompileCacheDir?.() === undefined ? defaultFolder() : undefined
  if (folder === undefined) return
  nodeModule.enableCompileCache?.(folder)
  saveCompileCacheSoon()
}

/** Node.js writes the cache only at an orderly exit, but a thread may be terminated, or its process killed. */
export function saveCompileCache(): void {
  process.getBuiltinModule('node:module').flushCompileCache?.()
}
export function saveCompileCacheSoon(): void {
  setTimeout(saveCompileCache, SAVE_AFTER_MS).unref()
}

/** Returns the `new Worker` options that enable the compile cache, or undefined if the cache is off. */
export function compileCache(): { env: NodeJS.ProcessEnv } | undefined {
  // Deno lacks `getCompileCacheDir`.
  const enabled = process.getBuiltinModule('node:module').getCompileCacheDir?.()
  // Pass the parent folder, because Node.js reports a subdirectory of the directory that was configured.
  const folder = enabled === undefined ? defaultFolder() : dirname(enabled)
  return folder === undefined ? undefined : { env: { ...process.env, NODE_COMPILE_CACHE: folder } }
}

function defaultFolder(): string | undefined {
  const { NODE_COMPILE_CACHE, NODE_DISABLE_COMPILE_CACHE, NODE_V8_COVERAGE } = process.env
  // Coverage is less precise for cached code.
  if (NODE_COMPILE_CACHE !== undefined || NODE_DISABLE_COMPILE_CACHE !== undefined || NODE_V8_COVERAGE) return undefined
  try {
    // Windows has no user ids, and gives each user a temporary folder.
    const user = process.geteuid?.()
    const folder = resolve(tmpdir(), `troupe-compile-cache-${user ?? 'user'}`)
    const parent = statSync(dirname(folder))
    if (user !== undefined && (parent.mode & OTHERS_MAY_WRITE) !== 0 && (parent.mode & STICKY) === 0) return undefined
    mkdirSync(folder, { recursive: true, mode: 0o700 })
    const found = lstatSync(folder)
    const isPrivate = user === undefined || (found.uid === user && (found.mode & OTHERS_MAY_WRITE) === 0)
    return found.isDirectory() && isPrivate ? folder : undefined
  } catch {
    return undefined // The temporary folder is missing or read-only, and threads start without a cache.
  }
}
