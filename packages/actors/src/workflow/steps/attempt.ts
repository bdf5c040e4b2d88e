// One attempt of a step: it calls the step's function within a span and a deadline, and reports how that has ended.
//
// Invariants:
// - `onEnd` is called at most once, and never after `abandon`.
// - The function cannot be stopped. After its deadline its signal is aborted, it is a straggler, and whatever it still
//   returns is ignored.
// - Offloaded calls are cancelled when the function throws or is aborted. It counts as running until they have stopped.
import { Ask, type RecordedCall } from '../../core/actors/ask.ts'
import type { AskLimits } from '../../core/actors/ref.ts'
import type { BehaviorValue } from '../../core/behaviors/definition.ts'
import { SystemScope } from '../../core/context/scope.ts'
import { scopeOwner } from '../../core/turns/scope-owner.ts'
import { Aborted, InvalidCall, TroupeError } from '../../core/errors.ts'
import { defaultGroupName } from '../../core/groups/spawned-groups.ts'
import { withTimeout } from '../../core/timeout.ts'
import type { TraceHeaders } from '../../core/trace.ts'
import { isOverload } from '../../core/turns/overload/shedder.ts'
import type { KeyData } from '../../persistent/key-data.ts'
import type { Step } from '../context.ts'
import type { JournalEntry } from '../journal/journal.ts'
import { observers } from '../observer.ts'
import type { StepCalls } from './step-calls.ts'
import { addStraggler } from './stragglers.ts'
import { threadOf, type WorkflowThread } from '../thread.ts'

/** How long an attempt waits to learn whether its expired ask has run. */
const LATE_FAILURE_TIMEOUT_MS = 5_000

export type AttemptEnd =
  | { readonly value: unknown }
  /** `isOfFirstCall`: the error is that of the only ask or run that the function began before it first waited. */
  | { readonly error: unknown; readonly isOfFirstCall?: boolean }
  /** The attempt is repeated, and does not count as a failure. */
  | { readonly isVoid: true; readonly missingGroup?: string }

/** What an attempt needs in order to start. */
export interface AttemptPlan {
  readonly call: JournalEntry
  readonly work: (step: Step) => unknown
  readonly idempotencyKey: string
  /** The number of the attempt, from 1. */
  readonly number: number
  readonly keyTerms: AskLimits['~keyTerms']
  readonly deadlineMs: number
  /** True if the attempt holds a permit. After its deadline it then waits for its function, so that the limit holds. */
  readonly isLimited: boolean
  readonly calls: StepCalls
  readonly trace: TraceHeaders | undefined
}

export class Attempt {
  /** When the function was called. Undefined while the commit that announces the attempt is under way. */
  startedAt: number | undefined
  calls: StepCalls | undefined
  /** Made when first needed, because most steps never read their signal. */
  #controller: AbortController | undefined
  /** Cancels the calls of `step.run`. Made by the first one. */
  #offloads: AbortController | undefined
  #onEnd: ((end: AttemptEnd) => void) | undefined
  /** The calls that the function has begun before it first waited, which is while `#isStarting`. */
  readonly #firstCalls: RecordedCall[] = []
  #isStarting = true
  #cancelDeadline: (() => void) | undefined
  /** Lists the function as a straggler. Undefined once it has ended. */
  #addStraggler: (() => Promise<void>) | undefined

  constructor(onEnd: (end: AttemptEnd) => void) {
    this.#onEnd = onEnd
  }

