// Makes worker threads call their `exit` listeners when the process exits. thread-exit.ts is the workers' side.
//
// No event loop turns during `exit`, so each worker shares one word with this thread, which holds one of the states below.
//
// Invariants:
// - The process has this module's listener only while a worker runs or is parked.
// - Workers call their listeners before this thread calls its own. Each has its own copy of a module, and if all copies save
//   their data to one file, this thread's must be the last.
import { availableParallelism } from 'node:os'
import type { Worker } from 'node:worker_threads'

/** When worker threads call their `exit` listeners. */
export type ExitListeners = 'at-process-exit' | 'at-thread-end' | 'never'

export const NO_LISTENERS = 0
export const HAS_LISTENERS = 1
/** The thread has ended its work, and is blocked until the process exits. */
export const PARKED = 2
/** The process exits, with the code in the next word. */
export const EXITING = 3
export const CALLING = 4

/** How long the exit waits for a busy thread to start its listeners, and for all listeners to return. */
const BUSY_TIMEOUT_MS = 2_000
const LISTENERS_TIMEOUT_MS = 10_000
/** Enough for the host threads and offload threads of a system with the default options. */
const MAX_PARKED_THREADS = Math.max(16, 2 * availableParallelism())

const workers = new Map<Worker, Int32Array>()
/** The functions that terminate the parked threads, oldest first. */
const parked: (() => unknown)[] = []
let hasWarned = false

export const createExitWords = (): Int32Array => new Int32Array(new SharedArrayBuffer(8))

export function notifyAtExit(worker: Worker, words: Int32Array): void {
  workers.set(worker, words)
  listenFirst()
  worker.once('exit', () => {
    workers.delete(worker)
    if (workers.size === 0) process.off('exit', callListeners)
  })
}

function listenFirst(): void {
  process.off('exit', callListeners).prependListener('exit', callListeners)
}

/** Counts a parked thread, and terminates the oldest if there are too many. */
export function keepParked(terminate: () => unknown): void {
  listenFirst()
  if (parked.push(terminate) <= MAX_PARKED_THREADS) return
  parked.shift()!()
  if (hasWarned) return
  hasWarned = true
  process.emitWarning(
    `more than ${MAX_PARKED_THREADS} ended threads have 'exit' listeners, so those of the oldest will not run. Reuse one system, or set the option exitListeners of createSystem`,
    'TroupeWarning',
  )
}

function callListeners(code: number): void {
  const listening = [...workers.values()].filter(words => Atomics.load(words, 0) !== NO_LISTENERS)
  for (const words of listening) {
    words[1] = code
    Atomics.store(words, 0, EXITING)
    Atomics.notify(words, 0)
  }
  waitWhile(listening, EXITING, BUSY_TIMEOUT_MS)
  const busy = listening.filter(words => Atomics.compareExchange(words, 0, EXITING, NO_LISTENERS) === EXITING)
  waitWhile(listening, CALLING, LISTENERS_TIMEOUT_MS)
  if (busy.length > 0 || listening.some(words => Atomics.load(words, 0) !== NO_LISTENERS))
    console.error("Troupe: the process exits before a busy worker thread has finished its 'exit' listeners")
}

function waitWhile(threads: readonly Int32Array[], state: number, ms: number): void {
  const until = performance.now() + ms
  for (const words of threads) Atomics.wait(words, 0, state, until - performance.now())
}
