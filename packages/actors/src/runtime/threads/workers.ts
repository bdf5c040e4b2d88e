// The workers that host actors, each running one task that lasts as long as its thread lives.
//
// Invariants: whoever started a thread hears of its end once, whatever ended it, unless the end was expected; also of
// one that never began. Whether a worker has ended for good is known by its own `exit` event alone. A native call
// cannot be ended, nor can the process before it has returned: a worker that is stuck in one is not waited for, and
// keeps nothing but itself.
import { MessageChannel, type MessagePort, type Worker } from 'node:worker_threads'
import type { WakePorts } from '../lanes/wake-ports.ts'
import { hostMark } from '../modules/host-mark.ts'
import { TaskWorker } from '../offload/task-worker.ts'
import type { SystemParts } from './system-parts.ts'
import type { Limits } from '../../core/platform.ts'
import type { Upgrade } from '../../core/behaviors/registry.ts'

export interface ResourceLimits {
  maxOldGenerationSizeMb?: number
  maxYoungGenerationSizeMb?: number
  codeRangeSizeMb?: number
  stackSizeMb?: number
}

export interface PoolOptions {
  /** The module whose `host` they run. */
  readonly url: URL
  readonly count: number
  readonly resourceLimits: ResourceLimits | undefined
  /** The first thread's. Each thread that starts adds its own. */
  readonly wakePorts?: WakePorts
}

/** What a host thread is given to begin with. */
export interface HostTask {
  readonly thread: number
  /** Those lost threads whose place it takes. */
  readonly inherits: readonly number[]
  /** Actors that have ended their threads too often to be revived, by id. */
  readonly quarantined: readonly string[]
  /** The newer code that it is to run. */
  readonly upgrades: readonly Upgrade[]
  readonly parts: SystemParts
  readonly limits: Limits
  /** The module that makes its core, where that is not the plain one. */
  readonly coreFrom?: string | undefined
  /** By which it and the first thread wake each other. The pool adds it. */
  readonly wakePort?: MessagePort
}

/** ms after which a worker that was ended, and has not, is taken to be stuck in a native call. */
const STUCK_AFTER = 3_000

interface Running {
  readonly host: TaskWorker
  /** Resolves with its end, which its starter has heard of then. */
  readonly over: Promise<void>
}

export class ThreadPool {
  readonly #options: PoolOptions
  readonly #running = new Map<number, Running>()
  /** By Node's `threadId`: workers that have not exited, and how that is heard. */
  readonly #workers = new Map<number, { readonly worker: Worker; readonly exit: Promise<void> }>()
  #ending = false

  constructor(options: PoolOptions) {
    this.#options = options
  }

  /** Starts a host thread; `lost` hears of its end, unless that was expected, and never before this has returned. */
  start(task: HostTask, lost: (error: unknown) => void): void {
    const { url, resourceLimits, wakePorts } = this.#options
    const host = new TaskWorker({ url, name: 'host', resourceLimits, workerData: hostMark, idle: Infinity })
    const { port1, port2: wakePort } = new MessageChannel()
    wakePorts?.add(task.thread, port1)
    const ended = host.run({ ...task, wakePort }, [wakePort]).then(
      () => new Error('it ended by itself'),
      (error: unknown) => error,
    )
    const { worker } = host
    if (worker !== undefined) this.#meet(worker)
    const over = ended.then(error => {
      void host.end()
      // one that was stopped is none of these any more
      if (this.#running.get(task.thread)?.host !== host) return
      this.#running.delete(task.thread)
      if (!this.#ending) lost(error)
    })
    this.#running.set(task.thread, { host, over })
  }
  #meet(worker: Worker): void {
    const id = worker.threadId
    const exit = new Promise<void>(done => worker.once('exit', () => done()))
    this.#workers.set(id, { worker, exit })
    void exit.then(() => this.#workers.delete(id))
  }

  /** Ends a thread, whatever it does. */
  stop(thread: number): void {
    const running = this.#running.get(thread)
    this.#running.delete(thread)
    void running?.host.end()
  }

  /** Whether a worker has exited, by its `threadId`. */
  exited(worker: number): boolean {
    return !this.#workers.has(worker)
  }

  /**
   * Resolves when a worker that was stopped has exited; with false when it is stuck: it holds the process no longer.
   */
  async isOver(worker: number): Promise<boolean> {
    const known = this.#workers.get(worker)
    if (known === undefined || (await this.#exits([known.exit]))) return true
    known.worker.unref() // ending it made it hold the process
    return false
  }

  /** From here on threads end because they were asked to. */
  expectEnd(): void {
    this.#ending = true
  }

  /**
   * Waits up to `ms` for the threads to end by themselves, then ends them. Gives the workers that are stuck, by
   * `threadId`.
   */
  async end(ms: number): Promise<number[]> {
    this.#ending = true
    let timeout: NodeJS.Timeout | undefined
    const late = new Promise<void>(done => (timeout = setTimeout(done, ms)))
    await Promise.race([Promise.all([...this.#running.values()].map(({ over }) => over)), late])
    clearTimeout(timeout)
    for (const thread of this.#running.keys()) this.stop(thread)
    if (!(await this.#exits([...this.#workers.values()].map(({ exit }) => exit))))
      for (const { worker } of this.#workers.values()) worker.unref()
    return [...this.#workers.keys()]
  }

  async #exits(exits: readonly Promise<void>[]): Promise<boolean> {
    let timeout: NodeJS.Timeout | undefined
    const late = new Promise<false>(done => (timeout = setTimeout(() => done(false), STUCK_AFTER)))
    const all = await Promise.race([Promise.all(exits).then(() => true), late])
    clearTimeout(timeout)
    return all
  }
}
