// Keeps `next build` from deleting data that a standalone server with an earlier release of Troupe has left in its output.
import { globSync, statSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { STORE_FILE } from '../store/description.ts'

/** Throws if a server has written a `dataDir` into the output. Call it before the build empties `distDir`. */
export function assertNoDataIn(distDir: string): void {
  const cwd = join(distDir, 'standalone')
  const find = (pattern: string): string[] =>
    globSync(pattern, { cwd, exclude: path => basename(path) === 'node_modules' }).map(path => join(cwd, path))
  // The build writes server.js after it has copied the project's files, which may include a store.
  const builtAt = Math.max(...find('**/server.js').map(file => statSync(file).mtimeMs))
  const data = find(`**/{${STORE_FILE},votes-*.lock}`).find(file => statSync(file).mtimeMs > builtAt)
  if (data === undefined) return
  throw new Error(
    `withTroupe: this build would delete the data in ${dirname(data)}. Stop the server, and move that folder into the project, where a relative dataDir now starts`,
  )
}
