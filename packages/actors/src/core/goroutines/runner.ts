// Runs a goroutine: an actor whose body is a single turn that lasts its whole lifetime. end-state.ts decides
// what a request to end, a stop and a return mean for its work.
//
// Invariants:
// - `ended` settles once, after the actor and its children have stopped, with the body's result or error.
// - A stop cancels the body's scope, and aborts its signal. A request to end only aborts the signal.
//   Both reach the goroutines that it has started only when none of its shields is open.
// - The body then has a grace period to clean up. An error that it throws is not a fault.
//   Such an error is logged, unless the stop has caused it.
// - A body that returns ends after the sends that it has not awaited.
// - A goroutine is never restarted. A supervised one is followed by a new one (supervisor.ts).
// - A goroutine that ends leaves the goroutines that it started running, as in Go. One that is stopped stops them.
//   A supervised one waits for them.
// - All of them end with the actor whose turn started the first one, or with the system.
import type { Address } from '../actors/address.ts'
import { type BehaviorValue, body } from '../behaviors/definition.ts'
import { toRefusal } from '../values/declared-refusals.ts'
import type { Cell } from '../turns/cell.ts'
import type { Chan } from '../channels/channel.ts'
import { runOf, type SignalledReceive, PIPELINE_SOURCE_STOP_TIMEOUT_MS } from './draining.ts'
import { Channel, End, producerDied, Sender } from '../channels/ends.ts'
import { registerGoroutineSender, reportGoroutineFailure, type SendableChannels } from '../channels/failed-senders.ts'
import { Wait } from '../channels/waiter.ts'
import { isReaderLeft, reportedErrors, type Stream } from '../channels/stream.ts'
import { CLOSE_GRACE_MS } from '../closing/shutdown.ts'
import {
  Aborted,
  ActorStopped,
  ChannelClosed,
  hasCause,
  InvalidCall,
  isCausedBy,
  messageOf,
  Refusal,
  SystemClosed,
  type TroupeError,
  TurnEnded,
  WorkCut,
} from '../errors.ts'
import { describeArguments } from '../supervision/argument-text.ts'
import { cutGoroutine, reportStall } from '../supervision/cuts.ts'
import { beginStopping, isAlive, requestStop } from '../supervision/stop.ts'
import { go, Task } from './task.ts'
import { threadOf } from './thread.ts'
import { withTimeout } from '../timeout.ts'
import { Alarm } from '../timers.ts'
import * as turns from '../turns/turns.ts'
import { INCARNATION_ENDED } from '../turns/cancellation/waits.ts'
import { birthOf } from '../frames/channel-frame.ts'
import { type EndEffect, type EndEvent, type Exit, hasEndedByItself, INITIAL_END_STATE, stepEnd } from './end-state.ts'
import type { SupervisedEntry } from './supervisor.ts'
import { CancelScope } from '../turns/cancellation/cancel-scope.ts'
import { hasRunDry, isInputOfService, leaveProducers, takeOutput } from './producer.ts'
import { TaskWait } from './task-wait.ts'
import { childrenOf } from '../supervision/started-goroutines.ts'
import { runUnnested } from '../supervision/trampoline.ts'
import { DEFAULT_WORK_LIMIT_MS } from '../supervision/settling.ts'
import { shieldOf, type Shields } from '../turns/cancellation/shields.ts'

/** Throws InvalidCall unless a received start request is consistent: `go` for a goroutine, `spawn` for an actor. */
export function checkStart(call: 'spawn' | 'go', behavior: BehaviorValue, init: unknown): void {
  const isGoroutine = body in behavior
  const isRight = isGoroutine ? Array.isArray(init) && init.at(-1) instanceof Channel : true
  if (isGoroutine !== (call === 'go') || !isRight)
    throw new InvalidCall(
      `${call}: ${behavior.name} cannot be started by this call: start goroutines with go(…), and actors with spawn(…)`,
    )
}

