// One offload thread, as the first thread sees it.
//
// Invariants:
// - The thread has at most one request at a time, and each request settles.
// - A request behind a withdrawn one is posted only when the thread has answered that.
// - All that a thread has posted before it ends by itself is handled before its end.
import { clearTimeout, setTimeout } from 'node:timers'
import { setImmediate } from 'node:timers/promises'
import { MessageChannel, type MessagePort, receiveMessageOnPort } from 'node:worker_threads'
import type { JobOutcome, OnProgress, PackedBytes } from '../../core/offload/job.ts'
import {
  advance,
  LOADING,
  type OffloadNotice,
  type OffloadRequest,
  type OffloadTask,
  POSTED,
  STAGE,
  UNDELIVERED,
  WITHDRAWN,
} from './offload-protocol.ts'
import { MAX_LOAD_MS } from '../modules/loads.ts'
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
  readonly #portClosed: Promise<unknown>
  readonly #words = new Int32Array(new SharedArrayBuffer(8))
  #pending: PromiseWithResolvers<JobOutcome> | undefined = undefined
  #onProgress: OnProgress | undefined = undefined
  /** Set while the thread still works on a withdrawn request. */
  #loadTimer: NodeJS.Timeout | undefined = undefined
  /** The request that waits behind the withdrawn one. */
  #next: [request: OffloadRequest, transfer: ArrayBuffer[]] | undefined = undefined
  #exited: Promise<void> | undefined = undefined

  constructor(options: TaskWorkerOptions, events: PoolThreadEvents) {
    const { port1, port2 } = new MessageChannel()
    const task: OffloadTask = { port: port2, words: this.#words }
    this.#events = events
    this.#port = port1.on('message', (notice: OffloadNotice) => this.#receive(notice))
    this.#portClosed = new Promise(resolve => port1.once('close', resolve))
    this.#worker = new TaskWorker(options)
    this.#worker.run(task, [port2]).catch((cause: unknown) => this.#ended(cause))
  }

  get hasEnded(): boolean {
    return this.#exited !== undefined
  }
  /** False if the thread has not taken up its latest request. */
  get hasBegun(): boolean {
    return !this.isLoading && Atomics.load(this.#words, STAGE) !== POSTED
  }
  /** True if the thread has not answered a withdrawn request, and so has not been sent any later one. */
  get isLoading(): boolean {
    return this.#loadTimer !== undefined
  }

  /** Rejects with the cause of the thread's end. */
  request(request: OffloadRequest, transfer: ArrayBuffer[] = [], onProgress?: OnProgress): Promise<JobOutcome> {
    if (this.isLoading) this.#next = [request, transfer]
    else this.#post(request, transfer)
    this.#onProgress = onProgress
    return (this.#pending = Promise.withResolvers()).promise
  }
  #post(request: OffloadRequest, transfer: ArrayBuffer[]): void {
    Atomics.store(this.#words, STAGE, POSTED)
    Atomics.store(this.#words, UNDELIVERED, 0)
    this.#port.postMessage(request, transfer)
  }

  /**
   * Rejects the request, if it only waits for the thread to start or to load a module. Returns false otherwise: its
   * function has been called, or something that an earlier job left behind may block the thread.
   */
  withdraw(reason: unknown): boolean {
    if (this.#pending === undefined || !this.isUsable) return false
    if (!this.isLoading) {
      const wasStarting = !this.hasServed && advance(this.#words, POSTED, WITHDRAWN)
      if (!wasStarting && !advance(this.#words, LOADING, WITHDRAWN)) return false
      const giveUp = (): void => this.#ended(new Error(`it has not loaded a module within ${MAX_LOAD_MS} ms`))
      this.#loadTimer = setTimeout(giveUp, MAX_LOAD_MS).unref()
    }
    this.#pending.reject(reason)
    this.#pending = this.#onProgress = this.#next = undefined
    return true
  }
  #loaded(): void {
    if (this.hasEnded) return
    clearTimeout(this.#loadTimer)
    this.hasServed = true
    if (this.#next !== undefined) this.#post(...this.#next)
    this.#loadTimer = this.#next = undefined
  }

  #receive(notice: OffloadNotice): void {
    if (notice.kind === 'progress') {
      const request = this.#pending
      const delivered = this.#onProgress?.(notice.listener, notice.value)
      if (delivered === undefined) this.#noteDelivered()
      else void delivered.then(() => this.#pending === request && this.#noteDelivered())
    } else if (notice.kind === 'rejection' || notice.kind === 'exception') {
      if (notice.kind === 'exception') this.isUsable = false
      this.#events.stray(this, notice.kind, notice.packed)
    } else if (this.isLoading) this.#loaded()
    else {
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
    clearTimeout(this.#loadTimer)
    // A quick exit overtakes the closing of the ports, ours and Piscina's, which takes until the event loop has turned.
    return (this.#exited ??= Promise.all([this.#worker.end(), this.#portClosed]).then(() => setImmediate()))
  }
}
