// Provides the client at /client.js of a gateway, for pages without a build step.
//
// Invariants:
// - The published package serves one small bundle (build.ts).
// - When Node.js runs the sources, each file of the client is served as a module of its own, with its types stripped.
// - Only files of the client are served.
import { readFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'

const isSource = import.meta.url.endsWith('.ts')
const scripts = new Map<string, string>()

/**
 * Returns the client's entry script, or the module named `part` that it imports. Undefined if there is no such module.
 */
export function clientScript(part: string = 'index'): string | undefined {
  const cached = scripts.get(part)
  if (cached !== undefined || (part !== 'index' && !(isSource && /^[a-z][a-z-]*$/.test(part)))) return cached
  const script = read(part)
  if (script !== undefined) scripts.set(part, script)
  return script
}

function read(part: string): string | undefined {
  if (!isSource) return readFileSync(new URL('./client-page.js', import.meta.url), 'utf8')
  let source: string
  try {
    source = readFileSync(new URL(`../client/${part}.ts`, import.meta.url), 'utf8')
  } catch {
    return undefined
  }
  return withoutTypes(source).replaceAll(/(\bfrom ')\.\/([\w-]+)\.ts'/g, "$1./client.js?part=$2'")
}
function withoutTypes(source: string): string {
  const { emitWarning } = process
  process.emitWarning = () => {} // suppresses the warning that this API is experimental
  try {
    return stripTypeScriptTypes(source)
  } finally {
    process.emitWarning = emitWarning
  }
}
