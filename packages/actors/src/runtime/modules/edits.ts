// Finds out, in development, whether a file that threads load has been edited.
import { statSync } from 'node:fs'
import { isInstalled, pathOf, SCRIPT } from './application-files.ts'
import { withComputedImports } from './computed-imports.ts'
import { importGraph } from './import-graph.ts'

/** True if the file has changed after the given `Date.now()`. */
export function isEdited(url: string, since: number): boolean {
  const path = pathOf(url)
  return path !== undefined && Math.floor(statSync(path, { throwIfNoEntry: false })?.ctimeMs ?? 0) > since
}

/** Returns one of the roots, or of their imports, that has changed after the given `Date.now()`. */
export function findEditedFile(roots: readonly string[], since: number): string | undefined {
  const find = (urls: Iterable<string>): string | undefined => [...urls].find(url => isEdited(url, since))
  return find(importGraph(roots)) ?? find(lazyImports(roots))
}

/** Returns the sources that the roots reach, except those that load together with the modules `eager`. */
export function lazyImports(roots: readonly string[], eager: readonly string[] = roots): string[] {
  const all = withComputedImports(roots, { workspace: process.cwd(), intoInstalled: false })
  // A pattern may also fit files that the application writes, such as its store.
  const isSource = (path = ''): boolean => (SCRIPT.test(path) || path.endsWith('.json')) && !isInstalled(path)
  return [...all.difference(importGraph(eager, 'static'))].filter(url => isSource(pathOf(url)))
}
