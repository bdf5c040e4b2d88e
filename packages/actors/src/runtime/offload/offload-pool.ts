// The threads that functions run on, beside those that host actors.
//
// Invariants: a thread runs one function at a time, and ends when it has had none for a while; one whose run is aborted
// is ended at once, in the middle of a loop if need be. A thread that ends by itself, or cannot start, fails its run,
// and the next run gets a new one. What a function throws is an outcome: if a task is rejected, its thread has ended.
// The pool keeps no run waiting: it is never given more of them than there are threads (core/offload/queue.ts).
import { ThreadLost, words } from '../../core/errors.ts'
import { buffersOf, type Job, type Outcome, type Stray } from '../../core/offload/job.ts'
import type { Codec } from '../codec/codec.ts'
import { hostMark } from '../modules/host-mark.ts'
import { isRequired } from './own-files.ts'
import { TaskWorker } from './task-worker.ts'

export interface PoolOptions {
  readonly threads: number
  /** The record shapes that the system's threads share. */
  readonly shapes: SharedArrayBuffer
  readonly codec: Codec
  /** Hears of rejections that nobody handled. */
  readonly stray: (error: Error) => void
  /** ms that a thread waits for its next run. */
  readonly idle?: number
}

const IDLE = 10_000

export class OffloadPool {
  readonly #workers: readonly TaskWorker[]
  /** Those without a run; who had one last is the first to get another. */
  readonly #free: TaskWorker[]

  constructor({ threads, shapes, codec, stray, idle = IDLE }: PoolOptions) {
    const extension = import.meta.url.slice(import.meta.url.lastIndexOf('.'))
    const left = (cause: unknown): void =>
      stray(new Error(`a promise that a function of run() left behind was rejected: ${words(cause)}`, { cause }))
    const options = {
      left,
      url: isRequired
        ? new URL(`./offload-worker${extension}`, import.meta.url)
        : new URL(`./offload-import-worker${extension}`, import.meta.url),
      name: 'run',
      idle,
      // whole programs are loaded here too, and end at their createSystem as on host threads
      workerData: { ...hostMark, shapes },
      heard: (message: unknown): void => {
        // a function may post messages too, which are for nobody
        if ((message as Partial<Stray> | null)?.kind !== 'troupe:stray') return
        const { packed } = message as Stray
        left(codec.decode(packed, 0, packed.length, undefined))
      },
    }
    this.#workers = Array.from({ length: threads }, () => new TaskWorker(options))
    this.#free = [...this.#workers]
  }

  async run(job: Job, signal: AbortSignal): Promise<Outcome> {
    const worker = this.#free.pop()!
    const end = (): void => void worker.end()
    signal.addEventListener('abort', end)
    try {
      return (await worker.run(job, buffersOf(job))) as Outcome
    } catch (cause) {
      if (signal.aborted) throw signal.reason
      const text = `run '${job.name}': the thread for it has ended: ${words(cause)}`
      throw new ThreadLost(text, { method: job.name, ran: 'unknown', cause })
    } finally {
      signal.removeEventListener('abort', end)
      this.#free.push(worker)
    }
  }

  /** How many threads there are at the moment. */
  get threads(): number {
    return this.#workers.filter(({ worker }) => worker !== undefined).length
  }

  /** Ends all threads, whatever they do. */
  async close(): Promise<void> {
    await Promise.all(this.#workers.map(worker => worker.end()))
  }
}
