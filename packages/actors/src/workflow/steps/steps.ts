// Carries out the steps of a run: their permits, attempts and pauses.
//
//   queued ─▶ running ─▶ done, refused, failed or cancelled
//      ▲         ▼
//      └──── retrying
//
// Invariants:
// - An attempt starts only when its entry says `running` in the store, and with it all earlier outcomes.
// - A step with a limit runs only while it holds a permit. Each attempt has its own.
import { type Refusal, TroupeError } from '../../core/errors.ts'
import { SUSPECT_CRASHES } from '../../core/failover/suspects.ts'
import { isOverload } from '../../core/turns/overload/shedder.ts'
import { NEVER } from '../../store/contract.ts'
import { storedError } from '../../store/names.ts'
import { Attempt, type AttemptEnd } from './attempt.ts'
import { overloadPause, pauseAfter, RetryAfter } from './backoff.ts'
import { Clearance } from './clearance.ts'
import type { Execution, Request } from '../execution.ts'
import { describeCall, toStored } from '../journal/journal.ts'
import type { Ending, Ledger, Task } from '../journal/ledger.ts'
import type { Grant } from '../limits/limiter-protocol.ts'
import { changeOf, stepLimit } from '../limits/limits.ts'
import { DEFAULT_ATTEMPTS, DEFAULT_DEADLINE_MS } from '../options.ts'
import { MAX_CRASHES } from '../journal/replay-trial.ts'
import { EFFECTS, type RunStore } from '../run-store.ts'
import { Cancelled, StepFailed } from '../status.ts'
import { GROUP_OVERDUE_MS, isStillMissing, nextCheckAt } from './missing-groups.ts'
import { isRefusal, StepCalls } from './step-calls.ts'
import { keyTermsOf, noteCutOff, renewIfRefused } from './step-keys.ts'
import { describeError, toThrown } from '../thrown.ts'

/** How many failed attempts an entry keeps for the timeline. */
const MAX_KEPT_FAILURES = 5

type StepRequest = Extract<Request, { kind: 'step' | 'undo' }>

/** What the steps need of their run. */
export interface StepOwner {
  readonly store: RunStore
  readonly ledger: Ledger
  readonly execution: Execution
  /** True if the run's system closes, or its node leaves. */
  readonly isShuttingDown: boolean
  /** Ends a task, and queues its outcome for the function. */
  end(task: Task, ending: Ending): void
  /** Calls `Steps.schedule` for the task at this time. */
  retryAt(task: Task, at: number): void
  getStuck(why: string, needsResume: boolean, error?: unknown): void
  /** Makes the run look at what has changed, and commit it. */
  wake(): void
}

export const cancelled = (): Ending => ({ status: 'cancelled', error: toStored(Cancelled()) })

/** The reason with which the signal of a step is aborted when its result is not awaited. */
export function interrupted(why: string): TroupeError {
  return new TroupeError('step-interrupted', `the step is not waited for: ${why}`, { ran: 'unknown' })
}

export class Steps {
  readonly #run: StepOwner
  /** The steps whose next attempt starts with the next commit. */
  readonly #ready = new Set<Task>()
  readonly #running = new Set<Task>()
  /** The steps that wait for a permit, by ticket. */
  readonly #queued = new Map<string, Task>()
  /** The attempts that have ended, until the run has room for their outcomes in its next commit. */
  readonly #ended = new Map<Task, AttemptEnd>()
  readonly #clearance: Clearance
  #hasInterrupted = false

  constructor(run: StepOwner) {
    this.#run = run
    this.#clearance = new Clearance(run)
  }

  get isRunning(): boolean {
    return this.#running.size > 0
  }
  /** True if an attempt is under way, could start, or must be repeated. */
  get hasWork(): boolean {
    return this.#running.size + this.#ready.size > 0 || this.#hasInterrupted
  }

