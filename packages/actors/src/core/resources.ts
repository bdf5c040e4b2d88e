// The resources that one thread has opened, such as a pool of database connections. api/resource.ts declares them.
//
// Invariants:
// - A thread has at most one value of a resource. Callers that come while it opens share that attempt.
// - A failed attempt leaves nothing behind, so the next caller tries again.
// - Each value that has opened is closed once, also if it opens only after its thread has begun to close.
// - Values close in reverse order of opening, so a resource can use those that its `open` has used.
import { SystemClosed } from './errors.ts'
import type { Platform } from './platform.ts'

/** Without a deadline, a thread waits this long for its resources to close. */
export const RESOURCE_CLOSE_TIMEOUT_MS = 10_000

/** The argument of a resource's `open`. */
export interface ResourceScope {
  /** Aborted when the thread closes its resources while this one is still opening. */
  readonly signal: AbortSignal
}
/** How to open and close a resource: the second argument of `resource`. */
export interface ResourceDefinition<T> {
  /**
   * Makes the value for one thread, and may be async. To use another resource in it, write `await other.of(scope)`.
   * @default required
   */
  open: (scope: ResourceScope) => T | PromiseLike<T>
  /**
   * Closes the value, and may be async. A thread closes its resources in reverse order of opening. They get the rest of
   * the shutdown deadline, but at least 0.5 s, or 10 s without a deadline. A failure is logged, and does not fail
   * `system.close()`. A thread for offloaded functions also closes them when it exits after 10 s without work.
   * @default the value's `Symbol.asyncDispose` or `Symbol.dispose`, if it has one
   */
  close?: (value: T) => unknown
}
/** A declared resource. Its identity is the key under which threads keep its values. */
export interface DeclaredResource {
  readonly name: string
  /** Returns the definition that applies on a platform. Tests replace this function (testing/stub-resource.ts). */
  definitionOn: (platform: Platform | undefined) => ResourceDefinition<unknown>
}

/** What `Resources` needs of its thread. */
interface ResourceThread {
  /** Undefined on a thread for offloaded functions. */
  readonly platform?: Platform
  /** Calls `run` after `ms`. Returns a function that cancels the call. */
  later(ms: number, run: () => void): () => void
  /** Reports a resource that has not closed properly. */
  report(name: string, text: string, error?: unknown): void
}

/** The `ResourceScope` of one attempt to open a resource. */
export class Opening implements ResourceScope {
  readonly resources: Resources
  readonly #abort = new AbortController()
  constructor(resources: Resources) {
    this.resources = resources
  }
  get signal(): AbortSignal {
    return this.#abort.signal
  }
  abort(reason: Error): void {
    this.#abort.abort(reason)
  }
}

interface Entry {
  readonly value: Promise<unknown>
  /** Set until the value has opened. */
  opening: Opening | undefined
}

export class Resources {
  readonly #thread: ResourceThread
  /** Among the open ones, the order is that in which they have finished opening. */
  readonly #entries = new Map<DeclaredResource, Entry>()
  #isClosed = false

  constructor(thread: ResourceThread) {
    this.#thread = thread
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0
  }

