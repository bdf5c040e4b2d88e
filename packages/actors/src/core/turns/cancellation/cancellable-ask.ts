// An ask to a `cancellable` handler, from its arrival in the mailbox until its turn ends. It takes the asker's place in
// the message, so other messages pay nothing. cancellations.ts brings it the caller's cancellation.
//
// Invariants:
// - If it is cancelled while queued, it counts as settled, so it gets no turn and does not move with its actor.
// - If it is cancelled in its turn, that turn's signal and the waits of its scope are aborted, and nothing else.
// - Code that may be background work is aborted only if it has taken the signal itself.
import type { Address } from '../../actors/address.ts'
import type { Asker } from '../../actors/ask.ts'
import { type Chain, expiredWithCaller } from '../../actors/chain.ts'
import type { AskCancelResult } from '../../actors/thread.ts'
import { inMessage } from '../../actors/display-names.ts'
import { Aborted, ActorStopped, Expired, hasCause, isCut, type TroupeError } from '../../errors.ts'
import { mayGoUnhandled } from '../../actors/harmless-rejections.ts'
import { TimerNode } from '../../timers.ts'
import { isRecord } from '../../values/fields.ts'
import type { Cell } from '../cell.ts'
import type { Turn, TurnContext } from '../turn.ts'
import { runAs, runningCode } from '../../actors/running-code.ts'
import type { CancelScope } from './cancel-scope.ts'
import { shieldOf } from './shields.ts'

const CALLER_EXPIRED = "its caller's deadline has passed"
const CALLER_ABORTED = 'its caller has stopped waiting'

const reasons = new WeakSet<object>()

/** A channel from which a handler has received a value, and to which that value can be returned. */
interface SourceChannel {
  putBack(value: unknown): void
}
/** Where a reply holds a value taken from a channel: in `field`, or as all of it. Weak, as it outlasts the turn. */
export interface ChannelValueInReply {
  readonly chan: WeakRef<SourceChannel>
  readonly field: string | undefined
}

/** True if a cancelled turn's signal has caused the error. */
export const isCancellation = (error: unknown): boolean => hasCause(error, cause => reasons.has(cause as object))

/**
 * True if the error goes back to a caller that has given up, or to a stopped goroutine. Such an error reaches other turns
 * through a shared promise, and then their callers. A copy from another thread or release is known only by its text.
 */
export function isCausedByCancellation(error: unknown): boolean {
  return hasCause(error, cause => {
    if (cause instanceof AggregateError) return cause.errors.some(isCausedByCancellation)
    if (cause instanceof Aborted) return cause.message.endsWith(CALLER_ABORTED)
    if (cause instanceof Expired) return cause.message.endsWith(CALLER_EXPIRED) || expiredWithCaller.has(cause)
    return cause instanceof ActorStopped && cause.method === 'body' && !isCut(cause)
  })
}

/** Returns the ask whose cancellation applies to the running code of an actor, unless that is shielded or may be background work. */
export function cancellationOf(cell: Cell): CancellableAsk | undefined {
  const ask = runningCode(cell.core.platform).cancellation as CancellableAsk | undefined
  return ask?.cell === cell && ask.ownsWork && shieldOf(cell) === undefined ? ask : undefined
}

/** Returns the scope of the running code if that is a goroutine or a cancellable turn. */
export function cancellableScopeOf(cell: Cell): CancelScope | undefined {
  const { extra } = cell
  const shield = shieldOf(cell)
  if (shield !== undefined) return shield
  if (extra?.run !== undefined) return extra.waits ?? cell.core.cancellations.scopeOf(cell)
  return cell.loaded?.hasCancellable === true ? cancellationOf(cell)?.scope : undefined
}

export class CancellableAsk extends TimerNode implements Asker {
  readonly sender: Address | undefined
  readonly chain: Chain | undefined
  readonly startedAt: number
  readonly until: number
  readonly cell: Cell
  /** The asking thread, and the ask's key in the table of this thread. */
  readonly thread: number
  readonly key: string
  /** Set once the ask is cancelled: the reason of the turn's signal. */
  reason: TroupeError | undefined = undefined
  /** True from the start of the turn until it ends or pipes. All its waits are then taken to be awaited. */
  ownsWork = false
  /**
   * True if the turn sent a message after receiving a channel value. It may have passed the value on, so a cancellation
   * puts no value back into its channel.
   */
  #hasSentSinceReceive = false
  /** The values that the turn has taken from channels, which would be lost with its reply. */
  readonly #takenChannelValues: { readonly chan: SourceChannel; readonly value: unknown }[] = []
  #turn: Turn | undefined = undefined
  /** The turn's latest channel receive or select, while it is still waiting. */
  #pendingReceive: Promise<unknown> | undefined = undefined
  #onEnded: (() => void) | undefined = undefined
  readonly #caller: Asker
  readonly #method: string
  #context: TurnContext | undefined = undefined
  #scope: CancelScope | undefined = undefined

  constructor(caller: Asker, cell: Cell, method: string, thread: number, key: string) {
    super()
    this.sender = caller.sender
    this.chain = caller.chain
    this.startedAt = caller.startedAt
    this.until = caller.until
    this.cell = cell
    this.thread = thread
    this.key = key
    this.#caller = caller
    this.#method = method
  }

