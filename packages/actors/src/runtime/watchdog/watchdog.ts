// The watching thread as the first thread sees it: starts it when a system has been open for a moment, and ends it.
//
// Invariants: a system's start does not wait for it, and a program that is over sooner never has one; it keeps no
// process alive. If it fails, or the machine grants no thread for it, the system goes on unwatched, says so once, and
// tries again, later each time.
import { Worker } from 'node:worker_threads'
import type { SharedParts } from '../lanes/shared-memory.ts'
import { compileCache } from '../modules/compile-cache.ts'
import { archiveOptions } from '../modules/plug-and-play.ts'
import type { WatchTask } from './watchdog-worker.ts'
import type { WatchLimits } from './watch.ts'

/** ms after which it starts: then the threads that it watches have started, and nobody waits for the processors. */
const START_AFTER = 500
/** ms between two tries: at first, and at most. */
const FIRST_BACKOFF = 500
const LONGEST_BACKOFF = 60_000

export class Watchdog {
  readonly #task: WatchTask
  readonly #failed: (error: Error) => void
  #timeout: NodeJS.Timeout
  #backoff = FIRST_BACKOFF
  #worker: Worker | undefined
  #ended: Promise<void> | undefined

  /** `failed` hears why there is no watching thread. */
  constructor(parts: SharedParts, limits: WatchLimits, failed: (error: Error) => void) {
    this.#task = { parts, limits, stop: new SharedArrayBuffer(4) }
    this.#failed = failed
    this.#timeout = setTimeout(() => this.#start(), START_AFTER).unref()
  }

  #start(): void {
    try {
      this.#begin()
    } catch (error) {
      this.#again(error)
    }
  }
  #begin(): void {
    const url = new URL(`./watchdog-worker${import.meta.url.slice(import.meta.url.lastIndexOf('.'))}`, import.meta.url)
    const { NODE_COMPILE_CACHE } = compileCache()?.env ?? {}
    // nothing of the program's own arguments and options: what they load could block it
    const env = NODE_COMPILE_CACHE === undefined ? {} : { NODE_COMPILE_CACHE }
    const worker = new Worker(url, { workerData: this.#task, execArgv: archiveOptions(), env, name: 'watchdog' })
    worker.unref()
    worker.once('error', cause => this.#again(cause))
    this.#ended = new Promise(done => worker.once('exit', () => done()))
    this.#worker = worker
  }

  #again(cause: unknown): void {
    if (this.#backoff === FIRST_BACKOFF)
      this.#failed(new Error('threads are not watched: their watchdog failed, and is started again', { cause }))
    this.#timeout = setTimeout(() => this.#start(), this.#backoff).unref()
    this.#backoff = Math.min(LONGEST_BACKOFF, 2 * this.#backoff)
  }

  /** Resolves when it has ended. */
  async close(): Promise<void> {
    const word = new Int32Array(this.#task.stop)
    Atomics.store(word, 0, 1)
    Atomics.notify(word, 0)
    // waited for, it holds the process as any thread does
    this.#worker?.ref()
    await this.#ended
    clearTimeout(this.#timeout) // also of one that has failed just now
  }
}
