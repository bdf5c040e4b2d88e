// The pool of threads that run offloaded functions, separate from the threads that host actors.
//
// Invariants:
// - A thread runs one function at a time, and exits after an idle timeout. It first closes its resources.
//   `minThreads` threads start with the pool, and stay.
// - Aborting a run terminates its thread at once, even inside a loop. The run rejects when the thread has exited.
// - A thread that still starts or loads for the run is kept. Otherwise deadlines shorter than a start would end every
//   new thread, and no run would succeed again.
// - A thread that exits or cannot start fails its run. If an earlier run may have ended it before this one began, this
//   one gets another thread.
// - A function's exception is returned as an outcome, so a rejected request means that the thread has ended.
// - The pool has no queue. Its caller limits the number of runs, and so of threads (core/offload/queue.ts).
import { clearTimeout, setTimeout } from 'node:timers' // Imported, so that a test's fake timers do not replace them.
import { ThreadLost, messageOf } from '../../core/errors.ts'
import { buffersOf, type Job, type JobOutcome, type OnProgress } from '../../core/offload/job.ts'
import { RESOURCE_CLOSE_TIMEOUT_MS } from '../../core/resources.ts'
import type { Codec } from '../codec/codec.ts'
import { hostMark } from '../modules/host-mark.ts'
import { isRequired } from './own-files.ts'
import { PoolThread, type PoolThreadEvents } from './pool-thread.ts'
import type { TaskWorkerOptions } from './task-worker.ts'
import { MAX_DELAY_MS, within } from './time-limit.ts'
import { declaredRefusals } from '../../core/values/declared-refusals.ts'

export interface OffloadPoolOptions {
  /** The shared table of object key lists, which the pool's threads need to decode arguments and encode results. */
  readonly shapes: SharedArrayBuffer
  readonly codec: Codec
  /** Receives the errors of the pool's threads that belong to no run. */
  readonly stray: (error: Error) => void
  /** Time in ms for which an idle thread waits for its next offloaded call before it exits. */
  readonly idle?: number
  readonly minThreads?: number
  readonly resourceLimits?: object | undefined
}

const IDLE_TIMEOUT_MS = 10_000
/** How long after its time limit the pool still waits for a thread to report the resources that are left open. */
const REPLY_MARGIN_MS = 200

const STRAY_TEXTS = {
  rejection: 'a promise that a function of run() left behind was rejected',
  exception: 'a callback that a function of run() left behind has thrown',
}

export class OffloadPool {
  readonly #options: TaskWorkerOptions
  readonly #events: PoolThreadEvents
  readonly #idleMs: number
  readonly #stray: (error: Error) => void
  #minThreads: number
  #isClosed = false
  /** The threads that are idle or have a run. */
  readonly #serving = new Set<PoolThread>()
  /** The idle threads, as a stack: the most recently used one gets the next run. */
  readonly #free: PoolThread[] = []
  /** The threads that are closing their resources, and their ends. */
  readonly #retiring = new Map<PoolThread, Promise<void>>()

