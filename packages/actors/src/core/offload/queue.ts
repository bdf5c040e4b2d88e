// The FIFO queue of runs that wait for a pool thread. There is one per system, on thread 0.
//
// Invariants:
// - At most `width` runs are active, and no run waits while fewer are.
// - A run that is cancelled while it waits never starts, and retains nothing.
// - The queue is limited by count and by copied bytes, but always accepts one run. Transferred bytes do not count,
//   because they take no additional memory.
// - Under overload, a run is refused instead of started, and only if somebody waits for it with a deadline.
import { MailboxFull } from '../errors.ts'
import type { SharedBytesPost } from './attachments.ts'
import type { Job, JobOutcome, OnProgress } from './job.ts'
import type { FrameCodec } from '../platform.ts'
import type { MailboxSize } from '../transit.ts'
import type { Resources } from '../resources.ts'
import { Congestion, type Waiter, waiterFor } from '../turns/overload/congestion.ts'
import { OVERLOAD } from '../turns/overload/shedder.ts'
import type { TurnThread } from '../turns/thread.ts'
import type { Patience } from './patience.ts'

/** The thread pool that runs blocking or CPU-heavy functions away from the actors' threads. */
export interface Offloading {
  /** The codec for arguments and results. Pool threads have no actor system, so it rejects refs and channel ends. */
  readonly codec: FrameCodec
  readonly sharedBytes: SharedBytesPost
  /** The maximum number of offloaded calls that run at the same time. */
  readonly width: number
  /**
   * Runs a job; only on thread 0. Rejects with ThreadLost, or when the signal aborts, which terminates the run. A pool
   * without threads of its own lets the job use `resources`, those of thread 0. The signal is reused for later jobs.
   */
  run(job: Job, signal: AbortSignal, resources: Resources, onProgress?: OnProgress): Promise<JobOutcome>
  /** Closes the resources of the pool's idle threads, and resolves within `withinMs`. */
  closeResources?(withinMs: number): Promise<void>
  /** Shuts the pool down. Resolves when its threads have ended. */
  close(): Promise<void>
}

/** A call of an offloaded function that waits for a pool thread or runs on one. */
export class QueuedRun {
  readonly job: Job
  readonly onProgress: OnProgress | undefined
  readonly outcome: Promise<JobOutcome>
  /** Aborts the function call while a pool thread executes it; undefined while the call still waits in the queue. */
  abort: AbortController | undefined = undefined
  /** Set once somebody with a deadline has waited long for the run. */
  waiter: Waiter | undefined = undefined
  before: QueuedRun | undefined = undefined
  behind: QueuedRun | undefined = undefined
  readonly #queue: RunQueue
  /** True once the run has been cancelled, or has its outcome. */
  isEnded = false
  resolve!: (outcome: JobOutcome) => void
  reject!: (error: unknown) => void

  constructor(queue: RunQueue, job: Job, onProgress: OnProgress | undefined) {
    this.onProgress = onProgress
    this.#queue = queue
    this.job = job
    this.outcome = new Promise((resolve, reject) => {
      this.resolve = resolve
      this.reject = reject
    })
  }
  get settled(): boolean {
    return this.isEnded
  }
  /**
   * Cancels the offloaded call: removes it from the queue, or terminates the pool thread that executes it. Idempotent.
   */
  end(error: Error): void {
    if (this.isEnded) return
    this.isEnded = true
    if (this.abort !== undefined) return this.#queue.terminate(this.abort, error)
    this.#queue.remove(this)
    this.reject(error)
  }
}

export class RunQueue {
  readonly #offloading: Pick<Offloading, 'width' | 'run'>
  readonly #limits: MailboxSize
  readonly #resources: Resources
  /** The controllers of finished runs. Making one costs more than the rest of a small run's bookkeeping. */
  readonly #spareControllers: AbortController[] = []
  readonly #core: TurnThread
  readonly #congestion: Congestion
  #completed = 0
  #active = 0
  #count = 0
  #bytes = 0
  #first: QueuedRun | undefined = undefined
  #last: QueuedRun | undefined = undefined

