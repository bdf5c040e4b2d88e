// Implements `run`. Each thread tracks the runs that it started, and thread 0 queues the runs of all threads for the
// pool.
//
// Other threads send a job with the call 'run', and cancel it with 'cancelRun' when its owner's incarnation ends.
//
// Invariants:
// - A run settles once: with its outcome, or when its owner's incarnation, its thread or the system ends. After that it
//   neither waits for nor occupies a pool thread.
// - A run whose signal is aborted rejects only once its function has stopped, so that its caller cannot overtake it.
// - A thread's runs are numbered and arrive in order, but a cancel may overtake its run. From the number, thread 0 can
//   tell whether an unknown run has yet to arrive.
import type { Cell } from '../turns/cell.ts'
import { Aborted, ActorStopped, isCut, SystemClosed, type TroupeError } from '../errors.ts'
import { type Job, jobOf, type JobOutcome, resultOf } from './job.ts'
import { checkedOffload } from './offload.ts'
import { type QueuedRun, RunQueue } from './queue.ts'
import { resourcesOf } from '../resources.ts'
import type { OffloadThread } from './thread.ts'

/** The caller's side of one call of an offloaded function, on the thread that made the call. */
class Run {
  readonly name: string
  readonly number: number
  readonly promise: Promise<unknown>
  /** The promise that was returned to user code. */
  userPromise: Promise<unknown>
  /**
   * This offloaded call's entry in the thread pool's queue. Set only for calls made on thread 0, which owns the pool.
   */
  queued: QueuedRun | undefined = undefined
  /**
   * The sets of pending offloaded calls, the thread's and the calling actor's, from which this one is removed when it
   * settles.
   */
  readonly #lists: readonly Set<Run>[]
  #settled = false
  #resolve!: (value: unknown) => void
  #reject!: (error: unknown) => void

  constructor(name: string, number: number, lists: readonly Set<Run>[]) {
    this.name = name
    this.number = number
    this.#lists = lists
    this.promise = new Promise((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
    })
    this.userPromise = this.promise
    for (const list of lists) list.add(this)
  }