  /** Returns this thread's value of a resource, and opens it if necessary. Rejects with what `open` throws. */
  get(resource: DeclaredResource): Promise<unknown> {
    if (this.#isClosed) return Promise.reject(resourceClosedError(resource.name))
    return (this.#entries.get(resource) ?? this.#open(resource)).value
  }
  #open(resource: DeclaredResource): Entry {
    const opening = new Opening(this)
    const { promise: value, resolve, reject } = Promise.withResolvers<unknown>()
    const entry: Entry = { value, opening }
    this.#entries.set(resource, entry)
    const remove = (): boolean => this.#entries.get(resource) === entry && this.#entries.delete(resource)
    const open = (): unknown => resource.definitionOn(this.#thread.platform).open(opening)
    // The resource serves all actors, so its callbacks must not count as work of the turn that has needed it first.
    const context = this.#thread.platform?.asyncContext
    // Open after this turn's synchronous part, so that a test can still stub what a probe's `started` hook uses.
    const attempt = Promise.resolve().then(() => (context === undefined ? open() : context.run(undefined, open)))
    attempt.then(
      opened => {
        entry.opening = undefined
        if (remove()) this.#entries.set(resource, entry)
        resolve(opened)
      },
      (error: unknown) => {
        remove()
        reject(error)
      },
    )
    return entry
  }

  /** Closes all values for good: later calls of `get` reject. Resolves within `withinMs`, and never rejects. */
  close(withinMs: number): Promise<void> {
    this.#isClosed = true
    return this.release(withinMs)
  }
  /** Like `close`, but a later `get` opens its resource again. */
  async release(withinMs: number): Promise<void> {
    // One that is still opening comes first, as it may use the open ones.
    const entries = [...this.#entries]
      .reverse()
      .sort(([, a], [, b]) => Number(a.opening === undefined) - Number(b.opening === undefined))
    this.#entries.clear()
    const pending = new Map<DeclaredResource, Promise<unknown>>()
    let remainingMs = withinMs
    for (const [resource, entry] of entries) {
      const closed = this.#closeEntry(resource, entry).then(() => pending.delete(resource))
      pending.set(resource, closed)
      // Each gets half of the remaining time to itself, so that one that hangs does not keep the others open.
      if (!(await this.#endsWithin(remainingMs / 2, closed))) remainingMs /= 2
    }
    if (pending.size > 0) await this.#endsWithin(remainingMs, Promise.all(pending.values()))
    for (const { name } of pending.keys())
      this.#thread.report(name, `it did not close within ${Math.round(withinMs)} ms, and was left open`)
  }
  async #closeEntry({ name, definitionOn }: DeclaredResource, { value, opening }: Entry): Promise<void> {
    opening?.abort(resourceClosedError(name))
    const [outcome] = await Promise.allSettled([value])
    if (outcome.status === 'rejected') return
    try {
      await (definitionOn(this.#thread.platform).close ?? dispose)(outcome.value)
    } catch (error) {
      this.#thread.report(name, 'its close failed', error)
    }
  }
  #endsWithin(ms: number, work: Promise<unknown>): Promise<boolean> {
    return new Promise(resolve => {
      const cancel = ms === Infinity ? undefined : this.#thread.later(ms, () => resolve(false))
      void work.then(() => {
        cancel?.()
        resolve(true)
      })
    })
  }
}

function dispose(value: unknown): unknown {
  const disposable = Object(value) as Partial<AsyncDisposable & Disposable>
  return (disposable[Symbol.asyncDispose] ?? disposable[Symbol.dispose])?.call(value)
}

export function resourceClosedError(name: string): SystemClosed {
  return new SystemClosed(`resource '${name}': the system is closed`)
}

/** What `resourcesOf` needs of a thread that hosts actors. */
export interface ResourceCore {
  readonly platform: Platform
  readonly failures: { portable(value: unknown): unknown }
  later(ms: number, run: () => void): () => void
}
const resourcesByCore = new WeakMap<ResourceCore, Resources>()

/** Returns the resources of a thread that hosts actors. Its problems go to the system's log. */
export function resourcesOf(core: ResourceCore): Resources {
  let resources = resourcesByCore.get(core)
  if (resources !== undefined) return resources
  const { platform, failures } = core
  resources = new Resources({
    platform,
    later: (ms, run) => core.later(ms, run),
    report: (name, text, error) =>
      platform.emit('log', { actor: `resource ${name}`, level: 'error', text, data: failures.portable(error) }),
  })
  resourcesByCore.set(core, resources)
  return resources
}

/** Finds the resources of the offloaded function that is running. A thread that runs such functions sets `find`. */
export const offloadedResources: { find: () => Resources | undefined } = { find: () => undefined }