  get signal(): AbortSignal {
    return (this.#controller ??= new AbortController()).signal
  }

  /** Implements `step.run`. */
  run(core: WorkflowThread, work: unknown, args: readonly unknown[]): Promise<unknown> {
    const offloads = (this.#offloads ??= new AbortController())
    if (this.#controller?.signal.aborted === true) offloads.abort(this.signal.reason)
    const result = core.offloads.run(work, args, undefined, offloads.signal)
    if (!this.#isStarting) return result
    const call: RecordedCall = {}
    this.#firstCalls.push(call)
    const recorded: Promise<unknown> = result.catch((error: unknown) => {
      call.error = error
      if (offloads.signal.aborted) recorded.catch(() => {}) // no code needs to await a cancelled run
      throw error
    })
    return recorded
  }

  start(keyData: KeyData, plan: AttemptPlan): void {
    const { call, work, number, trace } = plan
    const { group, key } = keyData
    const core = threadOf(keyData)
    this.startedAt = keyData.now()
    this.calls = plan.calls
    const step = new StepScope(keyData, this, plan) as unknown as Step
    const span = { group, key, kind: call.kind, name: call.name, attempt: number }
    const observer = observers.get(core)
    // stored stacks end at the name of this function (thrown.ts)
    const performStep = (): unknown => (observer ? observer.attempt(keyData, call, step, work) : work(step))
    const ended = core.inStepSpan(trace, span, () => this.#withDeadline(keyData, plan, performStep))
    ended.then(
      value => this.#conclude({ value }),
      (error: unknown) => this.#concludeFailed(core, error),
    )
  }

  /** Asks the function to stop. The attempt ends when it has. */
  abort(reason: Error): void {
    ;(this.#controller ??= new AbortController()).abort(reason)
    this.#offloads?.abort(reason)
  }

  /** Asks the function to stop. The attempt fails when it has, or is overdue. */
  dismiss(reason: Error): void {
    void this.#addStraggler?.().then(() => this.#end({ error: reason }))
    this.abort(reason)
  }

  /** Asks the function to stop, and ignores how it ends. */
  abandon(reason: Error): void {
    this.#onEnd = undefined
    this.#cancelDeadline?.()
    if (this.calls !== undefined) this.calls.isClosed = true
    void this.#addStraggler?.()
    this.abort(reason)
  }

  #withDeadline(keyData: KeyData, plan: AttemptPlan, work: () => unknown): Promise<unknown> {
    const { call, deadlineMs } = plan
    return new Promise((resolve, reject) => {
      const result = this.#call(work)
      if (typeof (result as Partial<PromiseLike<unknown>> | undefined)?.then !== 'function') return resolve(result)
      let straggling: Promise<void> | undefined
      const settling = (settle: (outcome: unknown) => void) => async (outcome: unknown) => {
        if (settle === reject) this.#offloads?.abort(new Aborted('run: its step has failed', { ran: 'unknown' }))
        if (this.#offloads?.signal.aborted === true) await threadOf(keyData).offloads.settled(this.#offloads.signal)
        this.#addStraggler = undefined
        if (straggling === undefined) settle(outcome)
        else reject(this.signal.reason as Error)
      }
      const ended = Promise.resolve(result).then(settling(resolve), settling(reject))
      this.#addStraggler = () => (straggling ??= addStraggler(keyData, call, ended, deadlineMs))
      if (deadlineMs === Infinity) return
      this.#cancelDeadline = keyData.core.later(deadlineMs, () => void this.#expire(keyData, plan).then(reject))
    })
  }

  /** Calls the function. If it throws after an offloaded call, the attempt must wait for that, as for a promise. */
  #call(work: () => unknown): unknown {
    try {
      return Ask.record(this.#firstCalls, work)
    } catch (error) {
      if (this.#offloads === undefined) throw error
      return Promise.reject(error)
    } finally {
      this.#isStarting = false
    }
  }

  /** Aborts the function at its deadline. Resolves with the attempt's error when the run may go on. */
  async #expire({ core }: KeyData, { deadlineMs, isLimited, calls }: AttemptPlan): Promise<StepExpired> {
    const error = new StepExpired(deadlineMs)
    this.abort(error)
    // a function that waits only for persistent actors still gets their replies, and then ends as usual
    if (calls.open.size > 0) {
      await Promise.allSettled(calls.open.keys())
      await core.sleep(0)
    }
    const straggling = this.#addStraggler?.()
    if (isLimited) await straggling
    return error
  }

  /** Only the receiver of an expired ask knows that it has not run, and says so when its queue gets to the ask. */
  async #concludeFailed(core: WorkflowThread, error: unknown): Promise<void> {
    const answer = Ask.lateFailureOf(error)
    const late = answer && (await withTimeout(core, LATE_FAILURE_TIMEOUT_MS, answer))
    const isOfFirstCall = this.#firstCalls.length === 1 && this.#firstCalls[0]!.error === error
    await this.#conclude({ error: isOverload(late) && late.ran === 'no' ? late : error, isOfFirstCall })
  }

  async #conclude(end: AttemptEnd): Promise<void> {
    if (this.#onEnd === undefined) return
    this.#cancelDeadline?.()
    try {
      const concluded = this.calls!.conclude(end)
      this.#end(concluded instanceof Promise ? await concluded : concluded)
    } catch (error) {
      this.#end({ error })
    }
  }

  #end(end: AttemptEnd): void {
    this.calls!.isClosed = true
    this.#cancelDeadline?.()
    this.#onEnd?.(end)
    this.#onEnd = undefined
  }
}

/** The reason with which an attempt's signal is aborted at its deadline. */
class StepExpired extends TroupeError {
  constructor(ms: number) {
    super('step-expired', `the attempt has not ended within ${ms} ms`, { ran: 'unknown' })
  }
}

/** The argument of a step's function. Like a system, it acts in the name of no actor, so it holds up no turn. */
class StepScope extends SystemScope {
  readonly idempotencyKey: string
  readonly attempt: number
  readonly '~keyTerms': AskLimits['~keyTerms']
  readonly '~calls': StepCalls
  readonly #keyData: KeyData
  readonly #owner: Attempt
  /** The calls that this attempt has made through `ref.with(step)`. */
  #calls: Set<string> | undefined
  /** `signal` is an own property, so that `{ ...step }` has it. */
  static readonly #signal: PropertyDescriptor = {
    enumerable: true,
    get(this: StepScope) {
      return this.#owner.signal
    },
  }

  constructor(keyData: KeyData, owner: Attempt, { idempotencyKey, keyTerms, number, calls }: AttemptPlan) {
    super()
    this.#keyData = keyData
    this.idempotencyKey = idempotencyKey
    this.#owner = owner
    this.attempt = number
    this['~keyTerms'] = keyTerms
    this['~calls'] = calls
    Object.defineProperty(this, 'signal', StepScope.#signal)
  }

  /** Refuses a second call of a handler under one key, which the actor would take for a repeat and drop in silence. */
  readonly '~admitsKey' = (key: string, actor: string, method: string, isIdempotent: boolean): boolean => {
    const call = JSON.stringify([key, actor, method])
    this.#calls ??= new Set()
    if (!this.#calls.has(call)) {
      this.#calls.add(call)
      return true
    }
    if (isIdempotent) return false
    throw new InvalidCall(
      `with(step): this step has called ${actor}.${method} already, and a second call would count as a repeat; give each call a step or an idempotencyKey of its own`,
    )
  }

  protected get isClosing(): boolean {
    return this.#keyData.core.phase.isStoppingAll
  }

  [scopeOwner](): WorkflowThread {
    return threadOf(this.#keyData)
  }

  override run(work: unknown, ...args: unknown[]): Promise<unknown> {
    return this.#owner.run(this[scopeOwner](), work, args)
  }

  group(behavior: BehaviorValue, name?: string): unknown {
    const { core, thread } = this.#keyData
    const group = name ?? defaultGroupName(behavior)
    const found = thread.refs.groups.get(group) ?? core.groups.spawned.find(behavior, name, undefined)
    if (found !== undefined) return found
    this['~calls'].groups.add(group)
    return this.#keyData.refTo(group)
  }
}
