// What the first thread and an offload thread exchange. All messages use one port, so progress arrives before its result.
import type { MessagePort } from 'node:worker_threads'
import type { Job, JobOutcome, PackedBytes } from '../../core/offload/job.ts'

/** The one task that Piscina gives a thread. */
export interface OffloadTask {
  readonly port: MessagePort
  /** Two words of shared memory: STAGE and UNDELIVERED. */
  readonly words: Int32Array
}
/** How far the current job has come. The threads race for each step, so a job is either called or withdrawn. */
export const STAGE = 0
/** The number of the current job's progress values that their listeners have not handled. */
export const UNDELIVERED = 1

export const POSTED = 0
export const LOADING = 1
export const CALLED = 2
/** The thread still loads the job's module and answers, but does not call the function. */
export const WITHDRAWN = 3

/** Changes the stage if it is `from`, and returns whether it was. */
export const advance = (words: Int32Array, from: number, to: number): boolean =>
  Atomics.compareExchange(words, STAGE, from, to) === from

/** A job, or the order to close the thread's resources. The outcome of that lists those that have not closed properly. */
export type OffloadRequest = Job | { readonly closeWithinMs: number }

export type OffloadNotice =
  | JobOutcome
  | { readonly kind: 'progress'; readonly listener: number; readonly value: JobOutcome }
  /** An unhandled rejection, or an uncaught exception that is not the current job's. */
  | { readonly kind: 'rejection'; readonly packed: PackedBytes }
  | { readonly kind: 'exception'; readonly packed: PackedBytes }
