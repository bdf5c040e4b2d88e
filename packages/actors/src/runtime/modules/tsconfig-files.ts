// Reads a tsconfig file, and finds the files that it extends or refers to. The threads' compiler does not tell them.
import { existsSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, resolve } from 'node:path'

interface Tsconfig {
  readonly extends?: string | readonly string[]
  readonly references?: readonly { readonly path: string }[]
  readonly compilerOptions?: { readonly target?: string }
}

/** These files may have comments and trailing commas. A string matches first, and so stays as it is. */
const COMMENT = /("(?:\\.|[^"\\])*")|\/\/.*|\/\*[^]*?\*\//g
const TRAILING_COMMA = /("(?:\\.|[^"\\])*")|,(?=\s*[\]}])/g

/** Returns that file and the others, by absolute path. One that cannot be read is empty here: the compiler reports it. */
export function tsconfigFiles(first: string): Map<string, Tsconfig> {
  const files = new Map([[resolve(first), read(first)]])
  for (const [file, config] of files) {
    const names = [config.extends ?? [], (config.references ?? []).map(({ path }) => resolve(dirname(file), path))]
    for (const found of names.flat().flatMap(name => find(name, file) ?? []))
      if (!files.has(found)) files.set(found, read(found))
  }
  return files
}

function read(file: string): Tsconfig {
  try {
    // `trim` removes a byte order mark.
    return JSON.parse(
      readFileSync(file, 'utf8').replace(COMMENT, '$1').replace(TRAILING_COMMA, '$1').trim(),
    ) as Tsconfig
  } catch {
    return {}
  }
}

function find(name: string, parent: string): string | undefined {
  for (const candidate of [name, `${name}.json`, `${name}/tsconfig.json`]) {
    try {
      const path = createRequire(parent).resolve(candidate)
      if (path.endsWith('.json') && existsSync(path)) return path
    } catch {
      // The next candidate may exist.
    }
  }
  return undefined
}
