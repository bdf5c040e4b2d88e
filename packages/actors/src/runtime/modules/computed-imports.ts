// Finds the files that a source names by a pattern, as in import(`./locales/${language}.json`), or by `new URL`.
//
// Invariant: like a bundler, this takes each file that fits the pattern. A name without a fixed folder gives nothing.
import { existsSync, globSync, realpathSync } from 'node:fs'
import { basename, extname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { applicationFile, foldersAbove, isInstalled } from './application-files.ts'
import { loadCompiler } from './compiler.ts'
import { importGraph, resolveImport } from './import-graph.ts'

/** These match the compiler's output: a template or a sum that starts with a folder, and the text that it ends with. */
const COMPUTED =
  /\b(?:__vite_ssr_dynamic_import__|require)\(\s*(?:`([^`$]*\/)[^`]*?([^`}]*)`|"([^"]*\/)[^"]*" \+(?:.*?\+ "([^"]*)"\))?)/g
const ASSET = /\bnew URL\("([^":]+)", __vite_ssr_import_meta__\.url\)/g

/** Where a pattern that starts with an alias or with the name of a package may lead. */
interface Reach {
  /** The folder that has all targets of aliases. */
  readonly workspace: string
  /** Without this, it leads only into the packages that are linked from the workspace. */
  readonly intoInstalled: boolean
}

/** Like `importGraph`, with the imports by patterns. */
export function withComputedImports(roots: Iterable<string>, reach: Reach): Set<string> {
  const urls = importGraph(roots)
  for (const url of urls) {
    const path = applicationFile(url)
    const computed = path === undefined ? [] : computedImports(path, reach).filter(one => !urls.has(one))
    for (const found of importGraph(computed)) urls.add(found)
  }
  return urls
}

/** Returns the URLs of the files that a source names by `new URL`. */
export function assetsOf(path: string): string[] {
  return Array.from(compiledCode(path).matchAll(ASSET), ([, name]) => new URL(name!, pathToFileURL(path)).href)
}

function computedImports(path: string, reach: Reach): string[] {
  const parent = pathToFileURL(path).href
  return [...compiledCode(path).matchAll(COMPUTED)].flatMap(match => {
    const [folder, ending] = [match[1] ?? match[3]!, match[2] ?? match[4] ?? '']
    const names = folder.startsWith('.') ? filesIn(join(path, '..', folder)) : possibleNames(folder, path, reach)
    const fitting = [...new Set(names.flatMap(spellingsOf))]
    return fitting.filter(name => name.endsWith(ending)).flatMap(name => resolveImport(folder + name, parent) ?? [])
  })
}

/** A pattern may leave out the extension. */
const spellingsOf = (name: string): string[] => [name, name.replace(/\.\w+$/, '')]

/** Returns each way to split a path into a folder and the rest. */
function splitsOf(path: string): { base: string; name: string }[] {
  const parts = path.split('/')
  return parts.map((_, at) => ({ base: parts.slice(0, at).join('/'), name: parts.slice(at).join('/') }))
}

/** The resolver knows only files. So for a package or an alias, it has to try the ends of the paths that may be meant. */
function possibleNames(folder: string, importer: string, { workspace, intoInstalled }: Reach): string[] {
  const first = /^(@[^/]+\/)?[^/]+/.exec(folder)?.[0] ?? ''
  const packages = foldersAbove(importer)
    .map(above => join(above, 'node_modules', first))
    .filter(existsSync)
  const reached = packages.filter(one => intoInstalled || !isInstalled(realpathSync(one)))
  // A package may export each file under a rule of its own.
  if (packages.length > 0) return reached.flatMap(filesIn).flatMap(path => splitsOf(path).map(({ name }) => name))
  // An alias means whole folders, so one file of each type shows whether it means a folder.
  const parent = pathToFileURL(importer).href
  const resolves = (name: string): boolean => resolveImport(folder + name, parent) !== undefined
  const groups = Map.groupBy(filesIn(workspace).flatMap(splitsOf), ({ base, name }) => `${base} ${extname(name)}`)
  return [...groups.values()]
    .filter(([sample]) => spellingsOf(sample!.name).some(resolves))
    .flatMap(group => group.map(({ name }) => name))
}

function filesIn(cwd: string): string[] {
  const exclude = (path: string): boolean => basename(path) === 'node_modules'
  return globSync('**/*.*', { cwd, exclude }).map(path => path.replaceAll('\\', '/'))
}

function compiledCode(path: string): string {
  try {
    return loadCompiler()?.compile(path, 'import').code ?? ''
  } catch {
    return '' // The framework's own build reports it.
  }
}