  /** Goes on with a step whose entry comes from the store. */
  recover(task: Task): void {
    const { entry } = task
    const { ledger, store } = this.#run
    task.isRecovered = true
    if (entry.status === 'retrying') return this.#run.retryAt(task, entry.until!)
    const { permit } = entry
    if (entry.status === 'queued' && permit !== undefined && store.mayNeed(permit.ticket))
      return void this.#queued.set(permit.ticket, task)
    if (entry.status !== 'running') return this.schedule(task)

    noteCutOff(store, entry)
    if (entry.wasStopped !== true) entry.crashes = (entry.crashes ?? 0) + 1
    delete entry.wasStopped
    if ((entry.crashes ?? 0) < MAX_CRASHES) return this.schedule(task, true)
    // after `resume`, one more crash is enough
    entry.crashes = MAX_CRASHES - 1
    entry.wasStopped = true
    ledger.touch(task)
    this.#run.getStuck(`${describeCall(entry)} has ended with its process ${MAX_CRASHES} times in a row`, true)
  }

  /** Lets the step's next attempt start with the next commit, or when its limit allows. */
  schedule(task: Task, isFirst = false): void {
    const { store, ledger } = this.#run
    const { entry } = task
    if (entry.status === 'retrying' && entry.groupWait !== undefined && isStillMissing(store.keyData, entry.groupWait))
      return this.#awaitGroup(task)
    const { limit } = requestOf(task).options
    const held = entry.permit
    const startedAt = entry.status === 'running' ? store.now() : undefined
    delete entry.limit
    delete entry.permit
    delete entry.until
    entry.status = 'queued'
    ledger.touch(task)
    if (limit === undefined) this.#ready.add(task)
    else {
      const resolved = stepLimit(store, limit, entry.name)
      entry.limit = resolved.name
      const permit = (entry.permit = store.permitFor(
        resolved,
        `${entry.index}/${entry.attempts ?? 0}/${store.state.notices}`,
      ))
      ledger.defer(() => store.acquire(permit, resolved, isFirst))
      this.#queued.set(permit.ticket, task)
    }
    // the release follows the request, or another step would get the permit
    if (held !== undefined) ledger.defer(() => store.release(held, startedAt, true))
  }

  /** Puts a step that waits under today's limit. Returns true if that differs. A granted ticket is then given up. */
  followCode(grant: Grant, isGranted: boolean): boolean {
    const task = this.#queued.get(grant.ticket)
    if (task === undefined) return false
    const { store } = this.#run
    const { limit } = requestOf(task).options
    const today = limit && stepLimit(store, limit, task.entry.name)
    const change = changeOf(store, task.entry.permit!, grant, today)
    if (change === 'numbers' && !isGranted) this.#run.ledger.defer(() => store.revise(today!))
    else if (change !== undefined) {
      this.#queued.delete(grant.ticket)
      this.schedule(task, change === 'numbers')
    }
    return change !== undefined
  }

  /** Takes a permit that has been granted, and returns false if no step needs it. */
  grant(grant: Grant, noticeNumber: number): boolean {
    const { ledger, store } = this.#run
    const { ticket } = grant
    const task = this.#queued.get(ticket)
    if (task === undefined || this.followCode(grant, true)) {
      // a grant is repeated if its limiter does not know that it has arrived
      store.offers.answer(ticket, 'taken')
      ledger.deleteNotice(noticeNumber)
      return ledger.tasks.values().some(({ entry }) => entry.permit?.ticket === ticket)
    }
    this.#queued.delete(ticket)
    task.entry.permit!.hasRate = grant.hasRate ?? task.entry.permit!.hasRate
    task.grantNotice = noticeNumber
    ledger.defer(() => (store.state.stepGrantedAt ??= store.now()))
    this.#ready.add(task)
    return true
  }

  /** Ends the step as cancelled: at once, or when the attempt that is under way has ended. */
  cancel(task: Task): void {
    if (task.attempt?.startedAt !== undefined) return task.attempt.abort(Cancelled())
    if (isInDoubt(task)) return task.isRecovered ? undefined : this.recover(task)
    this.drop(task, Cancelled())
    this.#run.end(task, cancelled())
  }

