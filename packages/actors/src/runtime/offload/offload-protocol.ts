// What the first thread and an offload thread exchange. All messages use one port, so progress arrives before its result.
import type { MessagePort } from 'node:worker_threads'
import type { Job, JobOutcome, PackedBytes } from '../../core/offload/job.ts'

/** The one task that Piscina gives a thread. */
export interface OffloadTask {
  readonly port: MessagePort
  /** Two words of shared memory: HAS_BEGUN and UNDELIVERED. */
  readonly words: Int32Array
}
/** 1 once the thread has taken up the current job. */
export const HAS_BEGUN = 0
/** The number of progress values that have not reached their caller's thread. */
export const UNDELIVERED = 1

/** A job, or the order to close the thread's resources. The outcome of that lists those that have not closed properly. */
export type OffloadRequest = Job | { readonly closeWithinMs: number }

export type OffloadNotice =
  | JobOutcome
  | { readonly kind: 'progress'; readonly listener: number; readonly value: JobOutcome }
  /** An unhandled rejection, or an uncaught exception that is not the current job's. */
  | { readonly kind: 'rejection'; readonly packed: PackedBytes }
  | { readonly kind: 'exception'; readonly packed: PackedBytes }
