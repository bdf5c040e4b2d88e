// A scope lists the waits of some code, so that they can end together. Each actor and goroutine has one. A cancellable
// turn, a shield and the turn of a persistent actor get a child of it. docs/actors/cancellation.md has the rules for users.
//
// Invariants:
// - A wait is in one scope from its start until its end. A child that closes leaves its waits to its parent.
// - While a cancellation is pending, it refuses new waits. For explicit code it stays pending, and refuses all of them.
// - For other code it spares what looks like cleanup (legacy/), and a goroutine's is over once a wait has reported it.
import type { Ask } from '../../actors/ask.ts'
import type { RevocableTurn } from '../../actors/revocable-turn.ts'
import { ActorStopped, TurnEnded } from '../../errors.ts'
import type { Cell } from '../cell.ts'
import { type CountedChannel, ImplicitCleanup } from '../legacy/rules.ts'
import { markHandled, paced } from './paced-rejections.ts'
import { isChannelOrGroup, isRunOrLock, type WaitNode, waitNode } from './waits.ts'

/**
 * `take` is a receive, a select with one, a `goAll`, or a sleep that must fail anyway. `offer` is the send of a select,
 * which another case may win.
 */
export type Operation = 'take' | 'send' | 'offer' | { readonly sleepMs: number }

interface Cancellation {
  readonly reason: Error
  readonly at: number
  isSeen: boolean
}

export class CancelScope {
  /** When the latest wait began, to about a second. Infinity if that is not known. */
  since = Infinity
  /** True while a cancellation refuses new waits. */
  isPending = false
  /** Set if this is the scope of a turn that was cancelled or rolled back: the error for its runs and locks. */
  turnReason: Error | undefined = undefined
  /** True if the code says what it means: it has used a shield, or is part of a job, a service or a producer. */
  isExplicit = false
  /** True once a child of this scope has been a shield. */
  hasShields = false
  /** Of a producer that a request to end has stopped: the channel that still takes one value, which may be a job. */
  lastOutput: (CountedChannel & { send(value: unknown, owner: undefined): Promise<unknown> }) | undefined = undefined
  /** The error of the latest send that an explicit goroutine has tried although it had been told of its stop. */
  lateSendError: Error | undefined = undefined
  /** Undefined for the code outside actors. */
  readonly #cell: Cell | undefined
  readonly #parent: CancelScope | undefined
  /** By their shield, or by the ask or the transaction of their turns. */
  #children: Map<object, CancelScope> | undefined = undefined
  #first: WaitNode | undefined = undefined
  #hasWaitEnded = false
  #implicit: ImplicitCleanup | undefined = undefined
  #cancellation: Cancellation | undefined = undefined

  constructor(cell?: Cell, parent?: CancelScope) {
    this.#cell = cell
    this.#parent = parent
  }
  static of(cell: Cell): CancelScope {
    return (cell.ensureExtra().waits ??= new CancelScope(cell))
  }

  get isOfTurn(): boolean {
    return this.#parent !== undefined
  }
  get #implicitCleanup(): ImplicitCleanup | undefined {
    return this.isExplicit ? undefined : (this.#implicit ??= new ImplicitCleanup(this.#cell!, this))
  }
  makeExplicit(): void {
    this.#implicit?.stopTimer()
    this.#implicit = undefined
    this.isExplicit = true
    this.isPending = this.#cancellation !== undefined
  }

  // ── waits ───────────────────────────────────────────────────────────────────────────────────────────────────

