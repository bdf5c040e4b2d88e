// The pool of threads that run offloaded functions, separate from the threads that host actors.
//
// Invariants:
// - A thread runs one function at a time, and exits after an idle timeout.
// - Aborting a run terminates its thread at once, even inside a loop.
// - A thread that exits or cannot start fails its run. The next run gets a new thread.
// - A function's exception is returned as an outcome, so a rejected task means that the thread has ended.
// - The pool has no queue. It never receives more runs than it has threads (core/offload/queue.ts).
import { ThreadLost, messageOf } from '../../core/errors.ts'
import { buffersOf, type Job, type JobOutcome, type StrayRejection } from '../../core/offload/job.ts'
import type { Codec } from '../codec/codec.ts'
import { hostMark } from '../modules/host-mark.ts'
import { isRequired } from './own-files.ts'
import { TaskWorker } from './task-worker.ts'

export interface OffloadPoolOptions {
  readonly threads: number
  /** The shared table of object key lists, which the pool's threads need to decode arguments and encode results. */
  readonly shapes: SharedArrayBuffer
  readonly codec: Codec
  /** Receives the unhandled rejections of the pool's threads. */
  readonly stray: (error: Error) => void
  /** Time in ms for which an idle thread waits for its next offloaded call before it exits. */
  readonly idle?: number
}

const IDLE_TIMEOUT_MS = 10_000

export class OffloadPool {
  readonly #workers: readonly TaskWorker[]
  /** The idle workers, as a stack: the most recently used worker gets the next offloaded call. */
  readonly #free: TaskWorker[]

  constructor({ threads, shapes, codec, stray, idle = IDLE_TIMEOUT_MS }: OffloadPoolOptions) {
    const extension = import.meta.url.slice(import.meta.url.lastIndexOf('.'))
    const reportStray = (cause: unknown): void =>
      stray(new Error(`a promise that a function of run() left behind was rejected: ${messageOf(cause)}`, { cause }))
    const options = {
      onIdleError: reportStray,
      url: isRequired
        ? new URL(`./offload-worker${extension}`, import.meta.url)
        : new URL(`./offload-import-worker${extension}`, import.meta.url),
      name: 'run',
      idle,
      // Mark the thread as Troupe's, so that a program file loaded there halts at its createSystem call.
      workerData: { ...hostMark, shapes },
      onMessage: (message: unknown): void => {
        // Ignore messages that a user's function posts.
        if ((message as Partial<StrayRejection> | null)?.kind !== 'troupe:stray') return
        const { packed } = message as StrayRejection
        reportStray(codec.decode(packed, 0, packed.length, undefined))
      },
    }
    this.#workers = Array.from({ length: threads }, () => new TaskWorker(options))
    this.#free = [...this.#workers]
  }

  async run(job: Job, signal: AbortSignal): Promise<JobOutcome> {
    const worker = this.#free.pop()!
    const end = (): void => void worker.end()
    signal.addEventListener('abort', end)
    try {
      return (await worker.run(job, buffersOf(job))) as JobOutcome
    } catch (cause) {
      if (signal.aborted) throw signal.reason
      const text = `run '${job.name}': the thread for it has ended: ${messageOf(cause)}`
      throw new ThreadLost(text, { method: job.name, ran: 'unknown', cause })
    } finally {
      signal.removeEventListener('abort', end)
      this.#free.push(worker)
    }
  }

  /** The number of threads that are currently running. */
  get threads(): number {
    return this.#workers.filter(({ worker }) => worker !== undefined).length
  }

  /** Terminates all threads, even in the middle of an offloaded call. */
  async close(): Promise<void> {
    await Promise.all(this.#workers.map(worker => worker.end()))
  }
}
