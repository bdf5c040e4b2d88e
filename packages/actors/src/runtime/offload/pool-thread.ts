// One offload thread, as the first thread sees it.
//
// Invariant: all that a thread has posted before it ends is handled before its end.
import { setImmediate } from 'node:timers/promises'
import { MessageChannel, type MessagePort, receiveMessageOnPort } from 'node:worker_threads'
import { messageOf, ThreadLost } from '../../core/errors.ts'
import type { Job, JobOutcome, PackedBytes } from '../../core/offload/job.ts'
import { failedRunError } from '../../core/offload/platform-objects.ts'
import type { FrameCodec } from '../../core/platform.ts'
import {
  AWAITS_JOB,
  DELIVERED,
  FREE_SINCE,
  IS_ASLEEP,
  IS_ENDING,
  IS_PROBED,
  type OffloadNotice,
  type OffloadRequest,
  type OffloadTask,
  PAUSE,
  THREAD_WORDS,
  UNREAD_KIB,
} from './offload-protocol.ts'
import type { SharedList } from './shared-clones.ts'
import { StreamGuard } from './stream-guard.ts'
import type { TaskWorker } from './task-worker.ts'
import { postWithStreams, restoreStreams } from './transferred-streams.ts'

export interface PoolThreadEvents {
  ready(thread: PoolThread): void
  /** The ring has an outcome. */
  woken(): void
  /** An outcome has come through the port. */
  outcome(slot: number, outcome: JobOutcome): void
  /** The thread's job in this slot has reported progress. A promise resolves when that has been handled. */
  progress(thread: PoolThread, slot: number, listener: number, value: JobOutcome): Promise<unknown> | undefined
  stray(thread: PoolThread, kind: 'rejection' | 'exception', packed: PackedBytes): void
  /** The thread has ended, or could not start. `isExpected`: `end` was called before. */
  ended(thread: PoolThread, cause: unknown, isExpected: boolean): void
}

export class PoolThread {
  readonly number: number
  /** False once the thread has had an uncaught exception. It takes no more offers then. */
  isUsable = true
  /** True once the thread has finished a job. */
  hasServed = false
  /** True once a port or a stream has been passed to or from the thread, which may serve it between jobs. */
  hasTransferred = false
  /** When the thread has last finished a job, or become ready. */
  idleSince = 0
  idleTimer: NodeJS.Timeout | undefined = undefined
  probeTimer: NodeJS.Timeout | undefined = undefined
  /** True if a job was cancelled while a probe was under way, so that another must follow. */
  needsProbe = false
  readonly #worker: TaskWorker
  readonly #events: PoolThreadEvents
  readonly #codec: FrameCodec
  readonly #port: MessagePort
  readonly #portClosed: Promise<unknown>
  readonly #words = new Int32Array(new SharedArrayBuffer(THREAD_WORDS * 4))
  readonly #streams = new StreamGuard()
  /** The number of progress values that have arrived, and the highest of them that has been handled. */
  #reported = 0
  #delivered = 0
  readonly #resourcesClosed = Promise.withResolvers<readonly string[]>()
  #exited: Promise<void> | undefined = undefined