  constructor(
    offloading: Pick<Offloading, 'width' | 'run'>,
    limits: MailboxSize,
    resources: Resources,
    core: TurnThread,
  ) {
    this.#core = core
    this.#congestion = new Congestion(core)
    this.#offloading = offloading
    this.#limits = limits
    this.#resources = resources
  }

  get counts(): { running: number; waiting: number } {
    return { running: this.#active, waiting: this.#count }
  }

  /**
   * Starts a function call on a pool thread, or queues it if all are busy. Throws MailboxFull if the queue is full. The
   * outcome rejects with ThreadLost, or with the error passed to `end`.
   */
  add(job: Job, onProgress?: OnProgress): QueuedRun {
    const run = new QueuedRun(this, job, onProgress)
    if (this.#active < this.#offloading.width) this.#start(run)
    else this.#enqueue(run)
    return run
  }

  #start(run: QueuedRun): void {
    this.#active++
    const abort = (run.abort = this.#spareControllers.pop() ?? new AbortController())
    const release = (): void => {
      if (run.isEnded) return
      run.isEnded = true
      this.#completed = (this.#completed + 1) | 0
      this.#spareControllers.push(abort)
      this.#ended()
    }
    this.#offloading.run(run.job, abort.signal, this.#resources, run.onProgress).then(
      outcome => {
        release()
        run.resolve(outcome)
      },
      (error: unknown) => {
        release()
        run.reject(error)
      },
    )
  }
  /** Ends an active run. */
  terminate(abort: AbortController, error: Error): void {
    // A terminated thread may be stuck in native code, so the next run does not wait for its exit. The microtask lets
    // the owner cancel its waiting runs first.
    void Promise.resolve().then(() => this.#ended())
    abort.abort(error)
  }
  #ended(): void {
    this.#active--
    for (let next = this.#first; next !== undefined; next = this.#first) {
      this.remove(next)
      if (next.waiter === undefined || !this.#sheds(next, next.waiter)) return this.#start(next)
    }
  }

  setPatience(run: QueuedRun, { waitedMs, timeoutMs, hasBegun }: Patience): void {
    const startedAt = this.#core.platform.now() - waitedMs
    run.waiter = waiterFor(run, startedAt, startedAt + timeoutMs, hasBegun || undefined)
  }
  #sheds(run: QueuedRun, waiter: Waiter): boolean {
    const { platform, shedder } = this.#core
    if (!this.#congestion.refusesQueued(waiter, platform.now(), this.#count, this.#completed)) return false
    const { name } = run.job
    const text = `run '${name}': more runs wait for a thread than can end in time; try again later`
    run.isEnded = true
    shedder.refuse({ fail: run.reject }, 'offload', () => new MailboxFull(text, { method: name, cause: OVERLOAD }))
    return true
  }

  #enqueue(run: QueuedRun): void {
    const { name, bytes } = run.job
    const { capacity, bytes: maxBytes } = this.#limits
    if (this.#count > 0 && (this.#count >= capacity || this.#bytes + bytes > maxBytes)) {
      const waiting = `${this.#count} runs with ${this.#bytes} bytes of arguments`
      const text = `run '${name}': ${waiting} wait for a thread already; start fewer at a time`
      throw new MailboxFull(text, { method: name })
    }
    run.before = this.#last
    if (this.#last === undefined) this.#first = run
    else this.#last.behind = run
    this.#last = run
    this.#count++
    this.#bytes += bytes
  }
  /** Removes an offloaded call from the queue of calls that wait for a pool thread. */
  remove(run: QueuedRun): void {
    const { before, behind } = run
    if (before === undefined) this.#first = behind
    else before.behind = behind
    if (behind === undefined) this.#last = before
    else behind.before = before
    this.#count--
    this.#bytes -= run.job.bytes
  }
}