  /** Gives up the step's permit and attempt. With a `reason`, the attempt is aborted. The entry stays open. */
  drop(task: Task, reason?: Error): void {
    const { entry, attempt } = task
    const { ledger, store } = this.#run
    if (attempt !== undefined && attempt.startedAt === undefined) this.#takeBack(task)
    const { permit } = entry
    if (permit !== undefined) {
      this.#queued.delete(permit.ticket)
      // an attempt of an earlier activation may have started at any time until now
      const startedAt = entry.status === 'running' ? (attempt?.startedAt ?? store.now()) : undefined
      ledger.defer(() => store.release(permit, startedAt))
      delete entry.permit
    }
    if (task.grantNotice !== undefined) ledger.deleteNotice(task.grantNotice)
    if (reason !== undefined) attempt?.abandon(reason)
    const freeSlot = this.#clearance.take(task)
    // until the end is stored, a crash by the next suspect would count against this one
    if (freeSlot !== undefined) ledger.defer(() => store.keyData.afterCommit(freeSlot))
    task.attempt = task.grantNotice = undefined
    this.#ready.delete(task)
    this.#running.delete(task)
    this.#ended.delete(task)
    ledger.touch(task)
  }

  /** Aborts the attempts that are under way. They are repeated later, and count neither as failures nor as crashes. */
  interrupt(why: string): void {
    this.#clearance.releaseAll()
    for (const task of this.#running) {
      this.#hasInterrupted = true
      task.attempt!.abandon(interrupted(why))
      task.entry.wasStopped = true
      this.#run.ledger.touch(task)
    }
    this.#running.clear()
    this.#ended.clear()
  }

