// Tells a module that is evaluated again from one that uses a name twice. Development servers evaluate a module after
// each edit, and Next.js has one copy of it for pages and one for routes.
//
// Invariant: only a name that one evaluation defines twice is a mistake. Otherwise the last definition wins.
import type { Module } from './module-url.ts'

export type DefinitionKind = 'behavior' | 'wrapper' | 'offload' | 'system'

/** What this thread knows of a module that has defined something. */
export interface DefiningModule {
  readonly url: string
  /** Who has evaluated it: Node.js itself, or a tool such as a test runner or a bundler's runtime. */
  readonly loader: 'node' | 'tool'
  readonly isCommonJs: boolean
  readonly kinds: Set<DefinitionKind>
}
interface ModuleRecord extends DefiningModule {
  /** By kind and name: an identity of the evaluation that has last defined it. */
  readonly definers: Map<string, unknown>
}

/** What the runtime adds to this file's knowledge, and wants to know of it. */
export const evaluationHooks: {
  /** Removes from a URL's query what a loader of Node.js adds to each import of that file. */
  withoutLoaderQuery?: (url: string) => string
  /** Returns the `module` of a CommonJS file that Node.js has loaded. */
  findRequired?: (url: string) => object | undefined
  /** Returns an identity of the current evaluation of a module that Troupe's own runner has loaded. */
  findRun?: (url: string) => object | undefined
  /** Called for a module's first definition of each kind, and for each definition that replaces another. */
  onDefinition?: (module: DefiningModule, isReplacement: boolean) => void
} = {}

const modules = new Map<string, ModuleRecord>()
let replacements = 0

export const definingModules = (): DefiningModule[] => [...modules.values()]
/** How many definitions on this thread a later evaluation has replaced. */
export const replacementCount = (): number => replacements

/** Returns the URL by which all threads know a module, whichever loaders they have. */
export function moduleUrl(meta: Module): string {
  const url = String(meta.url)
  return url.includes('?') ? (evaluationHooks.withoutLoaderQuery?.(url) ?? url) : url
}

/** Records a definition. Returns false if the same evaluation of its module has used that name already. */
export function claimName(meta: Module, kind: DefinitionKind, name: string): boolean {
  const url = moduleUrl(meta)
  const loadedUrl = String(meta.url)
  const isImported = isImportedByNode(meta, loadedUrl)
  const required = isImported ? undefined : evaluationHooks.findRequired?.(url)
  const isCommonJs = typeof meta.url !== 'string' || required !== undefined
  let module = modules.get(url)
  if (module === undefined) {
    const loader = isImported || required !== undefined ? 'node' : 'tool'
    modules.set(url, (module = { url, loader, isCommonJs, kinds: new Set(), definers: new Map() }))
  }
  // A tool gives each evaluation a new `import.meta`. CommonJS code may write `{ url }` again for each definition.
  const evaluation = evaluationHooks.findRun?.(url) ?? required ?? (isImported || isCommonJs ? loadedUrl : meta)
  const key = `${kind} ${name}`
  const previous = module.definers.get(key)
  if (previous === evaluation) return false
  module.definers.set(key, evaluation)
  const isReplacement = previous !== undefined
  if (isReplacement) replacements++
  else if (module.kinds.has(kind)) return true
  module.kinds.add(kind)
  evaluationHooks.onDefinition?.(module, isReplacement)
  return true
}

/** True for an ES module that Node.js evaluates itself, which it does once. Only then do stack frames show its URL. */
function isImportedByNode(meta: Module, url: string): boolean {
  if ('env' in meta || 'jest' in meta) return false
  return Object.getPrototypeOf(meta) === null || String(new Error().stack).includes(`${url}:`)
}

/** Returns a module's URL without the query that a tool adds to have Node.js evaluate the file again. */
export const withoutQuery = (url: string): string => url.replace(/\?.*/, '')
