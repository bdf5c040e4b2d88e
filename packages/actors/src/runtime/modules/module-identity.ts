// Asks Node's loaders which module a definition comes from, on behalf of core/behaviors/evaluations.ts.
import { createRequire } from 'node:module'
import { fileURLToPath } from 'node:url'
import { withoutQuery } from '../../core/behaviors/evaluations.ts'
import { pathOf } from './application-files.ts'

/** Returns the `module` of a file that Node.js has loaded as CommonJS. */
export function findRequired(url: string): object | undefined {
  // A sandbox such as Jest's has a `require` of its own, and is another realm than that of Node's modules.
  const isSandbox = !(fileURLToPath instanceof Function)
  const path = pathOf(url)
  return path === undefined || isSandbox ? undefined : createRequire(path).cache[path]
}

/** A loader for hot reloading counts the versions of a file in its query, and each thread would count for itself. */
export function withoutLoaderQuery(url: string): string {
  try {
    const added = new URL(import.meta.resolve(withoutQuery(url))).searchParams
    const result = new URL(url)
    for (const name of added.keys()) result.searchParams.delete(name)
    return added.size === 0 ? url : result.href
  } catch {
    return url // The loader refuses the file on this thread, or a tool has loaded Troupe itself.
  }
}
