// Evaluates the application's files as test runners and bundlers do, which is more lenient than Node.js. Each file
// becomes a function, whose imports are calls. Installed packages are left to Node.js.
//
// Invariants:
// - A thread has one instance of each module, whether it is imported or required.
// - A module that has failed is forgotten, so the next import evaluates it again.
// - In a cycle, an export that is not initialized yet is undefined. Decorated classes rely on that.
import { createRequire } from 'node:module'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { runInThisContext } from 'node:vm'
import { applicationFile } from './application-files.ts'
import type { Compiler, ImportKind } from './compiler.ts'
import { trackImport, trackRequire } from './loads.ts'
import { importMetaEnv } from './tool-settings.ts'

type Namespace = Record<string | symbol, unknown>

interface Instance {
  readonly url: string
  readonly path: string
  readonly module: { exports: unknown }
  /** The modules whose evaluation this one is waiting for. */
  readonly awaited: Set<Instance>
  /** Set until an asynchronous evaluation has ended. */
  pending?: Promise<void> | undefined
}

/** Frameworks supply this marker themselves, as an empty module. The package of that name throws. */
const SERVER_ONLY = 'server-only'
/** Vite turns an import with such a query into something other than the file's exports. */
const ASSET_QUERY = /\?(raw|url|inline|worker)\b/

export class ModuleRunner {
  readonly #compiler: Compiler
  readonly #kind: ImportKind
  readonly #prefersNode: boolean
  readonly #instances = new Map<string, Instance>()
  readonly #nodeImports = new Set<Promise<unknown>>()
  #env: object | undefined

  /**
   * `kind` is what the application's imports compile to, and selects among the builds of a package. `prefersNode` is for
   * a thread on which Node.js has loaded files of the application: the runner then takes only those that fail there.
   */
  constructor(compiler: Compiler, kind: ImportKind, prefersNode: boolean) {
    this.#compiler = compiler
    this.#kind = kind
    this.#prefersNode = prefersNode
  }

  async import(url: string): Promise<void> {
    await this.#import(url, undefined)
  }
  /** Returns an identity of a module's current evaluation, if this runner has loaded it. */
  evaluationOf(url: string): object | undefined {
    return this.#instances.get(url)
  }
  /** True while an installed package loads. Node.js would have read it before it evaluated any module. */
  get isLoadingPackage(): boolean {
    return this.#nodeImports.size > 0
  }