/** Resolves when the goroutines below a supervised one have ended, or it is stopped. */
async function awaitDescendants(runner: GoroutineRunner, result: unknown): Promise<void> {
  const { cell } = runner
  // A shield that is still open may start more of them.
  const shields = cell.turn?.shields
  if (shields?.isOpen) {
    shields.isOutlasting = true
    runner.cancelBranches()
    await new Promise<void>(resolve => shields.afterAll(resolve))
  }
  leaveProducers(runner, result)
  runner.awaitsDescendants = true
  const signal = cell.context?.lifeSignal
  const stopped = new Promise(resolve => signal?.addEventListener('abort', resolve))
  for (let awaited = new Set<string>(); signal?.aborted === false;) {
    const children = childrenOf(cell)
    if (children.every(({ id }) => awaited.has(id))) break
    awaited = new Set(children.map(({ id }) => id))
    const ended = Promise.all(children.map(child => threadOf(cell).calls.awaitGoroutineEnd(child, 'await')))
    await Promise.race([stopped, ended])
  }
}

/** Resolves when a finished goroutine's pending sends have completed or been given up. Undefined if there are none. */
function awaitPendingSends({ cell, stopped }: GoroutineRunner): Promise<void> | undefined {
  const sends = [...CancelScope.of(cell)].filter((wait): wait is Wait => wait instanceof Wait && wait.sends)
  if (sends.length === 0 || stopped !== undefined || cell.status !== 'running') return undefined
  const endOf = ({ userPromise, chan }: Wait): unknown =>
    userPromise!.catch((error: unknown) => error instanceof TurnEnded || chan.dropped('stopped'))
  const ended = Promise.all(sends.map(endOf))
  // The goroutine may have abandoned a send, as in a race with a timeout, so the wait for its sends is limited.
  const watch = async (left: number): Promise<void> => {
    if (await withTimeout(cell.core, DEFAULT_WORK_LIMIT_MS, ended)) return
    const { length } = sends.filter(({ hasEnded }) => !hasEnded)
    return length < left ? await watch(length) : threadOf(cell).stateChecks.warnOnce(cell, UNRECEIVED_SEND_MESSAGE)
  }
  return watch(sends.length)
}
const UNRECEIVED_SEND_MESSAGE =
  'a goroutine has returned, and nobody has received its waiting sends for 30 s; await each send, or give it a deadline'

/** A stop ends a goroutine's waits with these, and also the actors and channels that are stopped along with it. */
const STOP_ERRORS = [ActorStopped, Aborted, TurnEnded, WorkCut, SystemClosed, ChannelClosed]

function isErrorOfStop(error: unknown): boolean {
  if (error instanceof AggregateError) return error.errors.every(one => hasCause(one, isErrorOfStop))
  // Many libraries drop the reason of an aborted signal, and throw an AbortError or a CanceledError of their own.
  const { name, constructor } = error as Error
  return STOP_ERRORS.some(kind => error instanceof kind) || /abort|cancel/i.test(`${name} ${constructor.name}`)
}

const IGNORED_REQUEST =
  'was asked to end, and was cut after 30 s, as it or one of its children went on; end each loop when its ctx.signal is aborted'
const IGNORED_SIGNAL_MESSAGE =
  'ignores its ctx.signal, and was cut between two values for a leave or an upgrade; loop over input.values({ signal: ctx.signal })'

type GoroutineOutcome = { readonly value: unknown } | { readonly error: TroupeError }

