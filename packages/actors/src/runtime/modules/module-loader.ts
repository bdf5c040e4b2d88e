// Finds behaviors and offloaded functions on this thread, by importing the module URL that `import.meta` supplied.
//
// Invariants:
// - A module is loaded once. One that has failed is tried again.
// - A module need not finish evaluating, because each definition registers itself at once. A single-file program halts
//   forever at its `await createSystem(…)`.
// - Each error names the definition that is at fault and not its wrappers, with the file and a remedy.
import { fileURLToPath } from 'node:url'
import { type BehaviorValue, defined, definedIn, type Source, urlsOf } from '../../core/behaviors/definition.ts'
import { BehaviorUnavailable, TroupeError } from '../../core/errors.ts'
import { definedOffload, type OffloadValue } from '../../core/offload/offload.ts'
import type { Codec } from '../codec/codec.ts'
import { displayPath } from './application-files.ts'
import { haltStacks, isHostThread, loadedCopies, onHalt } from './host-mark.ts'
import { hasTopLevelAwait, importGraph } from './import-graph.ts'
import { importModule, isLoadingPackage } from './importer.ts'
import { adviceOn, adviceOnMissingFile } from './load-advice.ts'
import { endImportsOf, MAX_LOAD_MS } from './loads.ts'

/**
 * On a worker thread, a module hangs by design at its `await createSystem`, and so do modules that import it. Once one
 * has, any module that is still loading after this many seconds counts as halted too.
 */
const HALT_TIMEOUT_SECONDS = 10
const MAX_LOAD_SECONDS = MAX_LOAD_MS / 1_000
/** The maximum size of the cache of composed behaviors, which is keyed by their encoded source. */
const MAX_COMPOSED_BEHAVIORS = 1_000

/** A module that is still loading this long after a halt is searched for an import of the halted one. */
const HALT_SEARCH_AFTER_MS = 250
/** Each attempt repeats a module's side effects, so one that keeps failing is tried only once in `RETRY_DELAY_MS`. */
const IMMEDIATE_RETRIES = 3
const RETRY_DELAY_MS = 1_000

interface Loading {
  state: 'loading' | 'loaded' | 'halted' | 'failed'
  done: Promise<void>
  failures: number
  retryAt: number
}

export class ModuleLoader {
  readonly #codec: Codec
  readonly #modules = new Map<string, Loading>()
  readonly #composed = new Map<string, BehaviorValue>()

  constructor(codec: Codec) {
    this.#codec = codec
  }

  async load(source: Source): Promise<BehaviorValue> {
    if (!('inner' in source)) return this.#behavior(source)
    const key = Buffer.from(this.#codec.encode(source, true)).toString('latin1')
    const known = this.#composed.get(key)
    if (known !== undefined) return known
    const behavior = await this.#behavior(source)
    if (this.#composed.size >= MAX_COMPOSED_BEHAVIORS) this.#composed.delete(this.#composed.keys().next().value!)
    this.#composed.set(key, behavior)
    return behavior
  }

  /**
   * Imports a module and returns all behaviors that it defines. A failed import is retried on the next call. Rejects
   * with BehaviorUnavailable.
   */
  async module(url: string): Promise<BehaviorValue[]> {
    try {
      await importModule(url)
    } catch (error) {
      if (error instanceof TroupeError) throw error
      throw new BehaviorUnavailable(`upgrade: ${displayPath(url)} cannot be loaded: ${String(error)}`, { cause: error })
    }
    return definedIn(url)
  }

  /** Finds an offloaded function. Rejects with BehaviorUnavailable. */
  loadOffload(source: Source): Promise<OffloadValue> {
    return this.#find(source, definedOffload, 'put the function into a file of its own')
  }
  #behavior(source: Source): Promise<BehaviorValue> {
    return this.#find(source, defined, 'put the behavior into a file of its own, or use threads: 0')
  }

  async #find<T>(source: Source, lookup: (source: Source) => T | undefined, otherwise: string): Promise<T> {
    // A module that is loading, or has failed, may have made the definition without all that its handlers need.
    const isUnfinished = (url: string): boolean => /loading|failed/.test(this.#modules.get(url)?.state ?? '')
    const known = isHostThread() && urlsOf(source).some(isUnfinished) ? undefined : lookup(source)
    if (known !== undefined) return known
    const layers = layersOf(source)
    for (const layer of layers) await this.#import(layer, otherwise)
    const found = lookup(source)
    if (found !== undefined) return found
    throw this.#missing(layers.findLast(layer => lookup(layer) === undefined)!)
  }

  async #import({ url, name }: Source, otherwise: string): Promise<void> {
    let module = this.#modules.get(url)
    if (module === undefined || (module.state === 'failed' && performance.now() >= module.retryAt)) {
      module = { state: 'loading', done: Promise.resolve(), failures: module?.failures ?? 0, retryAt: 0 }
      this.#modules.set(url, module)
      module.done = this.#evaluate(url, module)
    }
    try {
      await module.done
    } catch (error) {
      if (error instanceof TroupeError) throw error
      const what = `'${name}' cannot be loaded on another thread: ${displayPath(url)} fails there: ${String(error)}`
      throw new BehaviorUnavailable(`${what}. ${adviceOnMissingFile(url) ?? adviceOn(error, otherwise)}`, {
        cause: error,
      })
    }
  }

