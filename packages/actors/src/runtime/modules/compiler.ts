// Resolves and compiles the application's files as its tsconfig.json says, with `@oxc-node/core`.
//
// Invariant: that package is a native binary, which is loaded on first use. Troupe works without it.
import { existsSync, readFileSync, statSync } from 'node:fs'
import { createRequire, isBuiltin } from 'node:module'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import type * as oxc from '@oxc-node/core'
import { displayPath, pathOf } from './application-files.ts'
import { sharedTsconfig } from './class-fields.ts'
import { nodeFlags } from './node-flags.ts'
import { allToolSettings, toolSettingsFor } from './tool-settings.ts'

export const COMPILER_PACKAGE = '@oxc-node/core'
export type ImportKind = 'import' | 'require'
export interface CompiledFile {
  /** A function body, whose lines are those of the source. */
  readonly code: string
  readonly esm: boolean
  readonly topLevelAwait: boolean
}

let compiler: Compiler | null | undefined

/** Returns this thread's compiler, or undefined if its binary cannot be loaded. */
export function loadCompiler(): Compiler | undefined {
  try {
    // Turbopack would follow the imported `createRequire` to the binary, and fail before Troupe can say that it is bundled.
    if (compiler === undefined)
      compiler = new Compiler(process.getBuiltinModule('node:module').createRequire(import.meta.url)(COMPILER_PACKAGE))
  } catch {
    compiler = null // The error of a file that needs the compiler says that it is missing.
  }
  return compiler ?? undefined
}
export const isCompilerMissing = (): boolean => compiler === null

export class Compiler {
  readonly #oxc: typeof oxc
  readonly #settings = allToolSettings()
  readonly #conditions = nodeFlags(/(--conditions|(?<= )-C)[= ]\S+/g).map(flag => flag.split('=')[1]!)

  constructor(binding: typeof oxc) {
    this.#oxc = binding
    const isJavaScript = existsSync('jsconfig.json') && !existsSync('tsconfig.json')
    const tsconfig = toolSettingsFor(process.cwd())?.tsconfig ?? (isJavaScript ? 'jsconfig.json' : sharedTsconfig())
    if (tsconfig !== undefined) binding.setTsconfigPath(tsconfig)
  }

  /** Compiles a file for module-runner.ts. The code for a `require` does not await its imports. */
  compile(path: string, kind: ImportKind): CompiledFile {
    return this.#oxc.transformModuleRunner(path, readFileSync(path), kind === 'require')
  }

  /** Returns the URL that a specifier means in the module `parent`. `kind` is the export condition to try first. */
  resolve(specifier: string, parent: string, kind: ImportKind): string {
    if (isBuiltin(specifier)) return specifier.replace(/^(node:)?/, 'node:')
    if (specifier.startsWith('data:')) return specifier
    // Compiled code imports the compiler's helpers, which the application has not installed.
    const isHelper = specifier.startsWith(`${COMPILER_PACKAGE}/`)
    const request = this.#withoutAlias(specifier, parent)
    const url = isHelper
      ? resolveByNode(specifier, import.meta.url)
      : (this.#find(request, parent, kind) ??
        this.#find(request, parent, kind === 'import' ? 'require' : 'import') ??
        resolveByNode(request, parent))
    if (url !== undefined) return url
    const error = new Error(`Cannot find module '${specifier}' imported from ${displayPath(parent)}`)
    throw Object.assign(error, { code: kind === 'import' ? 'ERR_MODULE_NOT_FOUND' : 'MODULE_NOT_FOUND' })
  }

  #withoutAlias(specifier: string, parent: string): string {
    const { root = '', aliases = [] } = toolSettingsFor(pathOf(parent) ?? '', this.#settings) ?? {}
    const alias = aliases.find(([name]) => specifier === name || specifier.startsWith(`${name}/`))
    if (alias === undefined) return specifier
    const request = alias[1] + specifier.slice(alias[0].length)
    // Vite looks for a path such as `/src/cart` in the project first.
    return request.startsWith('/') && this.#find(join(root, request), parent, 'import') ? join(root, request) : request
  }

  #find(specifier: string, parentURL: string, kind: ImportKind): string | undefined {
    const context = { parentURL, conditions: ['node', 'module-sync', kind, ...this.#conditions], importAttributes: {} }
    const options = { getCurrentDirectory: (): string => process.cwd() }
    const { url } = this.#oxc.createResolve(options, specifier, context, url => ({ url })) as oxc.ResolveFnOutput
    const isFile = url.startsWith('file:') && statSync(fileURLToPath(url), { throwIfNoEntry: false })?.isFile()
    return isFile ? url : undefined
  }
}

/** Node.js also finds what is in Yarn's archives, and files that were missing when the compiler first looked. */
function resolveByNode(specifier: string, parent: string): string | undefined {
  try {
    return pathToFileURL(createRequire(parent).resolve(specifier)).href
  } catch {
    return undefined
  }
}
