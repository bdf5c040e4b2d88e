// Finds what the application's files import, without evaluating them.
//
// Invariant: this never throws. A file that does not compile or resolve is reported by whoever loads it.
import { applicationFile } from './application-files.ts'
import { loadCompiler } from './compiler.ts'

/** Imports in the compiler's output, which lacks those of types. */
const STATIC_IMPORTS = /\b__vite_ssr_import__\("([^"]+)"/g
const ALL_IMPORTS = /\b(?:__vite_ssr_import__|__vite_ssr_dynamic_import__|require)\("([^"]+)"/g

/** Returns the URLs of the roots and of all that they import. It does not look into installed packages. */
export function importGraph(roots: Iterable<string>, which: 'static' | 'all' = 'all'): Set<string> {
  const urls = new Set(roots)
  for (const url of urls) {
    const path = applicationFile(url)
    const code = path && attempt(() => loadCompiler()?.compile(path, 'import').code)
    for (const [, specifier] of code?.matchAll(which === 'all' ? ALL_IMPORTS : STATIC_IMPORTS) ?? []) {
      const imported = resolveImport(specifier!, url)
      if (imported !== undefined) urls.add(imported)
    }
  }
  return urls
}

export function resolveImport(specifier: string, parent: string): string | undefined {
  return attempt(() => loadCompiler()?.resolve(specifier, parent, 'import'))
}

export function hasTopLevelAwait(url: string): boolean {
  const path = applicationFile(url)
  return path !== undefined && attempt(() => loadCompiler()?.compile(path, 'import').topLevelAwait) === true
}

function attempt<T>(work: () => T): T | undefined {
  try {
    return work()
  } catch {
    return undefined
  }
}
