// One call of an offloaded function, on the thread that made it.
//
// Invariant: a run settles once. Its listeners get all progress that arrived before its outcome, and nothing afterwards.
import type { Failures } from '../actors/failures.ts'
import { type Ran, TroupeError } from '../errors.ts'
import type { JobOutcome } from './job.ts'
import type { QueuedRun } from './queue.ts'

export class Run {
  readonly name: string
  readonly number: number
  readonly promise: Promise<unknown>
  /** The promise that was returned to user code. */
  userPromise: Promise<unknown>
  /**
   * This offloaded call's entry in the thread pool's queue. Set only for calls made on thread 0, which owns the pool.
   */
  queued: QueuedRun | undefined = undefined
  /**
   * The sets of pending offloaded calls, the thread's and the calling actor's, from which this one is removed when it
   * settles.
   */
  readonly #lists: readonly Set<Run>[]
  readonly #failures: Failures
  #cleanups: (() => void)[] | undefined = undefined
  /** The progress that has arrived, and the function that starts its delivery. */
  #progress: [listener: number, value: JobOutcome][] | undefined = undefined
  #wake: (() => void) | undefined = undefined
  #settled = false
  #resolve!: (value: unknown) => void
  #reject!: (error: unknown) => void

  constructor(name: string, number: number, lists: readonly Set<Run>[], failures: Failures) {
    this.#failures = failures
    this.name = name
    this.number = number
    this.#lists = lists
    this.promise = new Promise((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
    })
    this.userPromise = this.promise
    for (const list of lists) list.add(this)
  }

  /** Whether the function may have been called. Only thread 0 can know that it has not. */
  get ran(): Ran {
    return this.queued !== undefined && this.queued.abort === undefined ? 'no' : 'unknown'
  }

  onSettled(cleanUp: () => void): void {
    ;(this.#cleanups ??= []).push(cleanUp)
  }

  /** Passes progress to `deliver` until the run settles. The loop keeps the async context of the run's caller. */
  async deliverProgress(deliver: (listener: number, value: JobOutcome) => void): Promise<void> {
    this.#progress = []
    while (!this.#settled) {
      await new Promise<void>(resolve => (this.#wake = resolve))
      for (const [listener, value] of this.#progress.splice(0)) if (!this.#settled) deliver(listener, value)
    }
  }
  addProgress(listener: number, value: JobOutcome): undefined {
    if (this.#settled) return
    this.#progress!.push([listener, value])
    this.#wake!()
  }

  /** Settles the offloaded call's promise with the value that `result` returns, or the error that it throws. */
  settle(result: () => unknown): void {
    if (this.#settled) return
    try {
      this.#resolve(result())
    } catch (error) {
      this.#failures.reject(error, this.#resolve, this.#reject)
    }
    this.#close()
  }
  fail(error: unknown): void {
    if (this.#settled) return
    // Any other error is the caller's own, such as the reason of its signal.
    if (error instanceof TroupeError) this.#failures.reject(error, this.#resolve, this.#reject)
    else this.#reject(error)
    this.#close()
  }
  #close(): void {
    this.#settled = true
    this.#cleanups?.forEach(cleanUp => cleanUp())
    this.#wake?.()
    for (const list of this.#lists) list.delete(this)
  }
}