export class GoroutineRunner {
  readonly cell: Cell
  readonly owner: Address | undefined
  /** Settles when the goroutine has stopped. Rejects with a TroupeError. */
  readonly ended: Promise<unknown>
  /** Set once the goroutine is asked to stop. The body's pending waits are rejected with this error. */
  stopped: ActorStopped | undefined = undefined
  awaitLateChild: ((child: Address) => void) | undefined = undefined
  successor: { readonly thread: number; readonly supersede: () => void } | undefined = undefined
  supervised: SupervisedEntry | undefined = undefined
  awaitsDescendants = false
  needsOvertime = false
  hasLostMember = false
  /** Called before a `for await` loop of the goroutine takes its next value from a channel. */
  beforeForAwaitReceive: ((chan: Chan) => void) | undefined = undefined
  /** Set for a goroutine of `produce`. Such a goroutine takes a request to end only from this stream. */
  output: Stream | undefined = undefined
  /** The channels of the producers that this goroutine has started. Each stays listed unless its producer ends undisturbed. */
  produced: Set<Chan> | undefined = undefined
  /** For a producer: the latest receive with a signal, of its own or of a goroutine that it has started on its thread. */
  signalledReceive: SignalledReceive | undefined = undefined
  /** For a producer: true once one of its goroutines runs on another thread, whose receives are not seen here. */
  hasRemoteChildren = false
  /** The goroutine that another thread has started for an actor, if this is that one or was started by it. */
  readonly remoteStart: Address | undefined
  /** Those of its body's turn, which forgets them when it ends. */
  shields: Shields | undefined = undefined
  /** Set when the body begins. */
  mailbox: Channel | undefined = undefined
  /** The local actor that started the goroutine, if any. The result is copied for it. */
  readonly #by: Cell | undefined
  /** Set if a shield of a goroutine on this thread has started this one, directly or through others. */
  readonly #shieldsAbove: Shields | undefined
  /** The nearest producer on this thread that has started this one, directly or through others. */
  readonly #producerAbove: GoroutineRunner | undefined
  /** True for a producer that loops over its service's input. What it leaves unread stays there for the next start. */
  #isSource = false
  /** The goroutines that this one has started and that are still running. */
  readonly #started = new Set<Task>()
  #outcome: GoroutineOutcome | undefined = undefined
  #state = INITIAL_END_STATE
  /** The error with which Troupe has stopped the goroutine, if it has cut it. */
  #cut: TroupeError | undefined = undefined
  /** True if a handler has started the goroutine. What a hook starts, it may start again on the same channels. */
  readonly #servesMessage: boolean
  /** The reason of a request to end. It aborts only the body's own signal: its runs and its waits for locks go on. */
  #endRequest: TroupeError | undefined = undefined
  #bodyAbort: AbortController | undefined = undefined
  #cancelRequestLimit: (() => void) | undefined = undefined
  #cancelStallReport: (() => void) | undefined = undefined
  #args: readonly unknown[] | undefined = undefined
  #senders: readonly Sender[] | undefined = undefined
  #sendableChannels: SendableChannels | undefined = undefined
  #unregisterAsSender: (() => void) | undefined = undefined
  #endRequestedAt = 0
  #grace: Alarm | undefined = undefined
  #end: AbortController | undefined = undefined
  #resolve!: (value: unknown) => void
  #reject!: (error: TroupeError) => void

  constructor(cell: Cell, by: Cell | undefined, owner: Address | undefined) {
    this.cell = cell
    this.owner = owner
    this.#by = by
    const starter = by?.extra?.run as GoroutineRunner | undefined
    this.#shieldsAbove = starter && (shieldOf(by!) === undefined ? starter.#shieldsAbove : by!.turn?.shields)
    this.remoteStart = by === undefined && owner !== undefined ? cell.address : starter?.remoteStart
    this.#producerAbove = starter?.producer
    this.#servesMessage = cell.parent !== undefined && by?.turn?.after === undefined
    this.ended = new Promise((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
    })
    cell.ensureExtra().run = this
  }