  /** True if the ask was cancelled before its turn. */
  get isDropped(): boolean {
    return this.reason !== undefined && this.#context === undefined
  }
  get settled(): boolean {
    return this.isDropped || this.#caller.settled
  }
  /** Also called when the ask leaves with its actor. `start` follows only if it gets its turn here. */
  begin(): void {
    this.release()
    this.#caller.begin()
  }
  retarget(to: Address): void {
    this.release()
    this.#caller.retarget(to)
  }
  reply(value: unknown, from: Address, method: string): void {
    this.release()
    if (this.#takenChannelValues.length > 0)
      this.cell.core.cancellations.rememberChannelValuesInReply(this.key, this.#findChannelValuesInReply(value))
    this.#caller.reply(value, from, method)
  }
  /** Finds the turn's received channel values in its reply. Empty if one is missing, or the turn used `ctx.shield`. */
  #findChannelValuesInReply(reply: unknown): ChannelValueInReply[] {
    if (this.#hasSentSinceReceive || this.#turn!.shields !== undefined) return []
    const fields = Array.isArray(reply) || isRecord(reply) ? Object.entries(reply) : []
    const fieldOf = new Map<unknown, string | undefined>(fields.map(([field, value]) => [value, field])).set(
      reply,
      undefined,
    )
    if (!this.#takenChannelValues.every(({ value }) => fieldOf.has(value))) return []
    return this.#takenChannelValues.map(({ chan, value }) => ({ chan: new WeakRef(chan), field: fieldOf.get(value) }))
  }
  fail(error: TroupeError): void {
    this.release()
    this.#caller.fail(this.isDropped ? this.reason! : error)
  }
  deadlineAdvice(): string {
    return this.#caller.deadlineAdvice?.() ?? ''
  }
  handle(): { thread: number; number: number } {
    return this.#caller.handle()
  }

  /** Ties the ask to its turn, just before the handler is called. */
  start(turn: Turn): void {
    const { context } = (this.#turn = turn)
    const { cancellations, timers } = this.cell.core
    this.#context = context
    context!.cancellation = this
    this.ownsWork = true
    cancellations.held.set(this.key, this)
    if (this.until < Infinity) timers.set(this, this.until)
  }
  /** Stops following the caller: the ask is answered, has gone elsewhere, or its turn has ended. */
  release(): void {
    const { cancellations, timers, scheduler } = this.cell.core
    if (cancellations.held.get(this.key) === this) cancellations.held.delete(this.key)
    if (cancellations.held.size === 0) scheduler.readClockEveryTurn(false)
    if (this.slot >= 0) timers.clear(this)
    this.disownWork()
    this.#onEnded?.()
  }
  /** Watches a channel receive or select of a cancellable turn, to record the value that it takes. */
  trackChannelReceive(result: Promise<object>, cases: object): void {
    const end = (got?: { case?: string; done?: true; value?: unknown }): void => {
      const chan = got && (cases as Record<string, { chan: SourceChannel } | undefined>)[got.case!]?.chan
      if (chan !== undefined && 'done' in got!) this.recordReceivedChannelValue(chan, got)
      if (this.#pendingReceive === receiving) this.#pendingReceive = undefined
    }
    const receiving = (this.#pendingReceive = result.then(end, () => end()))
  }
  /** Delays an ask's cancellation until its turn ends if that took a channel value, which would otherwise be lost. */
  delayCancelIfChannelWasRead(): Promise<AskCancelResult> | undefined {
    if (this.#takenChannelValues.length === 0 && this.#pendingReceive === undefined) return undefined
    const ended = new Promise<AskCancelResult>(resolve => (this.#onEnded = () => resolve('received')))
    // Another thread may already have completed the pending receive, so wait for its result.
    return Promise.resolve(this.#pendingReceive).then(() => this.#takenChannelValues.length > 0 && ended)
  }
  recordReceivedChannelValue(chan: SourceChannel, { done, value }: { done?: true | undefined; value?: unknown }): void {
    if (done !== true) this.#takenChannelValues.push({ chan, value })
  }
  /** Called for each tell, ask or channel send of the cancellable turn, which may pass a received value on. */
  noteTurnSentMessageOrValue(): void {
    this.#hasSentSinceReceive = this.#takenChannelValues.length > 0
  }
  disownWork(): void {
    this.ownsWork = false
    if (this.#scope !== undefined) this.cell.core.cancellations.scopeOf(this.cell).closeChild(this)
    this.#scope = undefined
  }

  /** The scope of the turn's waits. Use it only while the turn `ownsWork`. */
  get scope(): CancelScope {
    return (this.#scope ??= this.cell.core.cancellations.scopeOf(this.cell).openChild(this))
  }

  fire(): void {
    this.cancel(true)
  }
  cancel(isExpired: boolean): void {
    if (this.reason !== undefined) return
    const { id } = this.cell.address
    const about = { actor: id, method: this.#method, ran: this.#context === undefined ? 'no' : 'unknown' } as const
    const reason = isExpired
      ? new Expired(`${inMessage(id, this.#method)}: ${CALLER_EXPIRED}`, about)
      : new Aborted(`${inMessage(id, this.#method)}: ${CALLER_ABORTED}`, about)
    // A handler that awaits one of several calls leaves the rejections of the others unhandled.
    reasons.add((this.reason = mayGoUnhandled(reason)))
    // An Expired would look like the deadline of the wait itself.
    const ofWaits = isExpired ? mayGoUnhandled(new Aborted(reason.message, { ...about, cause: reason })) : reason
    if (this.ownsWork) {
      this.scope.turnReason = reason
      this.scope.cancel(ofWaits)
    }
    // Abort listeners must run as code of the cancelled turn, not of the canceller, so their waits are refused too.
    runAs(this.cell.core.platform, { cancellation: this, isInAbortListener: true }, () => this.#context?.abort(reason))
  }
}