  /** Settles the offloaded call's promise with the value that `result` returns, or the error that it throws. */
  settle(result: () => unknown): void {
    if (this.#settled) return
    try {
      this.#resolve(result())
    } catch (error) {
      this.#reject(error)
    }
    this.#close()
  }
  fail(error: unknown): void {
    if (this.#settled) return
    this.#reject(error)
    this.#close()
  }
  #close(): void {
    this.#settled = true
    for (const list of this.#lists) list.delete(this)
  }
}

/** On thread 0, which owns the pool: the offloaded calls that one other thread has requested. */
class RemoteCaller {
  newest = 0
  readonly open = new Map<number, QueuedRun>()
  /** The ids of offloaded calls whose cancellation overtook the request, which is then rejected on arrival. */
  readonly cancelled = new Set<number>()
}

export class Offloads {
  readonly #core: OffloadThread
  readonly #open = new Set<Run>()
  /** The unsettled offloaded calls of each actor incarnation, keyed by its context, to cancel them when it ends. */
  readonly #runsByIncarnation = new WeakMap<object, Set<Run>>()
  readonly #runsBySignal = new WeakMap<AbortSignal, Set<Run>>()
  #lastNumber = 0
  #queue: RunQueue | undefined = undefined
  readonly #remoteCallers = new Map<number, RemoteCaller>()
  #closed = false

  constructor(core: OffloadThread) {
    this.#core = core
  }

  /**
   * Runs a blocking function on a pool thread. The call is cancelled when the actor `owner` stops or restarts.
   * Arguments marked with `moved()` are transferred at once, whatever the outcome. Rejects with the function's error,
   * NotSendable, MailboxFull, ThreadLost, BehaviorUnavailable, ActorStopped, SystemClosed or InvalidCall.
   * `signal` cancels the call, too, which then rejects with the signal's reason.
   */
  run(work: unknown, args: readonly unknown[], owner: Cell | undefined, signal?: AbortSignal): Promise<unknown> {
    try {
      const run = this.#begin(work, args, owner, signal)
      return (run.userPromise = this.#core.noted(run.promise, `run '${run.name}'`))
    } catch (error) {
      return Promise.reject(error)
    }
  }

  #begin(work: unknown, args: readonly unknown[], owner: Cell | undefined, signal: AbortSignal | undefined): Run {
    const offload = checkedOffload(work)
    const core = this.#core
    if (this.#closed || (core.phase.isStoppingAll && owner === undefined)) throw closedError(offload.name)
    const lists = owner === undefined ? [this.#open] : [this.#open, this.#runsOf(owner, offload.name)]
    if (signal !== undefined) lists.push(this.#runsUntil(signal))
    const job = jobOf(offload, args, core.platform.offloading.codec)
    const run = new Run(job.name, ++this.#lastNumber, lists)
    this.#outcomeOf(run, job).then(
      outcome => run.settle(() => resultOf(outcome, run.name, core.platform.offloading.codec)),
      (error: unknown) => run.fail(signal?.aborted === true ? signal.reason : error),
    )
    return run
  }

  async #outcomeOf(run: Run, job: Job): Promise<JobOutcome> {
    const core = this.#core
    if (core.platform.thread !== 0) return (await core.calls.ask(0, 'run', [run.number, job], true)) as JobOutcome
    run.queued = this.#pool.add(job)
    return await run.queued.outcome
  }

  /** Returns the set of an actor's pending offloaded calls, which are cancelled when it stops or restarts. */
  #runsOf(owner: Cell, name: string): Set<Run> {
    const context = (owner.context ??= owner.core.contextOf(owner, undefined))
    const { signal } = context
    if (signal.aborted) throw ownerEndedError(name, owner, signal.reason)
    let runs = this.#runsByIncarnation.get(context)
    if (runs === undefined) {
      const created = new Set<Run>()
      this.#runsByIncarnation.set(context, (runs = created))
      signal.addEventListener('abort', () => this.#cancelRunsOf(owner, created, signal.reason), { once: true })
    }
    return runs
  }

  /** Returns the set of pending offloaded calls that the signal cancels. Throws its reason if it is aborted. */
  #runsUntil(signal: AbortSignal): Set<Run> {
    signal.throwIfAborted()
    const known = this.#runsBySignal.get(signal)
    if (known !== undefined) return known
    const runs = new Set<Run>()
    this.#runsBySignal.set(signal, runs)
    signal.addEventListener('abort', () => {
      for (const run of runs) {
        this.#stop(run, cancelledError())
        run.userPromise.catch(() => {}) // avoids an unhandled rejection if no code awaits it
      }
    })
    return runs
  }

  /** Resolves when the calls that were made with this signal have settled. */
  settled(signal: AbortSignal): Promise<unknown> {
    return Promise.allSettled(Array.from(this.#runsBySignal.get(signal) ?? [], run => run.promise))
  }

  /** True if the actor has an offloaded call that has not settled. */
  has({ context }: Cell): boolean {
    const runs = context && this.#runsByIncarnation.get(context)
    return runs !== undefined && runs.size > 0
  }

  #cancelRunsOf(owner: Cell, runs: Set<Run>, cause: unknown): void {
    for (const run of runs) {
      this.#end(run, ownerEndedError(run.name, owner, cause))
      run.userPromise.catch(() => {}) // avoids an unhandled rejection if no code awaits it
    }
  }

  #end(run: Run, error: TroupeError): void {
    run.fail(error)
    this.#stop(run, error)
  }
  #stop(run: Run, error: TroupeError): void {
    const core = this.#core
    run.queued?.end(error)
    if (core.platform.thread !== 0 && !core.peers.hasLost(0)) core.calls.send(0, 'cancelRun', [run.number])
  }

  // ── on thread 0 ───────────────────────────────────────────────────────────────────────────────────────────────

  get #pool(): RunQueue {
    const { platform, limits } = this.#core
    return (this.#queue ??= new RunQueue(platform.offloading, limits.paced ?? limits, resourcesOf(this.#core)))
  }

  #remoteCaller(thread: number): RemoteCaller {
    let caller = this.#remoteCallers.get(thread)
    if (caller === undefined) this.#remoteCallers.set(thread, (caller = new RemoteCaller()))
    return caller
  }

  /**
   * On thread 0: queues for the thread pool a function call that thread `from` requested, and resolves with its
   * outcome.
   */
  async receive(number: number, job: Job, from: number): Promise<JobOutcome> {
    if (this.#closed) throw closedError(job.name)
    const caller = this.#remoteCaller(from)
    caller.newest = number
    if (caller.cancelled.delete(number)) throw cancelledError()
    const run = this.#pool.add(job)
    caller.open.set(number, run)
    try {
      return await run.outcome
    } finally {
      caller.open.delete(number)
    }
  }
  cancel(number: number, from: number): void {
    const caller = this.#remoteCaller(from)
    if (number > caller.newest) caller.cancelled.add(number)
    else caller.open.get(number)?.end(cancelledError())
  }

  /** Cancels the thread pool's queued and running calls that a lost thread had requested. */
  lostThread(thread: number): void {
    const caller = this.#remoteCallers.get(thread)
    this.#remoteCallers.delete(thread)
    for (const run of caller?.open.values() ?? []) run.end(cancelledError())
  }

  /**
   * At shutdown, after the last actor has stopped: rejects the remaining offloaded calls, and resolves when the pool's
   * threads have ended.
   */
  async close(): Promise<void> {
    this.#closed = true
    for (const run of this.#open) this.#end(run, closedError(run.name))
    for (const { open } of this.#remoteCallers.values()) for (const run of open.values()) run.end(cancelledError())
    if (this.#core.platform.thread === 0) await this.#core.platform.offloading.close()
  }
  /** On thread 0: closes the resources of the pool's threads. */
  async closeResources(withinMs: number): Promise<void> {
    await this.#core.platform.offloading.closeResources?.(withinMs)
  }
}

const closedError = (name: string): TroupeError =>
  new SystemClosed(`run '${name}': the system is closed`, { method: name })
const ownerEndedError = (name: string, { address: { id } }: Cell, cause: unknown): TroupeError =>
  new ActorStopped(`run '${name}': ${id} has ${isCut(cause) ? 'moved' : 'stopped or restarted'}`, {
    actor: id,
    method: name,
    ran: 'unknown',
    cause,
  })
const cancelledError = (): TroupeError => new Aborted('run: the caller no longer waits for it')