  /** Enters the attempts that have ended into the journal, until its next commit is full. */
  takeEnded(): void {
    for (const [task, end] of this.#ended) {
      if (this.#run.ledger.isFull) return
      this.#onEnd(task, end)
    }
  }

  /** Marks the steps that are ready as running. Call the result once that is stored: it starts their attempts. */
  prepareAttempts(): (() => void) | undefined {
    if (this.#ready.size === 0) return undefined
    const cleared = [...this.#ready].filter(task => this.#clearance.allows(task))
    const prepared = cleared.map((task): [Task, Attempt] => {
      const { entry } = task
      this.#ready.delete(task)
      entry.status = 'running'
      entry.attempts = (entry.attempts ?? 0) + 1
      if (task.grantNotice !== undefined) this.#run.ledger.deleteNotice(task.grantNotice)
      task.grantNotice = undefined
      task.attempt = new Attempt(end => {
        this.#ended.set(task, end)
        this.#run.wake()
      })
      this.#run.ledger.touch(task)
      this.#running.add(task)
      return [task, task.attempt]
    })
    return () => {
      for (const [task, attempt] of prepared) if (this.#running.has(task) && task.attempt === attempt) this.#start(task)
    }
  }

  /** Takes back the count of an attempt that was announced and has not started. */
  #takeBack({ entry }: Task): void {
    entry.status = 'queued'
    if (entry.attempts === 1) delete entry.attempts
    else entry.attempts!--
  }

  #start(task: Task): void {
    const { store, ledger, execution } = this.#run
    const { entry } = task
    const attempt = task.attempt!
    const { work, options } = requestOf(task)
    attempt.start(store.keyData, {
      call: entry,
      work,
      idempotencyKey: execution.idempotencyKeyOf(entry),
      keyTerms: keyTermsOf(store, entry),
      number: entry.attempts!,
      deadlineMs: options.deadline ?? DEFAULT_DEADLINE_MS,
      isLimited: options.limit !== undefined || store.state.limit !== undefined,
      calls: this.#followCalls(task),
      trace: store.state.trace,
    })
    if (execution.fateOf(task.call!) === 'cancel') attempt.abort(Cancelled())
    const { permit } = entry
    if (permit?.hasRate !== true) return
    ledger.defer(() => store.reportStart(permit, attempt.startedAt!))
    this.#run.wake()
  }

  #followCalls(task: Task): StepCalls {
    const { store, ledger } = this.#run
    const { entry } = task
    return new StepCalls({
      keyData: store.keyData,
      entry,
      hasUndo: hasUndo(task),
      warnOfWait: (what, error) => {
        ledger.warn(task, what, error)
        this.#run.wake()
      },
      warnOfEffects: what => ledger.defer(() => store.warn(EFFECTS, `${describeCall(entry)} ${what}`)),
    })
  }

  #onEnd(task: Task, end: AttemptEnd): void {
    const { startedAt, calls } = task.attempt!
    const fate = this.#run.execution.fateOf(task.call!)
    const isCancelled = fate === 'cancel'
    const { undoRefused = false } = requestOf(task).options
    if ('error' in end) this.#holdQueueIfAsked(task, end.error)
    this.drop(task)
    if (fate === 'abandon') return this.#run.end(task, { status: 'abandoned' })
    delete task.entry.crashes
    if (task.entry.groupWait !== undefined && !('isVoid' in end)) delete task.entry.groupWait
    if ('error' in end && !isCancelled) task.entry.thrown = toThrown(end.error)
    // a step that an actor has refused is not undone. For a cancelled one, all releases go by its count of attempts
    if (isCancelled && 'error' in end && !undoRefused && calls!.isOnlyRefused(end.error)) delete task.entry.attempts
    if ('value' in end) this.#conclude(task, isCancelled ? { ...cancelled(), ...end } : { status: 'done', ...end })
    else if (isCancelled) this.#conclude(task, cancelled())
    else if ('isVoid' in end) this.#repeat(task, end.missingGroup)
    else if (isRefusal(end.error) && task.entry.kind === 'step')
      // all releases undo a step that has failed, and none one that was refused
      this.#conclude(task, { status: undoRefused ? 'failed' : 'refused', error: toStored(end.error as Refusal) })
    else this.#onFailure(task, startedAt!, end)
  }

