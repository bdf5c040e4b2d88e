// Tells whether an abort has reached the code that holds a signal. A goroutine that returns without having received its
// request to end cannot have returned because of it, so it has completed its work.
//
// Invariant: in doubt, an abort counts as received, since work that is repeated does less harm than work that is lost.

const countKeys = (signal: AbortSignal): number => Reflect.ownKeys(signal).length

/** True if `AbortSignal.any` leaves a property on its sources, as in Node.js. It adds no listener to them. */
function marksSources(): boolean {
  const { signal } = new AbortController()
  const before = countKeys(signal)
  AbortSignal.any([signal])
  return countKeys(signal) > before
}

export class TrackedAbort {
  readonly #controller = new AbortController()
  readonly signal: AbortSignal = this.#controller.signal
  /** True if the signal had a listener or a dependent signal when it was aborted, or has been tested since. */
  isReceived = false
  readonly #listeners = new Set<unknown>()
  readonly #keyCount: number

  constructor() {
    const signal = this.signal
    const intercept = (method: 'addEventListener' | 'removeEventListener', change: 'add' | 'delete') => ({
      value: (...args: Parameters<AbortSignal['addEventListener']>): void => {
        this.#listeners[change](args[1])
        AbortSignal.prototype[method].apply(signal, args)
      },
    })
    Object.defineProperties(signal, {
      addEventListener: intercept('addEventListener', 'add'),
      removeEventListener: intercept('removeEventListener', 'delete'),
    })
    this.#keyCount = countKeys(signal)
  }

  abort(reason: unknown): void {
    const signal = this.signal
    if (Object.hasOwn(signal, 'aborted')) return
    this.isReceived = this.#listeners.size > 0 || countKeys(signal) > this.#keyCount || !marksSources()
    this.#controller.abort(reason)
    for (const name of ['aborted', 'reason', 'throwIfAborted']) {
      const value: unknown = Reflect.get(signal, name)
      const get = (): unknown => {
        this.isReceived = true
        return value
      }
      Object.defineProperty(signal, name, { get })
    }
  }
}
