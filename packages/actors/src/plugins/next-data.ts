// Keeps `next build` away from data. It would copy a store that lies beside files that a route reads. And it would delete
// what a standalone server with an earlier release of Troupe has left in its output.
import { closeSync, globSync, openSync, readFileSync, readSync, statSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { STORE_FILE } from '../store/description.ts'
import { APPLICATION_ID } from '../store/sql/sqlite/schema.ts'

/** Where the header of a SQLite file has its `application_id`. */
const APPLICATION_ID_AT = 68

/** Returns the paths of the files of Troupe's stores in a project, with their logs. */
export function filesOfStores(root: string): string[] {
  const found = globSync('**/*.{sqlite,sqlite3,db}', { cwd: root, exclude: path => basename(path) === 'node_modules' })
  const stores = found.map(path => join(root, path)).filter(isStore)
  return stores.flatMap(path => [path, `${path}-wal`, `${path}-shm`])
}

function isStore(path: string): boolean {
  const id = Buffer.alloc(4)
  id.writeUInt32BE(APPLICATION_ID)
  let file: number | undefined
  try {
    const found = Buffer.alloc(id.length)
    readSync((file = openSync(path, 'r')), found, 0, found.length, APPLICATION_ID_AT)
    // While a new store is open, only its log has the header.
    return found.equals(id) || (basename(path) === STORE_FILE && readFileSync(`${path}-wal`).includes(id))
  } catch {
    return false // It is a folder, closed to the build, or without a log.
  } finally {
    if (file !== undefined) closeSync(file)
  }
}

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
