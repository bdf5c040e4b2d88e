// Keeps a shared system that a prerendered page starts away from the server's data. A build's code is not deployed yet,
// and a state that it upgraded would be unreadable for the running server.
//
// Invariants:
// - The system takes no due work from its store, and continues no workflow.
// - It gets a copy of a SQLite store, and a cluster of its own. Where there can be no copy, it warns.
import { existsSync, mkdirSync, mkdtempSync } from 'node:fs'
import { basename, join } from 'node:path'
import { dataPath } from '../../disk/data-path.ts'
import { BUILD_VARIABLE, markBuild, skipStoredWork } from '../../runtime/modules/build-mark.ts'
import { sqlite, STORE_FILE } from '../../store/description.ts'
import { SqliteFile } from '../../store/sql/sqlite/file.ts'
import type { AnyNodeOptions } from '../options/auto-options.ts'
import type { SystemOptions } from '../options/options.ts'

type Options = SystemOptions<AnyNodeOptions>

/** Makes a copy forget the server's processes. Its messages stay visible, but are never due. */
const DETACH = `delete from process; delete from key_lock; delete from node;
  update message set ready = ${Number.MAX_SAFE_INTEGER}, wake = ${Number.MAX_SAFE_INTEGER}`

export async function optionsForBuild(options: Options): Promise<Options> {
  const { dataDir, store, node } = options
  if (dataDir === undefined && store === undefined) return options
  skipStoredWork()
  if (store?.kind === 'postgres' || (node !== undefined && dataDir !== undefined)) {
    warn(
      'uses the real data, and may upgrade states that the running server then cannot read. Render the pages that ask actors on request, or give the build a store of its own',
    )
    return options
  }
  warn('works on a copy of the store, and what actors write is discarded. Render pages on request if they write')
  mkdirSync(markBuild(), { recursive: true, mode: 0o700 })
  const folder = mkdtempSync(join(markBuild(), 'build-'))
  const copy = join(folder, STORE_FILE)
  const original = dataPath('sharedSystem: the store', store?.path ?? join(dataDir!, STORE_FILE))
  if (existsSync(original)) await copyDetached(original, copy)
  return {
    ...options,
    store: sqlite(copy),
    ...(dataDir !== undefined && { dataDir: folder }),
    ...(node !== undefined && { node: { name: 'build', cluster: basename(folder).toLowerCase() } }),
  }
}

async function copyDetached(from: string, to: string): Promise<void> {
  const source = await SqliteFile.openReadOnly(from)
  try {
    await source.explained(() => source.run('vacuum into ?', to))
  } finally {
    source.close()
  }
  const copy = await SqliteFile.open(to)
  try {
    copy.database.exec(DETACH)
  } finally {
    copy.close()
  }
}

/** A server that a build's process starts inherits its mark, so even the harmless case must not be silent. */
function warn(what: string): void {
  const text = `sharedSystem: this build ${what}. If this is a server, remove ${BUILD_VARIABLE} from its environment`
  process.emitWarning(text, 'TroupeWarning')
}
