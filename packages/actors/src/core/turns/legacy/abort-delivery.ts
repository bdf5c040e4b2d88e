// Tells whether an abort has reached the code that holds a signal. A goroutine that returns without having received its
// request to end cannot have returned because of it, so it has completed its work.
//
// Invariant: in doubt, an abort counts as received, since work that is repeated does less harm than work that is lost.
import type { Platform } from '../../platform.ts'

/** Returns the signals that `AbortSignal.any` has made from this one. Node.js lists them under a private symbol. */
function dependentsOf(signal: AbortSignal): AbortSignal[] {
  const key = Object.getOwnPropertySymbols(signal).find(({ description }) => description === 'kDependantSignals')
  return [...((key && (Reflect.get(signal, key) as Set<WeakRef<AbortSignal>>)) ?? [])].flatMap(ref => ref.deref() ?? [])
}
/** Some releases list a dependent signal only while it has a listener. */
function canSeeDependents(): boolean {
  const { signal } = new AbortController()
  AbortSignal.any([signal]).addEventListener('abort', () => {})
  return dependentsOf(signal).length > 0
}
let seesDependents: boolean | undefined

/** Node.js's `fetch` leaves this listener on a signal until the finished request is garbage-collected. */
const isOfFetch = (listener: unknown): boolean => String(listener).includes('acRef.deref()')

export class TrackedAbort {
  readonly #controller = new AbortController()
  readonly signal: AbortSignal = this.#controller.signal
  readonly #platform: Pick<Platform, 'getEventListeners'>
  #isAborted = false
  #isReceived = false
  /** For each watched property: a test of whether code has replaced it. */
  readonly #watches: (() => boolean)[] = []

  constructor(platform: Pick<Platform, 'getEventListeners'>) {
    this.#platform = platform
  }

  /** True once the abort has called a listener, has failed a `fetch`, or has been found by a test of the signal. */
  get isReceived(): boolean {
    return this.#isReceived || this.#watches.some(isReplaced => isReplaced())
  }
  abort(reason: object): void {
    if (this.#isAborted) return
    this.#isAborted = true
    const signals = [this.signal, ...dependentsOf(this.signal).filter(({ aborted }) => !aborted)]
    const listeners = signals.flatMap(signal => this.#platform.getEventListeners?.(signal, 'abort'))
    this.#isReceived = !listeners.every(isOfFetch) || !(seesDependents ??= canSeeDependents())
    // Only a `fetch` that is still under way fails with the error, and then reads or rewrites its stack.
    if (!this.#isReceived && listeners.length > 0) this.#watch(reason, 'stack')
    this.#controller.abort(reason)
    for (const signal of this.#isReceived ? [] : signals) {
      // Both `signal.reason` and a later `AbortSignal.any` read the private field that holds the reason.
      const fields = Reflect.ownKeys(signal).filter(key => Reflect.get(signal, key) === reason)
      for (const key of ['aborted', 'throwIfAborted', ...fields]) this.#watch(signal, key)
    }
  }
  #watch(object: object, key: PropertyKey): void {
    let value: unknown = Reflect.get(object, key)
    const access = (next = value): unknown => {
      this.#isReceived = true
      return (value = next)
    }
    Object.defineProperty(object, key, { get: access, set: access, configurable: true })
    this.#watches.push(() => Object.getOwnPropertyDescriptor(object, key)?.get !== access)
  }
}
