// One call of an offloaded function, on the thread that made it.
//
// Invariant: a run settles once. Its listeners get all progress that arrived before its outcome, and nothing afterwards.
import type { Failures } from '../actors/failures.ts'
import { TroupeError } from '../errors.ts'
import type { FrameCodec } from '../platform.ts'
import type { Cell } from '../turns/cell.ts'
import { type JobOutcome, resultOf } from './job.ts'
import type { Linked, LinkedList } from './linked-list.ts'
import { closeTransfers } from './platform-objects.ts'
import type { JobClient, QueuedRun } from './queue.ts'

/** What all runs of one thread share. */
export interface RunDeps {
  /** A run is in this list until it settles. */
  readonly open: LinkedList<Run>
  readonly failures: Failures
  readonly codec: FrameCodec
}

export class Run implements JobClient, Linked<Run> {
  previous: Run | undefined = undefined
  next: Run | undefined = undefined
  readonly name: string
  readonly number: number
  readonly promise: Promise<unknown>
  /** The promise that was returned to user code. */
  userPromise: Promise<unknown>
  /**
   * This offloaded call's entry in the thread pool's queue. Set only for calls made on thread 0, which owns the pool.
   */
  queued: QueuedRun | undefined = undefined
  /** The actor or goroutine that has started the run. */
  owner: Cell | undefined = undefined
  /** Set once the run's turn or step is aborted. The reason replaces the run's error. */
  abort: { readonly reason: unknown } | undefined = undefined
  /** The ports, streams and handles among the arguments. If the run fails, it closes those that are still here. */
  transfers: readonly object[] | undefined = undefined
  /** False once the pool has reported that the function does not run. A cancelled run settles before that. */
  mayCompute = true
  onStopped: (() => void) | undefined = undefined
  /** Set if the run has a deadline. Called if a pool thread finds that it has passed, before the run's timer does. */
  onExpired: (() => void) | undefined = undefined
  readonly #deps: RunDeps
  #cleanups: (() => void)[] | undefined = undefined
  /** The progress that has arrived, and the function that starts its delivery. */
  #progress: Set<{ listener: number; value: JobOutcome; done: () => void; isReceived?: true }> | undefined = undefined
  #wake: (() => void) | undefined = undefined
  /** Resolves when the listeners have handled the latest progress, or never will. */
  #delivered: Promise<void> | undefined = undefined
  #settled = false
  #resolve!: (value: unknown) => void
  #reject!: (error: unknown) => void

  constructor(name: string, number: number, deps: RunDeps) {
    this.name = name
    this.number = number
    this.#deps = deps
    this.promise = new Promise((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
    })
    this.userPromise = this.promise
    deps.open.push(this)
  }

  onSettled(cleanUp: () => void): void {
    ;(this.#cleanups ??= []).push(cleanUp)
  }

  /** Passes progress to `deliver`, one value at a time, until the run settles. It keeps the caller's async context. */
  async deliverProgress(deliver: (listener: number, value: JobOutcome) => Promise<void>): Promise<void> {
    const progress = (this.#progress ??= new Set())
    this.#delivered = Promise.resolve()
    while (this.#progress !== undefined) {
      await new Promise<void>(resolve => (this.#wake = resolve))
      for (const next of progress) {
        next.isReceived = true
        await deliver(next.listener, next.value)
        progress.delete(next)
        next.done()
      }
    }
  }
  progress(listener: number, value: JobOutcome): Promise<void> | undefined {
    if (this.#progress === undefined) {
      closeTransfers(value.transfers)
      return undefined
    }
    this.#wake!()
    return (this.#delivered = new Promise(done => this.#progress!.add({ listener, value, done })))
  }
  /** Ends the delivery, so that a cancelled run does not wait for its listeners. */
  dropProgress(): void {
    if (this.#progress === undefined) return
    for (const { value, done, isReceived } of this.#progress) {
      if (!isReceived) closeTransfers(value.transfers)
      done()
    }
    this.#progress.clear()
    this.#progress = undefined
    this.#wake?.()
  }

  resolve(outcome: JobOutcome): void {
    this.#noteStopped()
    if (outcome.kind === 'expired') return this.onExpired!()
    if (this.#delivered === undefined) return this.#settle(outcome)
    void this.#delivered.then(() => {
      // A result would hide that the abort has dropped progress.
      if (this.abort !== undefined) this.fail(this.abort.reason)
      this.#settle(outcome)
    })
  }
  reject(error: unknown): void {
    this.#noteStopped()
    const fail = (): void => this.fail(this.abort === undefined ? error : this.abort.reason)
    if (this.#delivered === undefined) fail()
    else void this.#delivered.then(fail)
  }
  #noteStopped(): void {
    this.mayCompute = false
    this.onStopped?.()
  }
  #settle(outcome: JobOutcome): void {
    if (this.#settled) return closeTransfers(outcome.transfers)
    try {
      this.#resolve(resultOf(outcome, this.name, this.#deps.codec))
    } catch (error) {
      this.#deps.failures.reject(error, this.#resolve, this.#reject)
    }
    this.#close()
  }
  /** Rejects the run at once. */
  fail(error: unknown): void {
    if (this.#settled) return
    closeTransfers(this.transfers, error)
    // Any other error is the caller's own, such as the reason of its signal.
    if (error instanceof TroupeError) this.#deps.failures.reject(error, this.#resolve, this.#reject)
    else this.#reject(error)
    this.#close()
  }
  #close(): void {
    if (this.#settled) return // a codec of the user's has cancelled the run while it decoded the result
    this.#settled = true
    this.#cleanups?.forEach(cleanUp => cleanUp())
    this.dropProgress()
    this.#deps.open.remove(this)
  }
}
