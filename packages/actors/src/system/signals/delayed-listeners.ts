// Passes a signal to a framework only after the option `delay`, as the framework would close its server at once.
//
// Invariant: `process.off` still finds a delayed listener, and outside a delay it runs at once.
import { setTimeout as sleep } from 'node:timers/promises'

type Listener = ((...args: unknown[]) => void) & { readonly listener?: unknown }

const events: NodeJS.EventEmitter = process
// Signals belong to the process, so its systems share these.
const own = new WeakSet<object>()
const wrappers = new WeakSet<object>()
let delay: Promise<void> | undefined

export const markOwnListener = (listener: object): void => void own.add(listener)
/** Returns the signal's listeners, except those of Troupe's systems. */
export const otherListeners = (signal: string): Listener[] =>
  (events.rawListeners(signal) as Listener[]).filter(listener => !own.has(listener))

/** Call it in the first listener of the signal. */
export const startDelay = (ms: number): void => void (delay ??= sleep(ms))

/** Subjects the signals' present and future listeners to `startDelay`. Returns a function that stops looking for new ones. */
export function delayListeners(signals: readonly string[]): () => void {
  // Node.js reports a listener before it adds it.
  const onNew = (event: string): void => void (signals.includes(event) && process.nextTick(wrapListeners, event))
  signals.forEach(wrapListeners)
  events.on('newListener', onNew)
  return () => void events.off('newListener', onNew)
}

function wrapListeners(signal: string): void {
  const listeners = otherListeners(signal)
  if (listeners.every(listener => wrappers.has(listener))) return
  // `off` removes the last match, which matters if a function listens twice.
  for (const listener of listeners.toReversed()) events.off(signal, listener)
  for (const listener of listeners) events.on(signal, wrappers.has(listener) ? listener : wrap(signal, listener))
}

/** Like the wrappers of `once`, the result names the original function in its property `listener`. */
function wrap(signal: string, raw: Listener): Listener {
  const wrapper = (...args: unknown[]): void => {
    if (raw.listener !== undefined) events.off(signal, wrapper)
    if (delay === undefined) raw.apply(process, args)
    else void delay.then(() => raw.apply(process, args))
  }
  wrappers.add(wrapper)
  return Object.assign(wrapper, { listener: raw.listener ?? raw })
}
