// Finds behaviors and offloaded functions on this thread, by importing the module URL that `import.meta` supplied.
//
// Invariants:
// - A module is loaded once.
// - A module need not finish evaluating, because each definition registers itself at once. A single-file program halts
//   forever at its `await createSystem(…)`.
// - Each error names the definition, the file and a remedy.
import { type BehaviorValue, defined, definedIn, type Source, urlsOf } from '../../core/behaviors/definition.ts'
import { BehaviorUnavailable, TroupeError } from '../../core/errors.ts'
import { definedOffload, type OffloadValue } from '../../core/offload/offload.ts'
import type { Codec } from '../codec/codec.ts'
import { loadedCopies, onHalt } from './host-mark.ts'
import { adviceOn } from './load-advice.ts'

/**
 * On a worker thread, a module hangs by design at its `await createSystem`, and so do modules that import it. Once one
 * has, any module that is still loading after this long counts as halted too.
 */
const HALT_TIMEOUT_MS = 10_000
/**
 * A module that takes more seconds than this to load is considered stuck. Only seconds in which the event loop turned
 * count, so neither a busy machine nor a long computation causes a timeout.
 */
const MAX_LOAD_SECONDS = 60
/** The maximum size of the cache of composed behaviors, which is keyed by their encoded source. */
const MAX_COMPOSED_BEHAVIORS = 1_000

type Loading = { state: 'loading' | 'loaded' | 'halted'; done: Promise<void> }

export class ModuleLoader {
  readonly #codec: Codec
  readonly #modules = new Map<string, Loading>()
  readonly #composed = new Map<string, BehaviorValue>()

  constructor(codec: Codec) {
    this.#codec = codec
  }

  async load(source: Source): Promise<BehaviorValue> {
    if (!('inner' in source)) return this.#behavior(source)
    const key = Buffer.from(this.#codec.encode(source)).toString('latin1')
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
      await import(url)
    } catch (error) {
      if (error instanceof TroupeError) throw error
      throw new BehaviorUnavailable(`upgrade: ${file(url)} cannot be loaded: ${String(error)}`, { cause: error })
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
    const known = lookup(source)
    if (known !== undefined) return known
    for (const url of urlsOf(source)) await this.#import(url, source, otherwise)
    const found = lookup(source)
    if (found !== undefined) return found
    throw this.#missing(source)
  }

  async #import(url: string, source: Source, otherwise: string): Promise<void> {
    let module = this.#modules.get(url)
    if (module === undefined) {
      module = { state: 'loading', done: Promise.resolve() }
      this.#modules.set(url, module)
      module.done = this.#evaluate(url, module)
    }
    try {
      await module.done
    } catch (error) {
      if (error instanceof TroupeError) throw error
      const what = `'${source.name}' cannot be loaded on another thread: ${file(url)} fails there: ${String(error)}`
      throw new BehaviorUnavailable(`${what}. ${adviceOn(error, otherwise)}`, { cause: error })
    }
  }

  /**
   * Resolves when the module has been evaluated, or has reached `await createSystem`, which never returns on a worker.
   */
  async #evaluate(url: string, module: Loading): Promise<void> {
    const halted = Promise.withResolvers<void>()
    const halt = (): void => {
      if (module.state === 'loading') module.state = 'halted'
      halted.resolve()
    }
    let haltTimer: NodeJS.Timeout | undefined
    // A module that imports a halted module hangs too, without any signal, so a timeout must detect that.
    const startHaltTimer = (): void => void (haltTimer ??= setTimeout(halt, HALT_TIMEOUT_MS))
    const forget = onHalt(stack => {
      // Wait for an immediate, because the rest of the module's synchronous code has yet to run.
      if (this.#hasCalled(url, stack)) setImmediate(halt)
      else startHaltTimer()
    })
    if (this.#modules.values().some(({ state }) => state === 'halted')) startHaltTimer()
    let seconds = 0
    const limit = setInterval(() => {
      if (++seconds >= MAX_LOAD_SECONDS) halted.reject(loadTimeoutError(url))
    }, 1_000)
    try {
      await Promise.race([import(url), halted.promise])
      if (module.state === 'loading') module.state = 'loaded'
    } finally {
      forget()
      clearTimeout(haltTimer)
      clearInterval(limit)
    }
  }

  /**
   * True if the createSystem call with this stack belongs to module `url`: the stack names that module, or names no
   * loading module, in which case one of its imports is assumed to have called.
   */
  #hasCalled(url: string, stack: string): boolean {
    const callers = [...this.#modules].filter(
      ([other, { state }]) => state === 'loading' && stack.includes(`${other}:`),
    )
    return callers.length === 0 || callers.some(([caller]) => caller === url)
  }

  #missing(source: Source): BehaviorUnavailable {
    const halted = urlsOf(source).find(url => this.#modules.get(url)?.state === 'halted')
    const what = `'${source.name}' is not defined when ${file(source.url)} is loaded on another thread`
    if (loadedCopies.length > 1) {
      const all = loadedCopies.map(file).join(' and ')
      return new BehaviorUnavailable(
        `${what}: that thread has several copies of @troupe/actors, ${all}, and the module uses another one than the thread. Install one version, and mark the package as external in your bundler`,
      )
    }
    if (halted !== undefined) {
      return new BehaviorUnavailable(
        `${what}: move it above the 'await createSystem(…)' in ${file(halted)}, as other threads run a module only up to there; and to module level, if a function makes it`,
      )
    }
    return new BehaviorUnavailable(`${what}: it must be made at module level, not inside functions or conditions`)
  }
}

function loadTimeoutError(url: string): BehaviorUnavailable {
  return new BehaviorUnavailable(
    `${file(url)} has not finished loading on another thread within ${MAX_LOAD_SECONDS} s: an await at its top level, or in a module that it imports, never ends there. Put the behavior into a file of its own, without that await`,
  )
}

function file(url: string): string {
  if (!url.startsWith('file:')) return url
  // A file URL has a slash in front of a Windows drive letter.
  return decodeURIComponent(new URL(url).pathname).replace(/^\/(?=[A-Za-z]:\/)/, '')
}