  /**
   * Resolves when the module has been evaluated, or has reached `await createSystem`, which never returns on a worker.
   */
  async #evaluate(url: string, module: Loading): Promise<void> {
    const halted = Promise.withResolvers<void>()
    const timers: NodeJS.Timeout[] = []
    // Only seconds in which the event loop has turned count, so neither a busy machine nor a large package times out.
    let seconds = 0
    let haltAt = Infinity
    const halt = (): void => {
      if (module.state === 'loading') module.state = 'halted'
      endImportsOf(url)
      halted.resolve()
    }
    // The rest of the module's synchronous code has yet to run, and so do the imports that follow.
    const haltWhenIdle = (): void => {
      if (module.state === 'loading') timers.push(setTimeout(() => (isLoadingPackage() ? haltWhenIdle() : halt())))
    }
    // A module that imports a halted module hangs too, without any signal.
    const suspectHalt = (): void => {
      timers.push(setTimeout(() => haltAmongImports(url) && halt(), HALT_SEARCH_AFTER_MS))
      haltAt = Math.min(haltAt, seconds + HALT_TIMEOUT_SECONDS)
    }
    const forget = onHalt(stack => (this.#hasCalled(url, stack) ? haltWhenIdle() : suspectHalt()))
    if (this.#modules.values().some(({ state }) => state === 'halted')) suspectHalt()
    const limit = setInterval(() => {
      if (++seconds >= haltAt) halt()
      else if (seconds >= MAX_LOAD_SECONDS) halted.reject(loadTimeoutError(url))
    }, 1_000)
    try {
      await Promise.race([importModule(url), halted.promise])
      if (module.state === 'loading') module.state = 'loaded'
    } catch (error) {
      module.state = 'failed'
      if (++module.failures > IMMEDIATE_RETRIES) module.retryAt = performance.now() + RETRY_DELAY_MS
      throw error
    } finally {
      forget()
      for (const timer of timers) clearTimeout(timer)
      clearInterval(limit)
    }
  }

  /**
   * True if the createSystem call with this stack belongs to module `url`: the stack names that module, or names no
   * loading module, in which case one of its imports is assumed to have called.
   */
  #hasCalled(url: string, stack: string): boolean {
    const callers = [...this.#modules].filter(
      ([other, { state }]) => state === 'loading' && frameIn(stack, other) !== undefined,
    )
    return callers.length === 0 || callers.some(([caller]) => caller === url)
  }

  #missing(source: Source): BehaviorUnavailable {
    const isHalted = this.#modules.get(source.url)?.state === 'halted'
    const what = `'${source.name}' is not defined when ${displayPath(source.url)} is loaded on another thread`
    if (loadedCopies.length > 1) {
      const all = loadedCopies.map(displayPath).join(' and ')
      return new BehaviorUnavailable(
        `${what}: that thread has several copies of @troupe/actors, ${all}, and the module uses another one than the thread. Install one version, and mark the package as external in your bundler`,
      )
    }
    const imported = isHalted ? haltAmongImports(source.url) : undefined
    if (imported !== undefined) {
      return new BehaviorUnavailable(
        `${what}: it imports ${imported}, which awaits a system, and other threads never get past that line. Export 'const actors = sharedSystem(import.meta, …)' there, and write 'await actors()' inside the functions that need it. Handlers use ctx instead`,
      )
    }
    if (isHalted) {
      return new BehaviorUnavailable(
        `${what}: move it above the 'await createSystem(…)' in ${displayPath(source.url)}, as other threads run a module only up to there; and to module level, if a function makes it`,
      )
    }
    return new BehaviorUnavailable(`${what}: it must be made at module level, not inside functions or conditions`)
  }
}

function loadTimeoutError(url: string): BehaviorUnavailable {
  return new BehaviorUnavailable(
    `${displayPath(url)} has not finished loading on another thread within ${MAX_LOAD_SECONDS} s: an await at its top level, or in a module that it imports, never ends there. Put the behavior into a file of its own, without that await`,
  )
}

/** Returns the file and line of a stack's frame in the given module. Only Node's own ES modules show as URLs there. */
function frameIn(stack: string, url: string): string | undefined {
  const names = url.startsWith('file:') ? [url, fileURLToPath(url)] : [url]
  const name = names.find(one => stack.includes(`${one}:`))
  return name && `${displayPath(url)}:${Number.parseInt(stack.split(`${name}:`).at(-1)!)}`
}

/** Returns the file and line at which one of a module's imports awaits a system at its top level. */
function haltAmongImports(url: string): string | undefined {
  const [, ...imports] = importGraph([url], 'static')
  const halts = imports.filter(hasTopLevelAwait).flatMap(imported => haltStacks.map(stack => frameIn(stack, imported)))
  return halts.find(frame => frame !== undefined)
}

/** Returns a behavior's wrappers and the behavior itself, the outermost first. */
function layersOf(source: Source): Source[] {
  return 'inner' in source ? [source, ...layersOf(source.inner)] : [source]
}
