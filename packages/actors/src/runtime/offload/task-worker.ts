// A worker thread for tasks, one at a time: a Piscina pool of one thread, which the first task starts.
//
// Piscina itself keeps a task for ever whose worker fails before it is ready; and where the machine grants no more
// threads it throws, out of an event if need be, and keeps the task as well. Invariants: each task ends, and none
// begins after its end; one whose worker could not start says so, and why. The next task has a new try.
import { setImmediate } from 'node:timers/promises'
import type { Transferable, Worker } from 'node:worker_threads'
import { Piscina } from 'piscina'
import { words } from '../../core/errors.ts'
import { compileCache } from '../modules/compile-cache.ts'

export interface TaskWorkerOptions {
  /** The module, and its function that each task is a call of. */
  readonly url: URL
  readonly name: string
  readonly workerData: object
  /** As `new Worker` takes them. */
  readonly resourceLimits?: object | undefined
  /** ms that it waits for another task. */
  readonly idle: number
  /** Hears what the thread posts to its parent. */
  readonly heard?: (message: unknown) => void
  /** Hears of the error that has ended the thread between two tasks. */
  readonly left?: (error: unknown) => void
}

export class TaskWorker {
  readonly #options: TaskWorkerOptions
  #pool: Piscina | undefined
  #worker: Worker | undefined
  /** Whether the worker has loaded the module. */
  #ready = false
  /** How the task that it has is told of its thread's end. */
  #lost: ((error: unknown) => void) | undefined

  constructor(options: TaskWorkerOptions) {
    this.#options = options
  }

  /** The thread as it is now; undefined where there is none. */
  get worker(): Worker | undefined {
    return this.#worker
  }

  /** Calls the function. Rejects with what it throws, or with why its thread has ended. */
  async run(task: unknown, transferList: readonly Transferable[] = []): Promise<unknown> {
    const { promise: lost, reject } = Promise.withResolvers<never>()
    this.#lost = reject
    try {
      return await Promise.race([this.#begin(task, transferList), lost])
    } finally {
      this.#lost = undefined
    }
  }
  async #begin(task: unknown, transferList: readonly Transferable[]): Promise<unknown> {
    try {
      const pool = (this.#pool ??= this.#open())
      // Piscina's type of a transferList is that of another function's options
      const outcome = pool.run(task, { transferList: transferList as never })
      this.#meet(pool.threads[0]!)
      return outcome
    } catch (error) {
      this.#forget() // with the task, which the pool would begin beside the next one
      await setImmediate() // no sooner than any other failure: by then somebody may listen
      throw notStarted(error)
    }
  }

  #open(): Piscina {
    const { url, name, idle, heard, workerData, resourceLimits } = this.#options
    const pool = new Piscina({
      filename: url.href,
      name,
      minThreads: 0,
      maxThreads: 1,
      idleTimeout: idle,
      recordTiming: false,
      workerData,
      // a module that reads its settings there must find the same on each thread
      argv: process.argv.slice(2),
      ...compileCache(),
      ...(resourceLimits && { resourceLimits }),
    })
    pool.on('workerCreate', () => (this.#ready = true))
    pool.on('error', () => {}) // the worker says the same
    if (heard !== undefined) pool.on('message', heard)
    return pool
  }
  #meet(worker: Worker): void {
    if (worker === this.#worker) return
    this.#worker = worker
    this.#ready = false
    const over = (error: unknown, otherwise?: (error: unknown) => void): void => {
      if (this.#worker !== worker) return
      const tell = this.#lost ?? otherwise
      tell?.(this.#ready ? error : notStarted(error))
      void this.end()
    }
    worker.once('error', error => over(error, this.#options.left))
    worker.once('exit', code => over(new Error(`worker exited with code: ${code}`)))
  }

  /** Ends the thread, whatever it does, and its task with it. Resolves when it has ended: never where it is stuck. */
  async end(): Promise<void> {
    const pool = this.#pool
    this.#forget()
    await pool?.destroy()
  }
  #forget(): void {
    this.#pool = undefined
    this.#worker = undefined
  }
}

function notStarted(cause: unknown): Error {
  return new Error(`it could not start: ${words(cause)}`, { cause })
}
