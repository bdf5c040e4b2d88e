// Implements `run`. Each thread tracks the runs that it started, and thread 0 queues the runs of all threads for the
// pool.
//
// Other threads send a job with the call 'run', and cancel it with 'cancelRun' when its owner's incarnation ends.
// Progress comes back with 'runProgress'.
//
// Invariants:
// - A run settles once: with its outcome, or when its owner's incarnation, its thread or the system ends. After that it
//   neither waits for nor occupies a pool thread.
// - A run whose turn or step is aborted rejects only once its function has stopped, so that a retry cannot overtake it.
//   The deadline and the signal of `with` reject it at once.
// - A thread's runs are numbered and arrive in order, but a cancel may overtake its run. From the number, thread 0 can
//   tell whether an unknown run has yet to arrive.
import type { Cell } from '../turns/cell.ts'
import { Aborted, ActorStopped, Expired, type Ran, isCut, SystemClosed, type TroupeError, withRan } from '../errors.ts'
import type { WaitOptions } from '../channels/wait-options.ts'
import type { Attached, ProgressListener } from './attachments.ts'
import { type Job, jobOf, type JobOutcome, resultOf } from './job.ts'
import { Run } from './run.ts'
import { checkedOffload } from './offload.ts'
import { type QueuedRun, RunQueue } from './queue.ts'
import { resourcesOf } from '../resources.ts'
import type { OffloadThread } from './thread.ts'
import type { Turn } from '../turns/turn.ts'
import { type Patience, watchPatience } from './patience.ts'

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
  /** Like `#runsBySignal`, for the signals of `with`. Each signal gets one listener, however many runs have it. */
  readonly #runsByCallerSignal = new WeakMap<AbortSignal, Set<Run>>()
  /** The runs that have `progress` listeners, by number. */
  readonly #listening = new Map<number, Run>()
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
   * `signal` cancels the call, too, which then rejects with the signal's reason. `turn` has made the call.
   */
  run(
    work: unknown,
    args: readonly unknown[],
    owner: Cell | undefined,
    signal?: AbortSignal,
    turn?: Turn,
  ): Promise<unknown> {
    try {
      const run = this.#begin(work, args, owner, signal, turn)
      return (run.userPromise = this.#core.noted(run.promise, `run '${run.name}'`))
    } catch (error) {
      return Promise.reject(error)
    }
  }

  #begin(
    work: unknown,
    args: readonly unknown[],
    owner: Cell | undefined,
    signal: AbortSignal | undefined,
    turn: Turn | undefined,
  ): Run {
    const offload = checkedOffload(work)
    const core = this.#core
    if (this.#closed || (core.phase.isStoppingAll && owner === undefined)) throw closedError(offload.name, 'no')
    const lists = owner === undefined ? [this.#open] : [this.#open, this.#runsOf(owner, offload.name)]
    if (signal !== undefined) lists.push(this.#runsUntil(signal))
    const { options } = offload
    if (options?.signal?.aborted === true) throw abortedError(offload.name, 'no', options.signal)
    const listeners: ProgressListener[] = []
    const job = jobOf(offload, args, core.platform.offloading.codec, listeners)
    const run = new Run(job.name, ++this.#lastNumber, lists, core.failures)
    if (options !== undefined) this.#limit(run, options)
    if (turn !== undefined || options !== undefined) {
      const caller = {
        deadlineMs: options?.deadline ?? Infinity,
        turn,
        isProgram: owner === undefined && signal === undefined,
      }
      watchPatience(core, run, caller, patience => this.#sendPatience(run, patience))
    }
    if (listeners.length > 0) this.#listen(run, listeners)
    this.#outcomeOf(run, job).then(
      outcome => {
        // A result would hide that the abort has dropped progress.
        if (listeners.length > 0 && signal?.aborted === true) run.fail(signal.reason)
        else run.settle(() => resultOf(outcome, run.name, core.platform.offloading.codec))
      },
      (error: unknown) => run.fail(signal?.aborted === true ? signal.reason : error),
    )
    return run
  }

  async #outcomeOf(run: Run, job: Job): Promise<JobOutcome> {
    const core = this.#core
    if (core.platform.thread !== 0) {
      const outcome = await core.calls.ask(0, 'run', [run.number, this.#forFrame(0, job)], true)
      return this.#fromFrame(0, outcome as JobOutcome)
    }
    let delivered: Promise<void> | undefined
    run.queued = this.#pool.add(job, (listener, value) => (delivered = run.addProgress(listener, value)))
    try {
      return await run.queued.outcome
    } finally {
      if (delivered !== undefined) await delivered
    }
  }

  /** Sends a message's shared memory ahead, and puts its ticket in its place. */
  #forFrame<T extends Attached>(to: number, message: T): T {
    const { shared } = message
    if (typeof shared !== 'object') return message
    return { ...message, shared: this.#core.platform.offloading.sharedBytes.send(to, shared) }
  }
  #fromFrame<T extends Attached>(from: number, message: T): T {
    const { shared } = message
    if (typeof shared !== 'number') return message
    return { ...message, shared: this.#core.platform.offloading.sharedBytes.take(from, shared) }
  }

  /** Calls the run's listeners with its progress. One that throws cancels the run, which rejects with that error. */
  #listen(run: Run, listeners: readonly ProgressListener[]): void {
    const { codec } = this.#core.platform.offloading
    this.#listening.set(run.number, run)
    run.onSettled(() => this.#listening.delete(run.number))
    const deliver = async (index: number, value: JobOutcome): Promise<void> => {
      try {
        await listeners[index]!.listener(resultOf(value, run.name, codec))
      } catch (error) {
        run.fail(withRan(error, 'yes'))
        this.#stop(run, cancelledError())
      }
    }
    void run.deliverProgress(deliver)
  }
  /** Handles progress that thread 0 has passed on. */
  progress(number: number, listener: number, value: JobOutcome): Promise<void> | undefined {
    const received = this.#fromFrame(0, value)
    return this.#listening.get(number)?.addProgress(listener, received)
  }

  #sendPatience({ queued, number }: Run, patience: Patience): void {
    const core = this.#core
    if (queued !== undefined) this.#pool.setPatience(queued, patience)
    else if (!core.peers.hasLost(0)) core.calls.send(0, 'runPatience', [number, patience])
  }

  /** Ends the run at its deadline, or when its signal is aborted. */
  #limit(run: Run, { deadline = Infinity, signal }: WaitOptions): void {
    if (deadline !== Infinity)
      run.onSettled(this.#core.later(deadline, () => this.#end(run, expiredError(run, deadline))))
    if (signal === undefined) return
    const runs = this.#runsByCallerSignal.get(signal) ?? new Set<Run>()
    this.#runsByCallerSignal.set(signal, runs.add(run))
    signal.addEventListener('abort', this.#onCallerAbort)
    run.onSettled(() => {
      runs.delete(run)
      if (runs.size === 0) signal.removeEventListener('abort', this.#onCallerAbort)
    })
  }
  readonly #onCallerAbort = ({ target }: Event): void => {
    const signal = target as AbortSignal
    for (const run of this.#runsByCallerSignal.get(signal)!) this.#end(run, abortedError(run.name, run.ran, signal))
  }

  /** Returns the set of an actor's pending offloaded calls, which are cancelled when it stops or restarts. */
  #runsOf(owner: Cell, name: string): Set<Run> {
    const context = (owner.context ??= owner.core.contextOf(owner, undefined))
    const signal = context.lifeSignal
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
    run.dropProgress()
    run.queued?.end(error)
    if (core.platform.thread !== 0 && !core.peers.hasLost(0)) core.calls.send(0, 'cancelRun', [run.number])
  }

  // ── on thread 0 ───────────────────────────────────────────────────────────────────────────────────────────────

  get #pool(): RunQueue {
    const { platform, limits } = this.#core
    return (this.#queue ??= new RunQueue(
      platform.offloading,
      limits.paced ?? limits,
      resourcesOf(this.#core),
      this.#core,
    ))
  }

  /** The numbers of this process's runs that are on a pool thread, and that wait for one. */
  get counts(): RunQueue['counts'] {
    return this.#queue?.counts ?? { running: 0, waiting: 0 }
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
  async receive(number: number, sent: Job, from: number): Promise<JobOutcome> {
    const job = this.#fromFrame(from, sent)
    if (this.#closed) throw closedError(job.name, 'no')
    const caller = this.#remoteCaller(from)
    caller.newest = number
    if (caller.cancelled.delete(number)) throw cancelledError()
    let delivered: Promise<unknown> | undefined
    const run = this.#pool.add(job, (listener, value) => {
      const asked = this.#core.calls.ask(from, 'runProgress', [number, listener, this.#forFrame(from, value)])
      return (delivered = asked.catch(() => {})) // a lost caller needs no progress
    })
    caller.open.set(number, run)
    try {
      return this.#forFrame(from, await run.outcome)
    } finally {
      caller.open.delete(number)
      if (delivered !== undefined) await delivered
    }
  }
  setPatience(number: number, patience: Patience, from: number): void {
    const run = this.#remoteCallers.get(from)?.open.get(number)
    if (run !== undefined) this.#pool.setPatience(run, patience)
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
    for (const run of this.#open) this.#end(run, closedError(run.name, run.ran))
    for (const { open } of this.#remoteCallers.values()) for (const run of open.values()) run.end(cancelledError())
    if (this.#core.platform.thread === 0) await this.#core.platform.offloading.close()
  }
  /** On thread 0: closes the resources of the pool's threads. */
  async closeResources(withinMs: number): Promise<void> {
    await this.#core.platform.offloading.closeResources?.(withinMs)
  }
}

const expiredError = ({ name, ran }: Run, ms: number): TroupeError =>
  new Expired(`run '${name}': no result within ${ms} ms`, { method: name, ran })
const abortedError = (name: string, ran: Ran, { reason }: AbortSignal): TroupeError =>
  new Aborted(`run '${name}': its signal was aborted`, { method: name, ran, cause: reason })
const closedError = (name: string, ran: Ran): TroupeError =>
  new SystemClosed(`run '${name}': the system is closed`, { method: name, ran })
const ownerEndedError = (name: string, { address: { id } }: Cell, cause: unknown): TroupeError =>
  new ActorStopped(`run '${name}': ${id} has ${isCut(cause) ? 'moved' : 'stopped or restarted'}`, {
    actor: id,
    method: name,
    ran: 'unknown',
    cause,
  })
const cancelledError = (): TroupeError => new Aborted('run: the caller no longer waits for it', { ran: 'unknown' })