  get args(): readonly unknown[] {
    return this.#args ?? (Array.isArray(this.cell.init) ? this.cell.init.slice(0, -1) : [])
  }
  /** The producer that this goroutine is, or is a part of. */
  get producer(): GoroutineRunner | undefined {
    return this.output === undefined ? this.#producerAbove : this
  }
  get awaitsGoroutines(): boolean {
    return this.#started.size > 0 || CancelScope.of(this.cell).has(({ kind }) => kind === 'group')
  }
  /** True if the goroutine's function has read `ctx.signal`, and so can notice a request to end. */
  get hasSignal(): boolean {
    return this.#bodyAbort !== undefined
  }
  /**
   * True while a goroutine that was asked to end may be finishing a job, and waits for no other stage of its pipeline.
   */
  get isStageFinishingJob(): boolean {
    if (!this.isAskedToEnd || !this.hasSignal || this.awaitsDescendants) return false
    if (CancelScope.of(this.cell).has(({ kind, sends }) => kind === 'group' || kind === 'task' || sends === false))
      return false
    return this.cell.core.platform.now() < this.#endRequestedAt + PIPELINE_SOURCE_STOP_TIMEOUT_MS
  }
  get hasBegun(): boolean {
    return this.#state.hasBegun
  }
  get hasEndedByItself(): boolean {
    return hasEndedByItself(this.#state)
  }
  /** Feeds an event to the goroutine's state machine (end-state.ts), carries out the effects, and returns them. */
  apply(event: EndEvent): readonly EndEffect[] {
    const [state, ...effects] = stepEnd(this.#state, event)
    const { cell } = this
    this.#state = state
    for (const effect of effects) {
      if (effect === 'abort signal') this.#bodyAbort?.abort(this.#endRequest!)
      else if (effect === 'ask descendants') this.#askDescendantsToEnd()
      else if (effect === 'limit request') this.limitEndRequest()
      else if (effect === 'dismiss parent' && this.owner && cell.parent)
        threadOf(cell).calls.markUnfinished(cell.parent, '')
    }
    return effects
  }
  /** Returns the body's `ctx.signal`, which follows that of its actor. */
  bodySignal(ofActor: AbortSignal): AbortSignal {
    if (this.#bodyAbort !== undefined) return this.#bodyAbort.signal
    const controller = (this.#bodyAbort = new AbortController())
    const abort = (): void => controller.abort(this.#endRequest ?? (ofActor.reason as Error))
    if (this.#endRequest !== undefined || ofActor.aborted) abort()
    else ofActor.addEventListener('abort', abort)
    return controller.signal
  }
  get endSignal(): AbortSignal {
    return (this.#end ??= new AbortController()).signal
  }

  /** Counts the goroutine as a sender of the channels among its arguments, until it has ended. */
  registerAsSender(given: SendableChannels): void {
    const { cell } = this
    given.delete(End.chanOf((cell.init as Channel[]).at(-1)!))
    if (given.size === 0) return
    this.#sendableChannels = given
    this.#unregisterAsSender = registerGoroutineSender(given, cell, 'here', () => cell.address.id)
  }

  /** Runs the body. Called once the actor has started. */
  begin(): void {
    const { cell } = this
    if (cell.status !== 'running') return // The goroutine was stopped before it could start.
    const args = cell.init as unknown[]
    cell.init = undefined // The body owns the arguments from now on.
    const mailbox = (this.mailbox = args.pop() as Channel)
    End.chanOf(mailbox).isMailbox = true // a copy from another thread does not say so
    if (takeOutput(this, args)) {
      this.apply({ type: 'assign', role: 'producer' })
      this.#endRequest = undefined
    }
    this.apply({ type: 'begin' })
    if (cell.parent !== undefined) this.#args = args
    this.#senders = args.filter(arg => arg instanceof Sender)
    if (this.supervised !== undefined) threadOf(cell).closeStages.trackJob(cell, true)
    const run = cell.loaded!.behavior[body]!
    turns.hook(
      cell,
      'body',
      ctx => {
        const result = run(threadOf(cell).goContextOf(ctx, this, mailbox), ...args)
        return this.supervised === undefined ? result : this.#withDescendants(result)
      },
      (thrown, value) => this.#onTurnEnded(thrown, value),
      Infinity,
    )
  }
  #onTurnEnded(thrown: unknown, value: unknown): void {
    const { cell } = this
    const sent = thrown === undefined && cell.extra!.waits?.isWaiting === true ? awaitPendingSends(this) : undefined
    if (sent === undefined) return this.#onWorkEnded(thrown, value)
    const onSent = (error: unknown): void => this.#onWorkEnded(error, value)
    turns.hook(cell, 'body', () => sent, onSent, Infinity)
  }
  #onWorkEnded(thrown: unknown, value: unknown): void {
    const error = hasRunDry(this, thrown) ? undefined : thrown
    this.apply({ type: 'end', exit: this.#exitOf(error) })
    // A supervised goroutine that restarts keeps using its channels, so its error must not fail them.
    const restarts = this.supervised?.restarts === true && !this.#givesUp(error)
    const isContinued = this.hasEndedByItself ? restarts : (this.successor ?? this.#endRequest) !== undefined
    if (error !== undefined && !isContinued) {
      this.#failCutStreams()
      producerDied(this.#senders!, error)
      const hasFailed = this.hasEndedByItself && !isReaderLeft(error) && !(error instanceof SystemClosed)
      if (hasFailed && this.#sendableChannels !== undefined)
        reportGoroutineFailure(this.#sendableChannels, this.cell, error)
    }
    this.#onBodyEnded(error, value)
  }
  /** Delays the end of a supervised goroutine until its descendants have ended, unless it has failed by itself. */
  async #withDescendants(result: unknown): Promise<unknown> {
    try {
      const value = await result
      await this.#onExit(undefined, value)
      return value
    } catch (error) {
      const awaited = this.#onExit(error ?? new Error('threw nothing'))
      if (awaited !== undefined) await awaited
      throw error
    }
  }
  #onExit(error: unknown, result?: unknown): Promise<void> | undefined {
    const effects = this.apply({ type: 'exit', exit: this.#exitOf(error) })
    return effects.includes('await descendants') ? awaitDescendants(this, result) : undefined
  }
  #exitOf(error: unknown): Exit {
    return {
      how: error === undefined ? 'return' : toRefusal(error) instanceof Refusal ? 'refusal' : 'error',
      isCausedByEndRequest: this.isAskedToEnd && isCausedBy(error, WorkCut),
    }
  }
  /** A refusal is the goroutine's answer, and no fault. A service owes no answer. */
  #givesUp(error: unknown): boolean {
    return this.supervised?.kind !== 'service' && toRefusal(error) instanceof Refusal
  }

  /** Handles the end of the body. An undefined `error` means that the body returned `value`. */
  #onBodyEnded(thrown: unknown, value: unknown): void {
    const error = toRefusal(thrown)
    const { cell } = this
    const { failures, phase, scheduler } = cell.core
    scheduler.balancer?.goroutineEnded(cell)
    if (error !== undefined && this.#endRequest !== undefined && isCausedBy(error, WorkCut)) this.cut(this.#endRequest)
    if (error === undefined) this.#outcome = this.#result(value)
    else if (
      (this.stopped ?? this.#cut) !== undefined ||
      isReaderLeft(error) ||
      (phase.isStoppingAll && error instanceof SystemClosed)
    ) {
      this.#outcome = { error: this.#stoppedBy(error) }
      if (!(error instanceof Refusal || isReaderLeft(error) || this.#isCausedByStop(error)))
        threadOf(cell).log(cell, 'warn', `the goroutine threw while it was being stopped: ${messageOf(error)}`, error)
    } else if (this.#givesUp(error))
      this.#outcome = { error: failures.tracedRefusal(error as Refusal, cell.address, 'body') }
    else if (this.supervised === undefined && reportedErrors.has(error as object))
      return beginStopping(cell, 'faulted', failures.fault(error, cell.address, 'body'))
    else return cell.fault(error, 'body', undefined)
    beginStopping(cell, 'stopped', undefined)
  }

  #isCausedByStop(error: unknown): boolean {
    return error !== this.shields?.failure && hasCause(error, isErrorOfStop)
  }
  #result(value: unknown): GoroutineOutcome {
    const { core, address } = this.cell
    const { id } = address
    try {
      return { value: core.copyFor(value, this.#by) }
    } catch (error) {
      return { error: core.failures.unsendable(error, `${id}: its result`, id, 'body', 'yes') }
    }
  }

  /** Builds the ActorStopped error. Any other error that the body threw while stopping becomes its cause. */
  #stoppedBy(error: unknown): ActorStopped {
    const { stopped } = this
    if (stopped !== undefined && (error === stopped || error instanceof TurnEnded)) return stopped
    const { id } = this.cell.address
    const cause = this.#cut ?? this.cell.core.failures.portable(error)
    return new ActorStopped(`${id} was stopped`, { actor: id, method: 'body', ran: 'yes', cause })
  }

  // ── stop ────────────────────────────────────────────────────────────────────────────────────────────────────

  /** Asks the goroutine to stop: rejects its waits, aborts its signal and starts the grace period. */
  interrupt(graceMs = CLOSE_GRACE_MS): void {
    const { cell } = this
    if (this.stopped !== undefined || cell.status !== 'running') return
    const core = threadOf(cell)
    const { address } = cell
    const stopped = new ActorStopped(`${address.id} was stopped`, {
      actor: address.id,
      method: 'body',
      ran: 'unknown',
      cause: this.#cut,
    })
    const scope = CancelScope.of(cell)
    this.stopped = stopped
    this.apply({ type: 'stop', hasChildren: this.#started.size > 0 || childrenOf(cell).length > 0 })
    this.#failCutStreams()
    this.#grace = new Alarm(() => {
      scope.cancelWaits()
      beginStopping(cell, 'stopped', undefined)
    })
    core.timers.set(this.#grace, core.platform.now() + graceMs)
    scope.cancel(stopped)
    this.afterShields(() => this.#started.forEach(task => void task.stop()))
    cell.context?.abort(stopped)
  }

  /** A goroutine that has yet to begin finds its signal aborted. */
  askToEnd(reason: TroupeError, reachesAll: boolean): void {
    if (this.stopped !== undefined || !isAlive(this.cell)) return
    if (this.output && !this.output.status.isAskedToEnd) return this.#askIfSource()
    // A supervised goroutine or a group asks all its descendants directly, and does not know of their starters' shields.
    if (reachesAll && this.#shieldsAbove?.isOpen) return this.#shieldsAbove.afterAll(() => this.askToEnd(reason, true))
    if (this.#endRequest === undefined)
      [this.#endRequest, this.#endRequestedAt] = [reason, this.cell.core.platform.now()]
    this.#cancelStallReport ??= this.cell.core.later(DEFAULT_WORK_LIMIT_MS, () => this.reportStall())
    this.apply({ type: 'request', reachesAll })
    if (this.supervised?.kind === 'service' && !this.hasSignal && this.successor && this.#hasTerminationDeadline)
      this.#terminateBeforeNextReceive()
  }
  /** True if a leave, an upgrade or a request with a time limit will terminate the goroutine, and report that. */
  get #hasTerminationDeadline(): boolean {
    const { phase, cuts } = threadOf(this.cell)
    return !phase.isStaying || cuts !== undefined || this.#cancelRequestLimit !== undefined
  }
  /**
   * Terminates a service between two rounds of its input loop, since at the deadline it may be in the middle of a job.
   */
  #terminateBeforeNextReceive(): void {
    const { cell } = this
    if (this.beforeForAwaitReceive !== undefined || !this.hasBegun) return
    const { inputs } = describeArguments(cell.core, [this.args, this.mailbox])
    this.beforeForAwaitReceive = chan => {
      // Leave the service running if its input is closed or a `stopping` hook sent to it: it then returns by itself.
      if (!inputs.includes(chan) || chan.closed || this.#state.work !== 'open' || this.stopped !== undefined) return
      if (this.hasSignal || this.awaitsGoroutines || this.shields?.isOpen || !this.#hasTerminationDeadline) return
      cutGoroutine(cell, 'it has ignored a request to end', IGNORED_SIGNAL_MESSAGE)
      requestStop(cell, false)
    }
    for (const wait of [...CancelScope.of(cell)])
      if (wait instanceof Wait && wait.loops) this.beforeForAwaitReceive(wait.chan)
  }
  /** Notes that this producer, or a goroutine that it has started, loops over a channel with a signal. */
  onForAwaitWithAbortSignal(chan: Chan): void {
    this.#isSource ||= isInputOfService(this, chan)
    this.#askIfSource()
  }
  #askIfSource(): void {
    if (!this.#isSource || !runOf(this.cell).extra!.run!.isAskedToEnd) return
    if (this.#shieldsAbove?.isOpen) this.#shieldsAbove.afterAll(() => this.#askIfSource())
    else this.output!.askToEnd()
  }
  /** `hasLostPeer`: another member of its group has ended, and this one may wait for that in vain. */
  reportStall(hasLostPeer = false): void {
    const { cell } = this
    const core = threadOf(cell)
    if (this.stopped !== undefined || this.#hasTerminationDeadline) return
    if (this.hasLostMember) for (const member of childrenOf(cell)) core.goroutines.remoteStages.reportStall(member)
    const readsProducer = this.supervised?.kind === 'service' && (this.produced?.size ?? 0) > 0
    if (hasLostPeer || readsProducer || this.shields?.isOpen) reportStall(cell, () => core.describeWaitsOf(cell))
  }
  #askDescendantsToEnd(): void {
    this.awaitLateChild ??= child => this.passRequestTo(child)
    for (const task of this.#started) this.passRequestTo(Task.addressOf(task))
    for (const child of childrenOf(this.cell)) this.passRequestTo(child)
  }
  passRequestTo(goroutine: Address): void {
    this.needsOvertime = this.supervised === undefined
    if (this.#state.request !== 'all') return
    this.afterShields(() => runUnnested(() => threadOf(this.cell).calls.askToEnd(goroutine)))
  }
  limitEndRequest(): void {
    const { cell } = this
    if (this.stopped !== undefined || !isAlive(cell)) return
    this.#cancelRequestLimit ??= cell.core.later(DEFAULT_WORK_LIMIT_MS, () => {
      cutGoroutine(cell, 'it has ignored a request to end', IGNORED_REQUEST)
      requestStop(cell, false)
    })
  }
  cancelBranches(): void {
    const scope = CancelScope.of(this.cell)
    const reason = new TurnEnded(`the function of ${this.cell.address.id} has ended; await all work inside it`)
    if (scope.reason !== undefined) return
    scope.cancel(reason)
    this.#bodyAbort?.abort(reason)
  }
  afterShields(then: () => void): void {
    const shields = this.cell.turn?.shields
    if (shields === undefined) then()
    else shields.afterAll(then)
  }
  get isAskedToEnd(): boolean {
    return this.#endRequest !== undefined
  }
  cut(cause: TroupeError): boolean {
    this.apply({ type: 'cut' })
    return (this.#cut ??= cause) === cause
  }
  /** Fails the replies that a cut goroutine streams. A channel that was made elsewhere may have other producers. */
  #failCutStreams(): void {
    if (this.#cut === undefined || !this.#servesMessage || this.successor !== undefined) return
    for (const chan of this.#senders?.map(sender => End.chanOf(sender)) ?? []) {
      const isOwn = chan.key === undefined || birthOf(chan.key) === this.cell.address.birth
      if (isOwn) chan.ensureStream().producerCut(this.#cut)
    }
  }

  /** Settles `ended` after the actor has stopped. `error` is the cause of the stop, if there is one. */
  finish(error: TroupeError | undefined): void {
    if (this.#grace !== undefined) this.cell.core.timers.clear(this.#grace)
    this.#cancelRequestLimit?.()
    this.#cancelStallReport?.()
    leaveProducers(this)
    this.#unregisterAsSender?.()
    if (this.supervised !== undefined) threadOf(this.cell).closeStages.trackJob(this.cell, false)
    this.#end?.abort(new TurnEnded(INCARNATION_ENDED))
    const outcome = this.#outcome
    if (outcome !== undefined && 'value' in outcome) this.#resolve(outcome.value)
    else this.#reject(outcome?.error ?? error ?? this.stopped ?? this.#neverStarted())
  }
  #neverStarted(): ActorStopped {
    const { id } = this.cell.address
    return new ActorStopped(`${id} was stopped before it had begun`, { actor: id, method: 'body', ran: 'no' })
  }

  // ── goroutines started by this one ─────────────────────────────────────────────────────────────────────────────

  trackDone(task: Task, done: Promise<unknown>): Promise<unknown> {
    return this.#started.has(task) ? new TaskWait(done, Task.addressOf(task), CancelScope.of(this.cell)) : done
  }
  go(host: Cell, what: unknown, rest: readonly unknown[]): Task {
    this.checkNotStopping('go')
    const { task, ended } = go(host, what, rest)
    this.#started.add(task)
    this.passRequestTo(Task.addressOf(task))
    if (this.stopped !== undefined) this.afterShields(() => void task.stop())
    const forget = (): void => void this.#started.delete(task)
    ended.then(forget, forget)
    return task
  }
  /** Throws ActorStopped if the goroutine is being stopped, unless the running code is shielded. */
  checkNotStopping(call: 'go' | 'goAll' | 'spawn'): void {
    if (this.stopped === undefined || shieldOf(this.cell) !== undefined) return
    const { id } = this.cell.address
    throw new ActorStopped(`${call}: ${id} is being stopped, and can start nothing any more outside ctx.shield`, {
      actor: id,
      method: call,
    })
  }
}
