// Notices a termination signal that the program handles, without changing what the signal does.
//
// Invariants:
// - The observer listens only while the program does. On its own, it would keep the signal from ending the process.
// - It is gone when the program's listeners run. Some end the process only if they are the last, as that of signal-exit.
import { markOwnListener, otherListeners } from './delayed-listeners.ts'

const SIGNALS = ['SIGTERM', 'SIGINT']
/** Marks the observers of all copies of this package, which must not take each other for the program's listeners. */
const OBSERVER = Symbol.for('troupe:signal-observer')
const events: NodeJS.EventEmitter = process

/** Calls `notify` at the first such signal. Returns a function that stops observing. */
export function observeSignals(notify: () => void): () => void {
  let isStopped = false
  const update = (): void => {
    for (const signal of SIGNALS) {
      const isWanted = !isStopped && otherListeners(signal).some(listener => !(OBSERVER in listener))
      if (!isWanted) events.off(signal, onSignal)
      else if (events.listenerCount(signal, onSignal) === 0) events.prependListener(signal, onSignal)
    }
  }
  // Node.js reports a listener before it adds it. The observer then moves to the front again.
  const onAdded = (event: string, listener: object): void => {
    if (!SIGNALS.includes(event) || OBSERVER in listener) return
    events.off(event, onSignal)
    void Promise.resolve().then(update)
  }
  const onRemoved = (event: string): void => {
    if (!SIGNALS.includes(event)) return
    // `removeAllListeners` would throw if a longer list shrank under it.
    if (events.listenerCount(event) === 1) events.off(event, onSignal)
    void Promise.resolve().then(update)
  }
  const stop = (): void => {
    isStopped = true
    events.off('newListener', onAdded).off('removeListener', onRemoved)
    update()
  }
  const onSignal = (): void => {
    stop()
    notify()
  }
  markOwnListener(Object.assign(onSignal, { [OBSERVER]: true }))
  events.on('newListener', onAdded).on('removeListener', onRemoved)
  update()
  return stop
}
