// Passes Node's compile cache on to worker threads, which do not inherit it from the program.
import { dirname } from 'node:path'

/** Returns the `new Worker` options that enable the compile cache, or undefined if the cache is off. */
export function compileCache(): { env: NodeJS.ProcessEnv } | undefined {
  // Deno lacks `getCompileCacheDir`.
  const directory = process.getBuiltinModule('node:module').getCompileCacheDir?.()
  // Pass the parent folder, because Node.js reports a subdirectory of the directory that was configured.
  return directory === undefined ? undefined : { env: { ...process.env, NODE_COMPILE_CACHE: dirname(directory) } }
}
