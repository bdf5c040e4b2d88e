// Finds the files that a source names by a pattern, as in import(`./locales/${language}.json`), or by `new URL`.
//
// Invariant: like a bundler, this takes each file that fits the pattern. A name without a fixed folder gives nothing.
import { existsSync, globSync, statSync } from 'node:fs'
import { basename, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { applicationFile, foldersAbove, pathOf, SCRIPT } from './application-files.ts'
import { loadCompiler } from './compiler.ts'
import { importGraph, resolveImport } from './import-graph.ts'

/** These match the compiler's output: a template or a sum that starts with a folder, and the text that it ends with. */
const COMPUTED =
  /\b(?:__vite_ssr_dynamic_import__|require)\(\s*(?:`([^`$]*\/)[^`]*?([^`}]*)`|"([^"]*\/)[^"]*" \+(?:.*?\+ "([^"]*)"\))?)/g
const ASSET = /\bnew URL\("([^":]+)", __vite_ssr_import_meta__\.url\)/g

/** The files to which an alias or the name of a package may lead. */
interface Candidates {
  /** The folder that has all targets of aliases. */
  readonly workspace: string
  /** Narrows the search, in which the resolver tries several names for each path. */
  readonly only?: (path: string) => boolean
}

/** Like `importGraph`, with the imports by patterns. */
export function withComputedImports(roots: Iterable<string>, candidates: Candidates): Set<string> {
  const urls = importGraph(roots)
  for (const url of urls) {
    const path = applicationFile(url)
    const computed = path === undefined ? [] : computedImports(path, candidates).filter(one => !urls.has(one))
    for (const found of importGraph(computed)) urls.add(found)
  }
  return urls
}

/** Returns one of the roots, or of their imports, that has changed after the given `Date.now()`. */
export function findEditedFile(roots: Iterable<string>, since: number): string | undefined {
  const hasChanged = (path: string | undefined): boolean =>
    path !== undefined && Math.floor(statSync(path, { throwIfNoEntry: false })?.ctimeMs ?? 0) > since
  // A pattern may also fit files that the application writes, such as its store.
  const isEditedSource = (path = ''): boolean => (SCRIPT.test(path) || path.endsWith('.json')) && hasChanged(path)
  const imported = [...importGraph(roots)]
  return (
    imported.find(url => hasChanged(pathOf(url))) ??
    [...withComputedImports(imported, { workspace: process.cwd(), only: isEditedSource })].find(url =>
      isEditedSource(pathOf(url)),
    )
  )
}

/** Returns the URLs of the files that a source names by `new URL`. */
export function assetsOf(path: string): string[] {
  return Array.from(compiledCode(path).matchAll(ASSET), ([, name]) => new URL(name!, pathToFileURL(path)).href)
}

function computedImports(path: string, candidates: Candidates): string[] {
  const parent = pathToFileURL(path).href
  return [...compiledCode(path).matchAll(COMPUTED)].flatMap(match => {
    const [folder, ending] = [match[1] ?? match[3]!, match[2] ?? match[4] ?? '']
    const names = folder.startsWith('.') ? filesIn(join(path, '..', folder)) : possibleNames(folder, path, candidates)
    // The pattern may leave out the extension.
    const fitting = [...new Set(names.flatMap(name => [name, name.replace(/\.\w+$/, '')]))]
    return fitting.filter(name => name.endsWith(ending)).flatMap(name => resolveImport(folder + name, parent) ?? [])
  })
}

/** The resolver knows only files. So for a package or an alias, it has to try each end of each path that may be meant. */
function possibleNames(folder: string, importer: string, { workspace, only = () => true }: Candidates): string[] {
  const name = /^(@[^/]+\/)?[^/]+/.exec(folder)?.[0] ?? ''
  const installed = foldersAbove(importer)
    .map(above => join(above, 'node_modules', name))
    .filter(existsSync)
  const paths = (installed.length > 0 ? installed : [workspace])
    .flatMap(top => filesIn(top).filter(path => only(join(top, path))))
    .map(path => path.split('/'))
  return paths.flatMap(parts => parts.map((_, start) => parts.slice(start).join('/')))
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
