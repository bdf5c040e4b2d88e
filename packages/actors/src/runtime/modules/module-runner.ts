// Evaluates the application's files as test runners and bundlers do, which is more lenient than Node.js. Each file
// becomes a function, whose imports are calls. The code comes from the tool's module server if there is one, and
// otherwise from the compiler. Installed packages are left to Node.js, except the files that only a bundler can load.
//
// Invariants:
// - A thread has one instance of each module, whether it is imported or required.
// - A module that has failed is forgotten, so the next import evaluates it again.
// - In a cycle, an export that is not initialized yet is undefined. Decorated classes rely on that.
import nodeModule, { createRequire, isBuiltin } from 'node:module'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { runInThisContext } from 'node:vm'
import { applicationFile, isFileOfTroupe, isInstalled, scriptFile } from './application-files.ts'
import type { Compiler, ImportKind } from './compiler.ts'
import { trackImport, trackRequire } from './loads.ts'
import { fetchModule } from './module-server.ts'
import { importMetaEnv, toolSettingsFor } from './tool-settings.ts'

type Namespace = Record<string | symbol, unknown>

interface Instance {
  readonly url: string
  readonly path: string
  readonly module: { exports: unknown }
  /** The module server that has compiled this module, and so resolves its imports. */
  readonly server: string | undefined
  /** The modules whose evaluation this one is waiting for. */
  readonly awaited: Set<Instance>
  /** Set until an asynchronous evaluation has ended. */
  pending?: Promise<void> | undefined
}

/** Frameworks supply this marker themselves, as an empty module. The package of that name throws. */
const SERVER_ONLY = 'server-only'
/** On a server, bundlers make an empty module of a package's styles. A CSS module has exports. */
const STYLE_SHEET = /(?<!\.module)\.css$/
/** Vite turns an import with such a query into something other than the file's exports. */
const ASSET_QUERY = /\?(raw|url|inline|worker)\b/

/** Errors of Node.js for source that was written for a compiler. They come before the module runs. */
const UNSUPPORTED_SOURCE = /^ERR_(MODULE_NOT_FOUND|UNSUPPORTED_|UNKNOWN_FILE_EXTENSION|IMPORT_ATTRIBUTE_MISSING)/
/** In the stack of an error that a module throws because no bundler has supplied `__dirname`, `require` or the marker. */
const NEEDS_BUNDLER = /is not defined in ES module scope|node_modules.server-only.index/

export function isUnsupportedSource(error: unknown): boolean {
  const { code } = Object(error) as { code?: unknown }
  return UNSUPPORTED_SOURCE.test(String(code)) || (error instanceof SyntaxError && !error.message.includes('JSON'))
}

/** Returns the path of a package's file if only the lack of a bundler has made it fail. Otherwise throws the error. */
function fileForBundlers(url: string, error: unknown): string {
  const path = scriptFile(url)
  const { message, stack } = Object(error) as Partial<Error>
  if (path === undefined || !(isUnsupportedSource(error) || NEEDS_BUNDLER.test(`${message} ${stack}`))) throw error
  return path
}

export class ModuleRunner {
  readonly #compiler: Compiler
  readonly #kind: ImportKind
  readonly #prefersNode: boolean
  readonly #instances = new Map<string, Instance>()
  readonly #loads = new Set<Promise<unknown>>()
  /** By server and specifier: the URL of a module that needs no second fetch. */
  readonly #fetched = new Map<string, string>()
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

  async import(url: string, server?: string): Promise<void> {
    await (server === undefined ? this.#import(url, undefined) : this.#importFrom(server, url, undefined))
  }
  /** Returns an identity of a module's current evaluation, if this runner has loaded it. */
  evaluationOf(url: string): object | undefined {
    return this.#instances.get(url)
  }
  /** True while a package loads or a module is fetched. Node.js would have read both before it evaluated any module. */
  get isLoadingPackage(): boolean {
    return this.#loads.size > 0
  }

  async #import(url: string, importer: Instance | undefined): Promise<Namespace> {
    if (ASSET_QUERY.test(url)) throw new Error(`only a bundler can import ${url}; read the file with node:fs`)
    let path = applicationFile(url)
    if (!this.#instances.has(url)) {
      try {
        if (path === undefined) return await this.#importPackage(url, importer)
        if (this.#prefersNode) return (await import(url)) as Namespace
      } catch (error) {
        path ??= fileForBundlers(url, error)
      }
    }
    return await this.#exportsOf(this.#instances.get(url) ?? this.#start(url, path!), importer)
  }

  async #importFrom(server: string, specifier: string, importer: Instance | undefined): Promise<Namespace> {
    // Only the name of a package means different modules for different importers.
    const key = `${server} ${specifier} ${/^(\/|file:)/.test(specifier) ? '' : importer?.path}`
    const known = this.#instances.get(this.#fetched.get(key) ?? specifier)
    if (known !== undefined) return await this.#exportsOf(known, importer)
    const fetched = await this.#track(fetchModule(server, specifier, importer?.path))
    // A definition is looked up by the URL that was asked for, whose query Vite may have changed.
    const url = importer === undefined ? specifier : fetched.url
    this.#fetched.set(key, url)
    if (fetched.code === undefined || isFileOfTroupe(fileURLToPath(url))) return await this.#import(url, importer)
    const instance = this.#instances.get(url) ?? this.#start(url, fileURLToPath(url), server, fetched.code)
    return await this.#exportsOf(instance, importer)
  }

