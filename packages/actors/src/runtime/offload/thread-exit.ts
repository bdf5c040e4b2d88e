// The end of a worker thread, and its `exit` listeners. process-exit.ts is the first thread's side.
//
// Invariants:
// - By default, a thread calls its `exit` listeners only if the process is certain to exit. A module adds them for the end
//   of the process, and they may remove what other threads still use.
// - A thread that ends in order with such listeners is parked. It runs no other code again, as if it had been terminated.
import { setTimeout as sleep } from 'node:timers/promises'
import { workerData } from 'node:worker_threads'
import { collectGarbage } from '../lanes/collect-garbage.ts'
import { isExitAnnounced } from '../modules/host-mark.ts'
import { CALLING, EXITING, type ExitListeners, HAS_LISTENERS, NO_LISTENERS, PARKED } from './process-exit.ts'
import { ThreadHandles } from './thread-handles.ts'
import { attempt, flushLoggers, hasTransports, watchLoggers } from './thread-loggers.ts'
import { flushOutput, printDirectly } from './thread-output.ts'

/** How long a thread waits for writes that are under way. A module that always writes must not delay its end. */
const WRITES_TIMEOUT_MS = 500
const WRITE_REQUEST = /^(FSReq|WriteWrap|SimpleWriteWrap)/
/** The names of the `exit` listeners that Node.js itself adds to a worker as it starts. */
const NODE_LISTENER = /^(flushSync|handleProcessExit)$/

export class ThreadExit {
  readonly #words = (workerData as { exitWords: Int32Array }).exitWords
  readonly #nodeListeners = new Set(process.listeners('exit').filter(({ name }) => NODE_LISTENER.test(name)))
  readonly #handles = new ThreadHandles()
  readonly #when: ExitListeners
  #awaitsExit = false

  /** Create it when the thread listens on the port by which it reports its end, and before it loads the user's modules. */
  constructor(when: ExitListeners = 'at-process-exit') {
    this.#when = when
    watchLoggers()
    this.#publish()
    process.on('newListener', event => event === 'exit' && this.#publish(when !== 'never'))
    process.on('removeListener', event => event === 'exit' && this.#publish())
    // Node.js itself emits `exit` on a worker that an exception ends.
    process.on('uncaughtExceptionMonitor', () => {
      if (process.listenerCount('uncaughtException') > 0 || process.hasUncaughtExceptionCaptureCallback()) return
      process.removeAllListeners('exit')
      flushLoggers()
    })
  }

  /** Calls `report` when the thread may be terminated, and then parks it if it has listeners. Never rejects. */
  async end(report: () => void): Promise<void> {
    await waitWhile(() => process.getActiveResourcesInfo?.().some(kind => WRITE_REQUEST.test(kind)) === true)
    flushLoggers(() => (this.#when === 'at-thread-end' || isExitAnnounced()) && this.#callListeners(0))
    // Pino removes its own listener when its transports have closed.
    await waitWhile(hasTransports)
    await flushOutput()
    if (this.#listeners().length > 0) {
      await this.#handles.close()
      collectGarbage({ type: 'major', flavor: 'last-resort' }) // A parked thread never collects its actors' states by itself.
    }
    const state = Atomics.compareExchange(this.#words, 0, HAS_LISTENERS, PARKED)
    report()
    if (state === NO_LISTENERS) return
    Atomics.wait(this.#words, 0, PARKED)
    this.#onProcessExit()
  }

  #listeners(): ((code: number) => void)[] {
    if (this.#when === 'never') return []
    return process.listeners('exit').filter(listener => !this.#nodeListeners.has(listener))
  }
  #publish(hasListeners: boolean = this.#listeners().length > 0): void {
    if (!hasListeners) return void Atomics.compareExchange(this.#words, 0, HAS_LISTENERS, NO_LISTENERS)
    Atomics.compareExchange(this.#words, 0, NO_LISTENERS, HAS_LISTENERS)
    if (this.#awaitsExit) return
    this.#awaitsExit = true
    void Promise.resolve(Atomics.waitAsync(this.#words, 0, HAS_LISTENERS).value).then(() => this.#onProcessExit())
  }

  #onProcessExit(): void {
    const words = this.#words
    // If the main thread has stopped waiting, skip the listeners: they could overwrite what its own have saved.
    if (Atomics.compareExchange(words, 0, EXITING, CALLING) !== EXITING)
      return void Atomics.wait(words, 0, NO_LISTENERS)
    printDirectly()
    flushLoggers(() => this.#callListeners(words[1]!))
    this.#reportCalled()
    Atomics.wait(words, 0, NO_LISTENERS) // No handler may run after the clean-up.
  }
  #callListeners(code: number): void {
    const listeners = this.#listeners()
    process.removeAllListeners('exit')
    // In a listener, `process.exit()` ends this thread. The first thread must not wait for it then.
    if (this.#words[0] === CALLING) process.once('exit', () => this.#reportCalled())
    for (const listener of listeners) attempt("a listener of 'exit'", () => listener.call(process, code))
  }
  #reportCalled(): void {
    Atomics.store(this.#words, 0, NO_LISTENERS)
    Atomics.notify(this.#words, 0)
  }
}

async function waitWhile(isBusy: () => boolean): Promise<void> {
  const until = performance.now() + WRITES_TIMEOUT_MS
  while (isBusy() && performance.now() < until) await sleep(1)
}