  get isWaiting(): boolean {
    return this.#first !== undefined
  }
  has(test: (wait: WaitNode) => boolean): boolean {
    return this[Symbol.iterator]().some(test)
  }
  /** Yields the waits of this scope and its children. */
  *[Symbol.iterator](): Generator<WaitNode, undefined> {
    for (let wait = this.#first; wait !== undefined; wait = wait.later) yield wait
    for (const child of this.#children?.values() ?? []) yield* child
  }

  add(wait: WaitNode): void {
    const first = this.#first
    wait.listed = this
    wait.later = first
    if (first !== undefined) first.prior = wait
    this.#first = wait
    const cell = this.#cell
    if (cell === undefined) return
    const hasOtherCode = cell.extra!.concurrentTurns !== undefined || cell.extra!.underWay !== undefined
    wait.turn ??= (hasOtherCode ? cell.current : cell.turn)?.serial
  }
  /** Adds an ask. The handler's thread may say only now that it is cancellable, so it may be older than a cancellation. */
  addAsk(ask: Ask): void {
    const unlist = (): void => void wait.listed?.remove(wait)
    const wait = waitNode('ask', unlist, reason => ask.abort(reason, true))
    this.add(wait)
    ask.onSettled(unlist)
    if (this.#cancellation === undefined) return
    const { at, reason } = this.#cancellation
    if (!this.isOfTurn && ask.startedAt >= at && this.#implicitCleanup?.allowsAsk()) return
    this.noteSeen()
    ask.abort(reason, true)
  }
  /** Removes a wait. Returns false if it was not in this scope. */
  remove(wait: WaitNode): boolean {
    if (wait.listed !== this) return false
    const { prior, later } = wait
    if (prior === undefined) this.#first = later
    else prior.later = later
    if (later !== undefined) later.prior = prior
    wait.listed = wait.prior = wait.later = undefined
    this.#cell?.extra!.underWay?.settling?.onWorkEnded()
    this.#hasWaitEnded ||= !isRunOrLock(wait)
    return true
  }
  /** Ends all waits for good, except those that it `keeps`. Returns true if it has cut a channel wait or a group. */
  abandon(error: Error, keeps?: (wait: WaitNode) => boolean): boolean {
    const waits = [...this].filter(wait => keeps?.(wait) !== true)
    for (const wait of waits) wait.abandon(error)
    this.#implicit?.stopTimer()
    return waits.some(isChannelOrGroup)
  }
  /** Call this before aborting an owner's signal: a lock that is freed at that signal must wait for cancelled runs. */
  abandonRunsAndLocks(createError: () => Error): void {
    let error: Error | undefined
    for (const wait of [...this].filter(isRunOrLock)) wait.abandon((error ??= createError()))
  }

  // ── children ────────────────────────────────────────────────────────────────────────────────────────────────

  openChild(key: object): CancelScope {
    const child = new CancelScope(this.#cell, this)
    ;(this.#children ??= new Map()).set(key, child)
    return child
  }
  openShield(key: object): void {
    this.hasShields = true
    this.openChild(key).makeExplicit()
  }
  childOf(key: object | undefined): CancelScope | undefined {
    return key && this.#children?.get(key)
  }
  /** Passes the child's remaining waits to the scope `to`. */
  closeChild(key: object, to: CancelScope = this): void {
    const child = this.#children?.get(key)
    if (child === undefined) return
    this.#children!.delete(key)
    if (!child.isWaiting) return
    for (const wait of [...child]) if (child.remove(wait)) to.add(wait)
    if (to.isPending) to.cancelWaits()
  }
  /** Returns the scope of a persistent actor's turn, whose waits end with its rollback. */
  ofTransaction(turn: RevocableTurn): CancelScope {
    const known = this.#children?.get(turn)
    if (known !== undefined) return known
    const child = this.openChild(turn)
    turn.onCommit(() => this.closeChild(turn))
    // This listener runs before those of the turn's locks, whose signals derive from this one.
    const { signal } = turn
    signal.addEventListener('abort', () => {
      if (child.#hasWaitEnded) turn.cannotUndo('channel')
      child.turnReason = signal.reason as Error
      child.abandon(new TurnEnded('the turn of this wait was taken back'))
      this.closeChild(turn)
    })
    return child
  }

  // ── cancellation ────────────────────────────────────────────────────────────────────────────────────────────

  /** Interrupts the code, which may then clean up. What the listeners of its signal begin is part of that cleanup. */
  cancel(reason: Error, abortSignal?: () => void): void {
    if (!this.isOfTurn) this.#implicitCleanup?.onStop()
    this.#cancellation = { reason, at: this.#cell!.core.platform.now(), isSeen: false }
    const isReported = this.cancelWaits()
    abortSignal?.()
    this.isPending = !isReported || this.isOfTurn || this.isExplicit
  }
  /** Interrupts the present waits outside shields. Returns true if one of them reports the cancellation. */
  cancelWaits(keptKinds: readonly WaitNode['kind'][] = []): boolean {
    const { reason } = this.#cancellation!
    const waits = [...this].filter(({ kind, listed }) => listed === this && !keptKinds.includes(kind))
    for (const wait of waits) {
      if (wait.cancel === undefined) wait.abandon(reason)
      else wait.cancel(reason)
      if (wait.sends === true && wait.listed === undefined) this.#implicit?.noteFreed(wait.chan!)
      this.noteSeen()
    }
    // A worker may catch the error of one job's ask or lock, and must still take no other job.
    return waits.some(({ kind, listed }) => kind !== 'ask' && kind !== 'lock' && listed === undefined)
  }
  /** The error for the waits of a cancelled scope. */
  get reason(): Error {
    return this.#cancellation!.reason
  }
  /** The error for a new lock request, if the scope refuses those. */
  get lockRefusal(): Error | undefined {
    return this.turnReason ?? (this.isExplicit ? this.#cancellation?.reason : undefined)
  }
  /** True if a stop has reached the goroutine's code in any way: as an error, or through its signal. */
  get isSeen(): boolean {
    return this.#cancellation?.isSeen === true || this.#cell!.extra!.run!.isAbortReceived
  }
  /** Notes that the cancellation, if there is one, has failed an operation. */
  noteSeen(): void {
    if (this.#cancellation !== undefined) this.#cancellation.isSeen = true
  }
  /** Notes that a goroutine has got its stop as the error of a wait. Unless it is explicit, it may then wait as usual. */
  noteReported(): void {
    this.noteSeen()
    this.isPending = this.isExplicit
    this.#implicit?.stopTimer()
  }

  /** Notes an operation of a goroutine or a cancellable turn. Returns its rejection if a pending cancellation refuses it. */
  check(operation: Operation, chan?: CountedChannel, value?: unknown): Promise<never> | undefined {
    if (!this.isPending && chan?.isQueue !== false) return undefined
    const output = this.lastOutput
    if (output !== undefined && output === chan && operation === 'send' && !this.#cancellation!.isSeen) {
      this.lastOutput = undefined
      return markHandled(output.send(value, undefined).then(() => this.#refuse('take')))
    }
    const isAllowed = this.#implicitCleanup?.allows(operation, chan, value) ?? !this.isPending
    return isAllowed ? undefined : this.#refuse(operation)
  }
  /** Throws if a pending cancellation refuses a send or receive that does not wait. */
  checkTry(chan: CountedChannel, sends: boolean): void {
    if (!this.isPending || this.#implicitCleanup?.allowsTry(chan, sends) !== false) return
    if (!this.isOfTurn) this.noteReported()
    throw this.reason
  }
  countSend(chan: CountedChannel, value: unknown): void {
    this.#implicitCleanup?.countSend(chan, value)
  }
  /** Notes that a receive that does not wait has taken a value. `checkTry` has counted that of a cancelled turn. */
  noteTaken(chan: CountedChannel): void {
    if (!this.isPending || !this.isOfTurn) this.#implicitCleanup?.noteFreed(chan)
  }
  #refuse(operation: Operation): Promise<never> {
    const { reason, isSeen } = this.#cancellation!
    const { core, address } = this.#cell!
    // A turn is refused again and again, and its retry loop must not starve the thread.
    if (this.isOfTurn)
      return markHandled(core.noted(core.platform.yieldToEventLoop(), 'a channel').then(() => Promise.reject(reason)))
    const isLateSend = this.isExplicit && isSeen && operation === 'send'
    if (isLateSend) this.lateSendError = new ActorStopped(reason.message, { actor: address.id, cause: reason })
    this.noteReported()
    return paced(core, this.#cell, markHandled(Promise.reject(isLateSend ? this.lateSendError! : reason)))
  }
}