  async #exportsOf(instance: Instance, importer: Instance | undefined): Promise<Namespace> {
    if (instance.pending === undefined) return namespaceOf(instance.module.exports)
    if (importer !== undefined && waitsFor(instance, importer)) return unfinished(instance)
    importer?.awaited.add(instance)
    await instance.pending.finally(() => importer?.awaited.delete(instance))
    return namespaceOf(instance.module.exports)
  }

  async #importPackage(url: string, importer: Instance | undefined): Promise<Namespace> {
    if (/^file:.*\.(json|node)$/.test(url)) return namespaceOf(this.#require(url))
    const namespace = await this.#track(import(url) as Promise<Namespace>)
    // Node.js finds only some of a CommonJS package's exports, and tools find all.
    const required = url.startsWith('file:') ? createRequire(url).cache[fileURLToPath(url)] : undefined
    if (required === undefined || required.exports !== namespace['default']) return namespace
    // For Node.js and Vite's development server, the default export is all of `exports`, even with `__esModule`.
    const followsNode = importer?.server === undefined ? this.#prefersNode && this.#kind === 'import' : !isVitest()
    return followsNode ? withDefault(required.exports) : namespaceOf(required.exports)
  }

  #track<T>(load: Promise<T>): Promise<T> {
    this.#loads.add(load)
    return load.finally(() => this.#loads.delete(load))
  }

  #start(url: string, path: string, server?: string, code?: string): Instance {
    const instance = this.#add(url, path, server)
    // The evaluation begins in a microtask, when the importer has recorded that it waits.
    instance.pending = Promise.resolve()
      .then(() => (code === undefined ? this.#evaluate(instance, 'import') : this.#evaluateFetched(instance, code)))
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
    let path = applicationFile(url)
    try {
      if (path === undefined || this.#prefersNode) return createRequire(url)(fileURLToPath(url))
    } catch (error) {
      path ??= fileForBundlers(url, error)
    }
    const instance = this.#add(url, path)
    try {
      this.#evaluate(instance, 'require')
    } catch (error) {
      this.#fail(instance, error)
    }
    return instance.module.exports
  }

  #add(url: string, path: string, server?: string): Instance {
    const instance: Instance = { url, path, server, module: { exports: {} }, awaited: new Set() }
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

  #evaluateFetched(instance: Instance, code: string): unknown {
    if (code.includes('__vite_ssr_export'))
      instance.module.exports = Object.create(null, { __esModule: { value: true } })
    const scope = this.#scopeOf(instance, 'import')
    // Vite does not keep the lines of the source. Node.js follows the source map of `eval`, and not that of a script.
    if (nodeModule.getSourceMapsSupport?.().generatedCode === false)
      nodeModule.setSourceMapsSupport(true, { ...nodeModule.getSourceMapsSupport(), generatedCode: true })
    const script = `({ ${Object.keys(scope).join(', ')} }) => async function () { 'use strict';${code}\n}\n//# sourceURL=${instance.url}`
    // oxlint-disable-next-line no-eval -- for the source map
    return (globalThis.eval(script) as (scope: object) => () => unknown)(scope)()
  }

  /** Returns the variables that a module sees: those of CommonJS, and those that the compiler's output uses. */
  #scopeOf(instance: Instance, kind: ImportKind): object {
    const { url, path, module, server } = instance
    const resolve = (specifier: string, by: ImportKind = this.#kind): string =>
      this.#compiler.resolve(specifier, url, by)
    const isEmpty = (specifier: string): boolean =>
      specifier === SERVER_ONLY || (isInstalled(path) && STYLE_SHEET.test(specifier))
    const load = async (specifier: string): Promise<Namespace> => {
      if (isEmpty(specifier)) return {}
      if (server === undefined || isBuiltin(specifier)) return await this.#import(resolve(specifier), instance)
      // Vite has resolved all relative imports but the computed ones.
      return await this.#importFrom(
        server,
        specifier.startsWith('.') ? new URL(specifier, url).href : specifier,
        instance,
      )
    }
    const loadNow = (specifier: string): unknown =>
      isEmpty(specifier) ? {} : trackRequire(() => this.#require(resolve(specifier, 'require')))
    const env = (this.#env ??= importMetaEnv(server !== undefined || hasCompleteEnv(path)))
    return {
      module,
      exports: module.exports,
      require: Object.assign(loadNow, createRequire(url)),
      __filename: path,
      __dirname: dirname(path),
      __vite_ssr_exports__: module.exports,
      __vite_ssr_exportName__: (name: string, get: () => unknown) =>
        Object.defineProperty(module.exports, name, { enumerable: true, configurable: true, get }),
      __vite_ssr_exportAll__: (from: Namespace): void => exportAll(from, module.exports as Namespace),
      __vite_ssr_import__: kind === 'import' ? load : (specifier: string) => namespaceOf(loadNow(specifier)),
      __vite_ssr_dynamic_import__: (specifier: string | URL) =>
        trackImport(String(specifier), () => load(String(specifier))),
      __vite_ssr_import_meta__: { url, filename: path, dirname: dirname(path), main: false, env, resolve },
    }
  }
}

/** True if a tool other than Vite has shared its settings, or Vitest has put its own into `process.env`. */
function hasCompleteEnv(path: string): boolean {
  const settings = toolSettingsFor(path)
  return isVitest() || (settings !== undefined && settings.server === undefined)
}
const isVitest = (): boolean => 'VITEST' in process.env

function waitsFor(instance: Instance, other: Instance): boolean {
  return instance === other || [...instance.awaited].some(next => waitsFor(next, other))
}

/** Returns what an import sees of a module's `exports`. Those of plain CommonJS are also its default export. */
function namespaceOf(exports: unknown): Namespace {
  const object = Object(exports) as Namespace
  const isModule = object['__esModule'] === true && ('default' in object || Object.getPrototypeOf(object) === null)
  return isModule ? object : withDefault(exports)
}

function withDefault(exports: unknown): Namespace {
  const object = Object(exports) as Namespace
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
