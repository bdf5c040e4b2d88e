// Lists the optional peers that Troupe loads synchronously, with `createRequire`. No framework's tracer follows that.
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { resolveImport } from '../runtime/modules/import-graph.ts'

/** Those of gateways. `text()` of @troupe/ring takes the build of yjs that the application imports. */
const REQUIRED = ['ws', '@valibot/to-json-schema']

/** Returns the entry files of those that are installed. */
export function hiddenPeers(root: string = '.'): string[] {
  const yjs = resolveImport('yjs', pathToFileURL(join(root, 'package.json')).href)
  return [...REQUIRED.flatMap(name => requiredFile(name) ?? []), ...(yjs === undefined ? [] : [fileURLToPath(yjs)])]
}

function requiredFile(name: string): string | undefined {
  try {
    return createRequire(import.meta.url).resolve(name)
  } catch {
    return undefined
  }
}
