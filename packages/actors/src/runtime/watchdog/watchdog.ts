// Starts the watchdog thread shortly after a system opens, and stops it. Runs on the first thread.
//
// Invariants:
// - A system's start does not wait for the watchdog, and a short-lived program never starts it.
// - The watchdog does not keep the process alive.
// - If the watchdog fails or cannot start, the system runs unwatched, reports that once, and retries with backoff.
import { Worker } from 'node:worker_threads'
import type { SharedBuffers } from '../lanes/shared-memory.ts'
import { compileCache } from '../modules/compile-cache.ts'
import { archiveOptions } from '../modules/plug-and-play.ts'
import type { WatchTask } from './watchdog-worker.ts'
import type { WatchLimits } from './watch.ts'
import { backoffMs } from '../../client/backoff.ts'

/** The watchdog starts at least this many ms after the system, so that it does not slow down the program's start. */
const START_DELAY_MS = 500
/** The first and the longest delay in ms before a failed watchdog is restarted. */
const FIRST_BACKOFF_MS = 500
const MAX_BACKOFF_MS = 60_000

export class Watchdog {
  readonly #task: WatchTask
  readonly #failed: (error: Error) => void
  #timeout: NodeJS.Timeout | undefined
  #retries = 0
  #worker: Worker | undefined
  #ended: Promise<void> | undefined

  /** `failed` receives the error if the watchdog thread fails or cannot start. `ageMs` is the age of the system. */
  constructor(parts: SharedBuffers, limits: WatchLimits, failed: (error: Error) => void, ageMs = 0) {
    this.#task = { parts, limits, stop: new SharedArrayBuffer(4) }
    this.#failed = failed
    if (ageMs >= START_DELAY_MS) this.#start()
    else this.#timeout = setTimeout(() => this.#start(), START_DELAY_MS - ageMs).unref()
  }

  #start(): void {
    try {
      this.#spawnWorker()
    } catch (error) {
      this.#scheduleRestart(error)
    }
  }
  #spawnWorker(): void {
    const url = new URL(`./watchdog-worker${import.meta.url.slice(import.meta.url.lastIndexOf('.'))}`, import.meta.url)
    const { NODE_COMPILE_CACHE } = compileCache()?.env ?? {}
    // Pass none of the program's options, because the code that they preload could block the watchdog.
    const env = NODE_COMPILE_CACHE === undefined ? {} : { NODE_COMPILE_CACHE }
    const worker = new Worker(url, { workerData: this.#task, execArgv: archiveOptions(), env, name: 'watchdog' })
    worker.unref()
    worker.once('error', cause => this.#scheduleRestart(cause))
    this.#ended = new Promise(done => worker.once('exit', () => done()))
    this.#worker = worker
  }

  #scheduleRestart(cause: unknown): void {
    if (this.#retries === 0)
      this.#failed(new Error('threads are not watched: their watchdog failed, and is started again', { cause }))
    this.#timeout = setTimeout(
      () => this.#start(),
      backoffMs(FIRST_BACKOFF_MS, this.#retries++, MAX_BACKOFF_MS),
    ).unref()
  }

  /** Stops the watchdog thread, and resolves when it has exited. */
  async close(): Promise<void> {
    const word = new Int32Array(this.#task.stop)
    Atomics.store(word, 0, 1)
    Atomics.notify(word, 0)
    // Keep the process alive while waiting for the exit.
    this.#worker?.ref()
    await this.#ended
    clearTimeout(this.#timeout) // The worker may have failed just now and scheduled a restart.
  }
}