  #repeat(task: Task, missingGroup: string | undefined): void {
    if (missingGroup === undefined) return this.schedule(task, true)
    const { entry } = task
    const now = this.#run.store.now()
    entry.groupWait = { group: storedError(missingGroup), since: entry.groupWait?.since ?? now, triedAt: now }
    this.#awaitGroup(task)
  }

  /** Pauses the step, so that whichever process next finds the run due can look for the group. */
  #awaitGroup(task: Task): void {
    const { store, ledger } = this.#run
    const { entry } = task
    const wait = entry.groupWait!
    if (store.now() - wait.since >= GROUP_OVERDUE_MS) {
      // any release takes back the warning of an entry with this field, when the entry ends
      entry.failed ??= 0
      ledger.warn(
        task,
        `waits for the group '${wait.group}'; spawn it beside the workflow, or correct its name`,
        undefined,
      )
    }
    store.keyData.leaveRemindersToSweeps()
    entry.status = 'retrying'
    entry.until = nextCheckAt(wait, store.now())
    ledger.touch(task)
    this.#run.retryAt(task, entry.until)
  }

  #holdQueueIfAsked(task: Task, error: unknown): void {
    const { store, ledger } = this.#run
    const permit = task.entry.permit ?? store.state.permit
    if (permit === undefined || !(error instanceof RetryAfter && error.pausesQueue)) return
    const until = this.#retryTime(task, 1, error)
    ledger.defer(() => store.holdQueue(permit, until))
  }

  #retryTime(task: Task, failed: number, error: unknown): number {
    const { store } = this.#run
    const now = store.now()
    const random = (): number => store.keyData.core.platform.random()
    const [{ overload }, { options }] = [task.entry, requestOf(task)]
    const pause =
      overload !== undefined && isOverload(error)
        ? overloadPause(overload.count, options, random)
        : pauseAfter({ failed, error, now }, options, random)
    return Math.min(NEVER, now + Math.ceil(pause))
  }

  #conclude(task: Task, ending: Ending): void {
    try {
      this.#run.end(task, ending)
    } catch (error) {
      // another try would do the work again, and most likely fail in the same way
      task.entry.wasStopped = true
      this.#run.getStuck(`${describeCall(task.entry)} has ended, but ${describeError(error)}`, true)
    }
  }

  #onFailure(task: Task, startedAt: number, end: Failure): void {
    const thrown = end.error
    const error = storedError(describeError(thrown))
    const { entry } = task
    const { options } = requestOf(task)
    const now = this.#run.store.now()
    noteOverload(task, end, startedAt, now)
    // what a step calls may have stopped before the run, and a deployment must not make the run fail
    const counts = !this.#run.isShuttingDown && entry.overload === undefined
    const failed = (entry.failed = (entry.failed ?? 0) + Number(counts))
    const failure = { attempt: entry.attempts!, startedAt, endedAt: now, error }
    entry.failures = [...(entry.failures ?? []), failure].slice(-MAX_KEPT_FAILURES)
    renewIfRefused(entry, thrown)
    if (!counts || failed < (options.attempts ?? DEFAULT_ATTEMPTS)) {
      if (failed === DEFAULT_ATTEMPTS) this.#run.ledger.warn(task, `keeps failing: ${error}`, thrown)
      entry.status = 'retrying'
      entry.until = this.#retryTime(task, Math.max(1, failed), thrown)
      return this.#run.retryAt(task, entry.until)
    }
    if (entry.kind === 'step')
      return this.#run.end(task, {
        status: 'failed',
        error: toStored(StepFailed({ step: entry.name, attempts: failed, error, ...codeOf(thrown) })),
      })
    // an undo is never given up: the stuck run makes one more attempt each time it tries its code
    entry.status = 'queued'
    this.#run.getStuck(`${describeCall(entry)} keeps failing: ${error}`, false, thrown)
  }
}

type Failure = Extract<AttemptEnd, { error: unknown }>

const requestOf = ({ call }: Task): StepRequest => call!.request as StepRequest

const hasUndo = (task: Task): boolean => task.entry.kind === 'step' && requestOf(task).options.undo !== undefined

/**
 * True if a crash has cut off a step that is to be undone. It is then repeated and aborted at once, which gives its undo
 * the replies of the actors that it has called. A likely cause of crashes is not repeated.
 */
function isInDoubt(task: Task): boolean {
  const { status, wasStopped, crashes = 0 } = task.entry
  const isUncounted = status === 'running' && task.attempt === undefined && wasStopped !== true
  return hasUndo(task) && (isUncounted || crashes > 0) && crashes <= SUSPECT_CRASHES
}

/**
 * Sets `entry.overload` if the attempt does not count, as its call was rejected for overload and has not run. Rejections
 * that last for the step's deadline count as one failure.
 */
function noteOverload(task: Task, { error, isOfFirstCall = false }: Failure, startedAt: number, now: number): void {
  const { entry } = task
  const { attempts, deadline = DEFAULT_DEADLINE_MS } = requestOf(task).options
  const { count = 0, since = startedAt } = entry.overload ?? {}
  // A step that sets `attempts` has limited how often its work is done, and a later call may have followed such work.
  const mayRepeat = attempts === undefined || (attempts > 1 && isOfFirstCall)
  if (isOverload(error) && error.ran === 'no' && mayRepeat && now - since < deadline)
    entry.overload = { count: count + 1, since }
  else delete entry.overload
}

function codeOf(error: unknown): { code?: string } {
  const code = error instanceof Error && 'code' in error ? error.code : undefined
  return typeof code === 'string' ? { code: storedError(code) } : {}
}