  constructor(
    worker: TaskWorker,
    events: PoolThreadEvents,
    shared: Omit<OffloadTask, 'port' | 'words'>,
    codec: FrameCodec,
  ) {
    const { port1, port2 } = new MessageChannel()
    const task: OffloadTask = { ...shared, port: port2, words: this.#words }
    this.number = shared.number
    this.#words[IS_ASLEEP] = 1
    this.#events = events
    this.#codec = codec
    this.#port = port1.on('message', (notice: OffloadNotice) => this.#receive(notice))
    port1.unref()
    this.#portClosed = new Promise(resolve => port1.once('close', resolve))
    this.#worker = worker
    this.#worker
      .run(task, task.output ? [port2, task.output.port] : [port2])
      .catch((cause: unknown) => this.#ended(cause))
  }

  get hasEnded(): boolean {
    return this.#exited !== undefined
  }
  get hasExitListeners(): boolean {
    return this.#worker.hasExitListeners
  }

  /** Makes the thread look at the ring, if it sleeps. */
  wake(): void {
    const words = this.#words
    if (Atomics.load(words, IS_ASLEEP) === 1 && Atomics.exchange(words, IS_ASLEEP, 0) === 1) this.#post('wake')
  }
  /** Keeps the thread from all offers that are published from now on. */
  stopOffers(): void {
    Atomics.store(this.#words, PAUSE, IS_ENDING)
  }
  /** Gives a job to the thread, which must be free. It takes no offer before that job. Throws if the port refuses it. */
  postJob(slot: number, job: Job): void {
    const guarded = job.transfers ? { ...job, transfers: this.#streams.guardArguments(job.transfers) } : job
    Atomics.store(this.#words, PAUSE, AWAITS_JOB)
    try {
      postWithStreams(guarded, this.#codec, (sent, list) => this.#post({ kind: 'job', slot, job: sent }, list))
    } catch (error) {
      Atomics.store(this.#words, PAUSE, 0)
      throw error
    }
    this.hasTransferred ||= job.transfers !== undefined
  }
  /** Closes what was transferred with the last posted job. Only this side can end a stream that the function has locked. */
  closeArguments(): void {
    this.#streams.failArguments(failedRunError())
    this.#post({ kind: 'closeArguments' })
  }
  /** Returns how long the thread has been without a job. `now` is a time on the system's clock. */
  freeMs(now: number): number {
    const since = this.#words[FREE_SINCE]!
    return since && (now - since) | 0
  }
  share(list: SharedList): void {
    Atomics.add(this.#words, UNREAD_KIB, list.kib)
    this.#post({ kind: 'share', list })
  }
  unshare(ids: readonly number[]): void {
    this.#post({ kind: 'unshare', ids })
  }
  get unreadKib(): number {
    return Atomics.load(this.#words, UNREAD_KIB)
  }
  /** Resolves with a text for each resource that has not closed properly. The thread must be free, and take no offers. */
  closeResources(withinMs: number): Promise<readonly string[]> {
    this.#post({ kind: 'close', withinMs })
    return this.#resourcesClosed.promise
  }
  /** Asks the thread for a sign of life, which it gives as soon as it could take a job. */
  probe(): void {
    Atomics.store(this.#words, IS_PROBED, 1)
    this.#post('wake')
  }
  get hasAnsweredProbe(): boolean {
    return Atomics.load(this.#words, IS_PROBED) === 0
  }
  #post(request: OffloadRequest, transfer: ArrayBuffer[] = []): void {
    this.#port.postMessage(request, transfer)
  }

  #receive(notice: OffloadNotice): void {
    if (notice === 'wake') return this.#events.woken()
    if (notice === 'ready') return this.#events.ready(this)
    switch (notice.kind) {
      case 'outcome':
        return this.#events.outcome(notice.slot, this.#guarded(notice.outcome))
      case 'progress':
        return this.#passProgress(notice.slot, notice.listener, this.#guarded(notice.value))
      case 'closed':
        return this.#resourcesClosed.resolve(notice.failures)
      case 'exception':
      case 'rejection':
        if (notice.kind === 'exception') this.isUsable = false
        return this.#events.stray(this, notice.kind, notice.packed)
    }
  }
  #guarded(outcome: JobOutcome): JobOutcome {
    if (outcome.transfers === undefined) return outcome
    this.hasTransferred = true
    const restored = restoreStreams(outcome, this.#codec)
    return { ...restored, transfers: restored.transfers!.map(object => this.#streams.guardResult(object)) }
  }
  #passProgress(slot: number, listener: number, value: JobOutcome): void {
    const number = ++this.#reported
    const noteDelivered = (): void => {
      // The listener of an earlier job may be slower than that of the current one.
      Atomics.store(this.#words, DELIVERED, (this.#delivered = Math.max(this.#delivered, number)))
      Atomics.notify(this.#words, DELIVERED)
    }
    const delivered = this.#events.progress(this, slot, listener, value)
    if (delivered === undefined) noteDelivered()
    else void delivered.then(noteDelivered)
  }

  #ended(cause: unknown): void {
    const isExpected = this.hasEnded
    void this.end()
    for (let entry = receiveMessageOnPort(this.#port); entry !== undefined; entry = receiveMessageOnPort(this.#port))
      this.#receive(entry.message as OffloadNotice)
    this.#port.close()
    const text = `run: the thread that had the other end of this stream has ended: ${messageOf(cause)}`
    if (this.hasTransferred) this.#streams.fail(new ThreadLost(text, { ran: 'yes', cause }))
    this.#resourcesClosed.resolve([]) // nothing is left to close
    this.#events.ended(this, cause, isExpected)
  }
  /** Terminates the thread. Resolves when it has exited, so never if it is stuck. */
  end(): Promise<void> {
    // A quick exit overtakes the closing of the ports, ours and Piscina's, which takes until the event loop has turned.
    return (this.#exited ??= Promise.all([this.#worker.end(), this.#portClosed]).then(() => setImmediate()))
  }
}
