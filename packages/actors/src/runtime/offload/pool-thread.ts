// One offload thread, as the first thread sees it.
//
// Invariants:
// - The thread has at most one request at a time, and each request settles.
// - All that a thread has posted before it ends by itself is handled before its end.
import { MessageChannel, type MessagePort, receiveMessageOnPort } from 'node:worker_threads'
import type { JobOutcome, OnProgress, PackedBytes } from '../../core/offload/job.ts'
import {
  HAS_BEGUN,
  type OffloadNotice,
  type OffloadRequest,
  type OffloadTask,
  UNDELIVERED,
} from './offload-protocol.ts'
import { TaskWorker, type TaskWorkerOptions } from './task-worker.ts'

export interface PoolThreadEvents {
  stray(thread: PoolThread, kind: 'rejection' | 'exception', packed: PackedBytes): void
  /** The thread has ended by itself, or could not start, while it had no request. */
  endedIdle(thread: PoolThread, cause: unknown): void
}

export class PoolThread {
  /** False once the thread has ended, or has had an uncaught exception. */
  isUsable = true
  /** True once the thread has answered a request. */
  hasServed = false
  idleTimer: NodeJS.Timeout | undefined = undefined
  readonly #worker: TaskWorker
  readonly #events: PoolThreadEvents
  readonly #port: MessagePort
  readonly #words = new Int32Array(new SharedArrayBuffer(8))
  #pending: PromiseWithResolvers<JobOutcome> | undefined = undefined
  #onProgress: OnProgress | undefined = undefined
  #exited: Promise<void> | undefined = undefined

  constructor(options: TaskWorkerOptions, events: PoolThreadEvents) {
    const { port1, port2 } = new MessageChannel()
    const task: OffloadTask = { port: port2, words: this.#words }
    this.#events = events
    this.#port = port1.on('message', (notice: OffloadNotice) => this.#receive(notice))
    this.#worker = new TaskWorker(options)
    this.#worker.run(task, [port2]).catch((cause: unknown) => this.#ended(cause))
  }

  get hasEnded(): boolean {
    return this.#exited !== undefined
  }
  /** False if the thread has not taken up its latest request. */
  get hasBegun(): boolean {
    return Atomics.load(this.#words, HAS_BEGUN) === 1
  }

  /** Rejects with the cause of the thread's end. */
  request(request: OffloadRequest, transfer: ArrayBuffer[] = [], onProgress?: OnProgress): Promise<JobOutcome> {
    Atomics.store(this.#words, HAS_BEGUN, 0)
    this.#port.postMessage(request, transfer)
    this.#onProgress = onProgress
    return (this.#pending = Promise.withResolvers()).promise
  }

  #receive(notice: OffloadNotice): void {
    if (notice.kind === 'progress') {
      const delivered = this.#onProgress?.(notice.listener, notice.value)
      if (delivered === undefined) this.#noteDelivered()
      else void delivered.then(() => this.#noteDelivered())
    } else if (notice.kind === 'rejection' || notice.kind === 'exception') {
      if (notice.kind === 'exception') this.isUsable = false
      this.#events.stray(this, notice.kind, notice.packed)
    } else {
      this.hasServed = true
      this.#pending?.resolve(notice)
      this.#pending = this.#onProgress = undefined
    }
  }
  #noteDelivered(): void {
    Atomics.sub(this.#words, UNDELIVERED, 1)
    Atomics.notify(this.#words, UNDELIVERED)
  }

  #ended(cause: unknown): void {
    const isExpected = this.hasEnded
    void this.end()
    for (let entry = receiveMessageOnPort(this.#port); entry !== undefined; entry = receiveMessageOnPort(this.#port))
      this.#receive(entry.message as OffloadNotice)
    this.#port.close()
    if (this.#pending !== undefined) this.#pending.reject(cause)
    else if (!isExpected) this.#events.endedIdle(this, cause)
  }
  /** Terminates the thread. Resolves when it has exited, so never if it is stuck. */
  end(): Promise<void> {
    this.isUsable = false
    return (this.#exited ??= this.#worker.end())
  }
}