  async #import(url: string, importer: Instance | undefined): Promise<Namespace> {
    if (ASSET_QUERY.test(url)) throw new Error(`only a bundler can import ${url}; read the file with node:fs`)
    const path = applicationFile(url)
    if (path === undefined) return await this.#importPackage(url)
    if (this.#prefersNode && !this.#instances.has(url)) {
      const [outcome] = await Promise.allSettled([import(url) as Promise<Namespace>])
      if (outcome.status === 'fulfilled') return outcome.value
    }
    const instance = this.#instances.get(url) ?? this.#start(url, path)
    if (instance.pending === undefined) return namespaceOf(instance.module.exports)
    if (importer !== undefined && waitsFor(instance, importer)) return unfinished(instance)
    importer?.awaited.add(instance)
    await instance.pending.finally(() => importer?.awaited.delete(instance))
    return namespaceOf(instance.module.exports)
  }

  async #importPackage(url: string): Promise<Namespace> {
    if (/^file:.*\.(json|node)$/.test(url)) return namespaceOf(this.#require(url))
    const loading = import(url) as Promise<Namespace>
    this.#nodeImports.add(loading)
    const namespace = await loading.finally(() => this.#nodeImports.delete(loading))
    // Node.js finds only some of a CommonJS package's exports, and tools find all.
    const required = url.startsWith('file:') ? createRequire(url).cache[fileURLToPath(url)] : undefined
    return required !== undefined && required.exports === namespace['default']
      ? namespaceOf(required.exports)
      : namespace
  }

  #start(url: string, path: string): Instance {
    const instance = this.#add(url, path)
    // The evaluation begins in a microtask, when the importer has recorded that it waits.
    instance.pending = Promise.resolve()
      .then(() => this.#evaluate(instance, 'import'))
      .then(
        () => void (instance.pending = undefined),
        (error: unknown) => this.#fail(instance, error),
      )
    return instance
  }

  #require(url: string): unknown {
    if (url.startsWith('node:')) return process.getBuiltinModule(url)
    const known = this.#instances.get(url)
    if (known !== undefined) return known.module.exports
    const path = applicationFile(url)
    try {
      if (path === undefined || this.#prefersNode) return createRequire(url)(fileURLToPath(url))
    } catch (error) {
      if (path === undefined) throw error
    }
    const instance = this.#add(url, path)
    try {
      this.#evaluate(instance, 'require')
    } catch (error) {
      this.#fail(instance, error)
    }
    return instance.module.exports
  }

  #add(url: string, path: string): Instance {
    const instance: Instance = { url, path, module: { exports: {} }, awaited: new Set() }
    this.#instances.set(url, instance)
    return instance
  }
  #fail({ url }: Instance, error: unknown): never {
    this.#instances.delete(url)
    throw error
  }

  #evaluate(instance: Instance, kind: ImportKind): unknown {
    const { path, module } = instance
    const { code, esm, topLevelAwait } = this.#compiler.compile(path, kind)
    if (topLevelAwait && kind === 'require')
      throw new Error(`${path} awaits at its top level, so it cannot be required`)
    if (esm) module.exports = Object.create(null, { __esModule: { value: true } })
    const scope = this.#scopeOf(instance, kind)
    // The inner function lets a module declare a name of the scope itself, such as `__dirname`.
    const head = esm ? `${kind === 'import' ? 'async ' : ''}function () { 'use strict';` : 'function () {'
    const script = `({ ${Object.keys(scope).join(', ')} }) => ${head}\n${code.replace(/^#!.*/, '')}\n}`
    const bind = runInThisContext(script, { filename: path, lineOffset: -1 }) as (scope: object) => () => unknown
    return bind(scope).call(esm ? undefined : module.exports)
  }

  /** Returns the variables that a module sees: those of CommonJS, and those that the compiler's output uses. */
  #scopeOf(instance: Instance, kind: ImportKind): object {
    const { url, path, module } = instance
    const resolve = (specifier: string, by: ImportKind = this.#kind): string =>
      this.#compiler.resolve(specifier, url, by)
    const load = async (specifier: string | URL): Promise<Namespace> =>
      specifier === SERVER_ONLY ? {} : await this.#import(resolve(String(specifier)), instance)
    const loadNow = (specifier: string): unknown =>
      specifier === SERVER_ONLY ? {} : trackRequire(() => this.#require(resolve(specifier, 'require')))
    const env = (this.#env ??= importMetaEnv())
    return {
      module,
      exports: module.exports,
      require: Object.assign(loadNow, createRequire(url)),
      __filename: path,
      __dirname: dirname(path),
      __vite_ssr_exports__: module.exports,
      __vite_ssr_exportAll__: (from: Namespace): void => exportAll(from, module.exports as Namespace),
      __vite_ssr_import__: kind === 'import' ? load : (specifier: string) => namespaceOf(loadNow(specifier)),
      __vite_ssr_dynamic_import__: (specifier: string | URL) => trackImport(String(specifier), () => load(specifier)),
      __vite_ssr_import_meta__: { url, filename: path, dirname: dirname(path), main: false, env, resolve },
    }
  }
}

function waitsFor(instance: Instance, other: Instance): boolean {
  return instance === other || [...instance.awaited].some(next => waitsFor(next, other))
}

/** Returns what an import sees of a module's `exports`. Those of plain CommonJS are also its default export. */
function namespaceOf(exports: unknown): Namespace {
  const object = Object(exports) as Namespace
  const isModule = object['__esModule'] === true && ('default' in object || Object.getPrototypeOf(object) === null)
  if (isModule) return object
  return new Proxy(object, {
    get: (_, name) => (name === 'default' && !isFixed(object, name) ? exports : object[name]),
  })
}
/** A proxy must not give another value for such a property. */
const isFixed = (object: object, name: string): boolean =>
  Object.getOwnPropertyDescriptor(object, name)?.writable === false

/** Returns the exports of a module that is part of a cycle, and still being evaluated. */
function unfinished({ module }: Instance): Namespace {
  return new Proxy(namespaceOf(module.exports), {
    get(exports, name) {
      try {
        return exports[name]
      } catch {
        return undefined // The variable behind this export is not initialized yet.
      }
    },
  })
}

function exportAll(from: Namespace, to: Namespace): void {
  for (const name of Object.keys(from)) {
    if (name !== 'default' && !(name in to))
      Object.defineProperty(to, name, { enumerable: true, get: () => from[name] })
  }
}
