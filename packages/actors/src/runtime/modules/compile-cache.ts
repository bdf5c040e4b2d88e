// Node's compile cache on threads, which do not inherit it: a program that has turned it on wants it there too.
import { dirname } from 'node:path'

/** For `new Worker`; undefined where there is none. */
export function compileCache(): { env: NodeJS.ProcessEnv } | undefined {
  // Deno has no such function
  const directory = process.getBuiltinModule('node:module').getCompileCacheDir?.()
  // what it names lies one level below what it was given
  return directory === undefined ? undefined : { env: { ...process.env, NODE_COMPILE_CACHE: dirname(directory) } }
}