  constructor({ shapes, codec, stray, idle = IDLE_TIMEOUT_MS, minThreads = 0, resourceLimits }: OffloadPoolOptions) {
    const extension = import.meta.url.slice(import.meta.url.lastIndexOf('.'))
    const report = (text: string, cause: unknown): void => stray(new Error(`${text}: ${messageOf(cause)}`, { cause }))
    this.#idleMs = idle
    this.#stray = stray
    this.#minThreads = minThreads
    this.#options = {
      url: isRequired
        ? new URL(`./offload-worker${extension}`, import.meta.url)
        : new URL(`./offload-import-worker${extension}`, import.meta.url),
      name: 'serve',
      loads: 'offload',
      idle: Infinity, // this class ends idle threads, as Piscina would not let them close their resources
      resourceLimits,
      // Mark the thread as Troupe's, so that a program file loaded there halts at its createSystem call.
      workerData: { ...hostMark, shapes, refusals: declaredRefusals() },
    }
    this.#events = {
      stray: (thread, kind, packed) => {
        if (!thread.isUsable && this.#free.includes(thread)) this.#retire(thread)
        report(STRAY_TEXTS[kind], codec.decode(packed, 0, packed.length, undefined))
      },
      endedIdle: (thread, cause) => {
        this.#retire(thread)
        report('an idle thread for offloaded functions has ended', cause)
      },
    }
    this.#startWarmThreads()
  }

  async run(job: Job, signal: AbortSignal, onProgress?: OnProgress): Promise<JobOutcome> {
    signal.throwIfAborted()
    const thread = this.#free.pop() ?? this.#start()
    const transfer = buffersOf(job)
    let isWithdrawn = false
    const end = (): void => {
      isWithdrawn = thread.withdraw(signal.reason)
      if (isWithdrawn) return this.#giveBack(thread)
      void thread.end()
      this.#retire(thread)
    }
    signal.addEventListener('abort', end)
    try {
      return await thread.request(job, transfer, onProgress)
    } catch (cause) {
      if (isWithdrawn) throw cause
      if (thread.isLoading) void thread.end()
      else await thread.end()
      if (signal.aborted) throw signal.reason
      const canRetry = thread.isLoading || (!thread.hasBegun && thread.hasServed && transfer.length === 0)
      if (!canRetry || this.#isClosed) {
        const text = `run '${job.name}': the thread for it has ended: ${messageOf(cause)}`
        throw new ThreadLost(text, { method: job.name, ran: thread.hasBegun ? 'unknown' : 'no', cause })
      }
    } finally {
      signal.removeEventListener('abort', end)
      if (!isWithdrawn) this.#giveBack(thread)
    }
    return await this.run(job, signal, onProgress)
  }

  #start(): PoolThread {
    const thread = new PoolThread(this.#options, this.#events)
    this.#serving.add(thread)
    return thread
  }
  #startWarmThreads(): void {
    while (this.#serving.size < this.#minThreads) this.#free.unshift(this.#start())
  }
  #giveBack(thread: PoolThread): void {
    if (!thread.isUsable) return this.#retire(thread)
    if (thread.isLoading) this.#free.unshift(thread)
    else this.#free.push(thread)
    thread.idleTimer =
      thread.idleTimer?.refresh() ?? setTimeout(() => this.#retireIfSpare(thread), this.#idleMs).unref()
  }
  #retireIfSpare(thread: PoolThread): void {
    if (this.#free.includes(thread) && this.#serving.size > this.#minThreads) this.#retire(thread)
  }
  /** Takes a thread out of the pool. If it still runs, it closes its resources and ends. */
  #retire(thread: PoolThread, withinMs: number = RESOURCE_CLOSE_TIMEOUT_MS): void {
    if (!this.#serving.delete(thread)) return
    if (this.#free.includes(thread)) this.#free.splice(this.#free.indexOf(thread), 1)
    clearTimeout(thread.idleTimer)
    // Replacing a thread that could not start might go on for ever.
    if (thread.hasServed || thread.hasBegun) this.#startWarmThreads()
    if (thread.hasEnded) return
    const retired = this.#closeResourcesOf(thread, withinMs)
      .then(() => thread.end())
      .then(() => void this.#retiring.delete(thread))
    this.#retiring.set(thread, retired)
  }
  async #closeResourcesOf(thread: PoolThread, withinMs: number): Promise<void> {
    if (!thread.hasServed || thread.isLoading) return
    const closed = thread.request({ closeWithinMs: Math.min(withinMs, MAX_DELAY_MS) }).then(
      outcome => (outcome as { value: string[] }).value,
      () => [], // the thread has ended meanwhile, so nothing is left to close
    )
    const blocked = 'a thread for offloaded functions was blocked while it closed its resources'
    for (const text of (await within(withinMs + REPLY_MARGIN_MS, closed)) ?? [blocked]) this.#stray(new Error(text))
  }

  /** Ends the idle threads after they have closed their resources. Resolves within about `withinMs`. */
  async closeResources(withinMs: number): Promise<void> {
    this.#minThreads = 0
    for (const thread of this.#free.splice(0)) this.#retire(thread, withinMs)
    await within(withinMs + 2 * REPLY_MARGIN_MS, Promise.all(this.#retiring.values()))
  }

  /** The number of threads that are currently running. */
  get threads(): number {
    return this.#serving.size + this.#retiring.size
  }

  /** Terminates all threads, even in the middle of an offloaded call. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#minThreads = 0
    const exits = [...this.#serving, ...this.#retiring.keys()].map(thread => thread.end())
    for (const thread of this.#serving) this.#retire(thread)
    await Promise.all(exits)
  }
}
