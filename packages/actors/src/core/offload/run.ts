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
  #progress: Set<{ listener: number; value: JobOutcome; done: () => void }> | undefined = undefined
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

  /** Passes progress to `deliver`, one value at a time, until the run settles. It keeps the caller's async context. */
  async deliverProgress(deliver: (listener: number, value: JobOutcome) => Promise<void>): Promise<void> {
    const progress = (this.#progress ??= new Set())
    while (this.#progress !== undefined) {
      await new Promise<void>(resolve => (this.#wake = resolve))
      for (const next of progress) {
        await deliver(next.listener, next.value)
        progress.delete(next)
        next.done()
      }
    }
  }
  /** Resolves when the listener has handled the value, or never will. */
  addProgress(listener: number, value: JobOutcome): Promise<void> | undefined {
    if (this.#progress === undefined) return undefined
    this.#wake!()
    return new Promise(done => this.#progress!.add({ listener, value, done }))
  }
  /** Ends the delivery, so that a cancelled run does not wait for its listeners. */
  dropProgress(): void {
    for (const { done } of this.#progress ?? []) done()
    this.#progress?.clear()
    this.#progress = undefined
    this.#wake?.()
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
    this.dropProgress()
    for (const list of this.#lists) list.delete(this)
  }
}
