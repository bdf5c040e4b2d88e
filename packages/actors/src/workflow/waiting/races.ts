// Tells whether anybody still waits for a promise of `ctx`, so that a receive that has lost a race takes no signal.
//
// `Promise.race`, `any` and `all` pass the same resolving function to the `then` of each entrant. Once one entrant has
// called it, the others would call it in vain. An `await` calls no `then`, but reads the promise's `constructor`.
//
// Invariants:
// - A tracked promise stays a native one, and settles in the same microtask, so stored journals replay in their order.
// - In doubt a promise counts as awaited. An async function hides who waits for it: see unheard-signals.ts.
type Callback = ((value: unknown) => unknown) | null | undefined

interface Listener {
  readonly onValue: Callback
  readonly onError: Callback
  /** What `then` has returned. */
  readonly derived: Promise<unknown>
}

interface Uses {
  awaits: number
  readonly listeners: Listener[]
}

const usesByPromise = new WeakMap<object, Uses>()
/** The resolving functions that have been called. */
const spent = new WeakSet<object>()

const TRACKED: object = {
  __proto__: Promise.prototype,

  get constructor(): PromiseConstructor {
    usesOf(this).awaits++
    return Promise
  },

  // oxlint-disable-next-line unicorn/no-thenable -- this is the prototype of promises
  then(this: Promise<unknown>, onValue: Callback, onError: Callback): Promise<unknown> {
    const uses = usesOf(this)
    const derived = tracked(Promise.prototype.then.call(this, spending(onValue), spending(onError)))
    // `then` reads `constructor` too, and so has the combinator that passes two resolving functions
    uses.awaits = Math.max(0, uses.awaits - (isResolving(onValue) && isResolving(onError) ? 2 : 1))
    uses.listeners.push({ onValue, onError, derived })
    return derived
  },
}

/** Makes the promise, and those that `then` derives from it, record their uses. */
export function tracked<T>(promise: Promise<T>): Promise<T> {
  return Object.setPrototypeOf(promise, TRACKED)
}

export const isTracked = (value: unknown): boolean => Object.prototype.isPrototypeOf.call(TRACKED, value as object)

/** True if all uses of the promise lead into races that are decided. Another use makes it false again. */
export function hasLostRace(promise: Promise<unknown>): boolean {
  const { awaits, listeners } = usesOf(promise)
  const isDeaf = ({ onValue, onError, derived }: Listener): boolean =>
    spent.has(onValue!) || spent.has(onError!) || hasLostRace(derived)
  // a `catch` whose result nobody uses does not look at the value
  const readers = listeners.filter(({ onValue, derived }) => onValue || countUses(derived) > 0)
  return awaits === 0 && readers.length > 0 && readers.every(isDeaf)
}

/** False if the promise has no use yet, or only callbacks whose results nobody waits for. */
export function isAwaited(promise: Promise<unknown>): boolean {
  const { awaits, listeners } = usesOf(promise)
  return awaits > 0 || listeners.some(({ onValue, derived }) => isResolving(onValue) || isAwaited(derived))
}

export function countUses(promise: Promise<unknown>): number {
  const { awaits, listeners } = usesOf(promise)
  return awaits + listeners.length
}

function usesOf(promise: object): Uses {
  let uses = usesByPromise.get(promise)
  if (uses === undefined) usesByPromise.set(promise, (uses = { awaits: 0, listeners: [] }))
  return uses
}

/** The functions that settle a promise are built in, and have no name. */
function isResolving(callback: Callback): callback is NonNullable<Callback> {
  return callback?.name === '' && String(callback).includes('[native code]')
}

function spending(callback: Callback): Callback {
  if (!isResolving(callback)) return callback
  return value => {
    spent.add(callback)
    return callback(value)
  }
}
