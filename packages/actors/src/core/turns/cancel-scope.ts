// A scope lists the waits of some code, so that they can end together. Each actor and goroutine has one. A cancellable
// turn and the turn of a persistent actor get a child of it. docs/actors/cancellation.md has the rules for users.
//
// Invariants:
// - A wait is in one scope from its start until its end. A child that closes leaves its waits to its parent.
// - A cancellation is pending until a wait has reported it. That of a turn stays pending until the turn ends.
// - A pending cancellation keeps the code from taking new work. It spares what frees a semaphore (held-slots.ts), and
//   brief cleanup (cleanup-allowance.ts).
import type { Ask } from '../actors/ask.ts'
import type { RevocableTurn } from '../actors/revocable-turn.ts'
import { TurnEnded } from '../errors.ts'
import type { Cell } from './cell.ts'
import { CleanupAllowance, SPARED_MS } from './cleanup-allowance.ts'
import { type CountedChannel, HeldSlots } from './held-slots.ts'
import { isChannelOrGroup, isRunOrLock, type WaitNode, waitNode } from './waits.ts'

/**
 * `take` is a receive, a select with one, a `goAll`, or a sleep that must fail anyway. `offer` is the send of a select,
 * which another case may win.
 */
export type Operation = 'take' | 'send' | 'offer' | { readonly sleepMs: number }

interface Cancellation {
  readonly reason: Error
  readonly at: number
  readonly allowance: CleanupAllowance
  isSeen: boolean
}

export class CancelScope {
  /** When the latest wait began, to about a second. Infinity if that is not known. */
  since = Infinity
  /** True while a cancellation has yet to be reported. */
  isPending = false
  /** Set if this is the scope of a turn that was cancelled or rolled back: the error for its runs and locks. */
  turnReason: Error | undefined = undefined
  /** Undefined for the code outside actors. */
  readonly #cell: Cell | undefined
  readonly #parent: CancelScope | undefined
  /** By the ask or the transaction of their turns. */
  #children: Map<object, CancelScope> | undefined = undefined
  #first: WaitNode | undefined = undefined
  #hasWaitEnded = false
  #slots: HeldSlots | undefined = undefined
  #cancellation: Cancellation | undefined = undefined

  constructor(cell?: Cell, parent?: CancelScope) {
    this.#cell = cell
    this.#parent = parent
  }
  static of(cell: Cell): CancelScope {
    return (cell.ensureExtra().waits ??= new CancelScope(cell))
  }

  // ── waits ───────────────────────────────────────────────────────────────────────────────────────────────────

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
    const { at, reason, allowance } = this.#cancellation
    const isLater = this.#parent === undefined && ask.startedAt >= at
    if (isLater && (this.isSeen || allowance.spareOnce('ask'))) return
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
    this.#cancellation?.allowance.stopTimer()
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
  closeChild(key: object): void {
    const child = this.#children?.get(key)
    if (child === undefined) return
    this.#children!.delete(key)
    for (const wait of [...child]) if (child.remove(wait)) this.add(wait)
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
    const { core } = this.#cell!
    const allowance = new CleanupAllowance(core, () => {
      if (this.cancelWaits(this.isSeen ? ['lock', 'ask'] : ['lock'])) this.noteReported()
    })
    this.#cancellation = { reason, at: core.platform.now(), allowance, isSeen: false }
    const isReported = this.cancelWaits()
    abortSignal?.()
    this.isPending = !isReported || this.#parent !== undefined
  }
  /** Interrupts the present waits of a cancelled scope. Returns true if one of them reports the cancellation. */
  cancelWaits(keptKinds: readonly WaitNode['kind'][] = []): boolean {
    const { reason } = this.#cancellation!
    const waits = [...this].filter(({ kind }) => !keptKinds.includes(kind))
    for (const wait of waits) {
      if (wait.cancel === undefined) wait.abandon(reason)
      else wait.cancel(reason)
      if (wait.sends === true && wait.listed === undefined) this.#slots?.free(wait.chan!, false)
      this.noteSeen()
    }
    // A worker may catch the error of one job's ask or lock, and must still take no other job.
    return waits.some(({ kind, listed }) => kind !== 'ask' && kind !== 'lock' && listed === undefined)
  }
  /** The error for the waits of a cancelled scope. */
  get reason(): Error {
    return this.#cancellation!.reason
  }
  /** True if a stop has reached the goroutine's code in any way: as an error, or through its signal. */
  get isSeen(): boolean {
    return this.#cancellation?.isSeen === true || this.#cell!.extra!.run!.isAbortReceived
  }
  /** Notes that the cancellation, if there is one, has failed an operation. */
  noteSeen(): void {
    if (this.#cancellation !== undefined) this.#cancellation.isSeen = true
  }
  /** Notes that a goroutine has got its stop as the error of a wait. It may then wait as usual. */
  noteReported(): void {
    this.noteSeen()
    this.isPending = false
    this.#cancellation!.allowance.stopTimer()
  }

  /** Notes an operation of a goroutine or a cancellable turn. Returns its rejection if a pending cancellation refuses it. */
  check(operation: Operation, chan?: CountedChannel, value?: unknown): Promise<never> | undefined {
    const { isPending } = this
    if (operation === 'send' || operation === 'offer') {
      if (isPending && !this.#sparesSend(chan!)) return this.#refuse()
      if (operation === 'send') this.noteSend(chan!, value)
      return undefined
    }
    if (operation !== 'take') return !isPending || this.#sparesSleep(operation.sleepMs) ? undefined : this.#refuse()
    if (isPending && chan !== undefined && (chan.isKnownEmpty || this.#mayBorrow(chan))) return this.#refuse()
    const freesSlot = chan !== undefined && this.#slotsIn(chan)?.free(chan, isPending) === true
    if (!isPending) return undefined
    if (!freesSlot) return this.#refuse()
    // Other code may have taken the slot's value, so the wait needs a time limit.
    if (this.#parent === undefined) this.#cancellation!.allowance.spareOnce(chan)
    return undefined
  }
  /** Throws if a pending cancellation refuses a send or receive that does not wait. */
  checkTry(chan: CountedChannel, sends: boolean): void {
    if (!this.isPending || (sends ? !this.#slots?.isNextRound(chan) : this.#slotsIn(chan)?.free(chan, true))) return
    if (this.#parent === undefined) this.noteReported()
    throw this.reason
  }
  noteSend(chan: CountedChannel, value: unknown): void {
    // A turn cannot discard its cancellation to free its slots, so their values may differ.
    this.#slotsIn(chan)?.noteSend(chan, this.#parent === undefined ? value : null, this.#first !== undefined)
  }
  /** Notes that a receive that does not wait has taken a value. `checkTry` has counted that of a cancelled turn. */
  noteTaken(chan: CountedChannel): void {
    if (!this.isPending || this.#parent === undefined) this.#slotsIn(chan)?.free(chan, false)
  }
  #slotsIn({ isQueue }: CountedChannel): HeldSlots | undefined {
    return isQueue ? undefined : (this.#slots ??= new HeldSlots())
  }
  /** A goroutine that knows of no stop may be going on to borrow from a pool that it had filled itself. */
  #mayBorrow(chan: CountedChannel): boolean {
    return this.#slots?.holdsData(chan) === true && !this.isSeen && !this.#cancellation!.allowance.hasSpared(chan)
  }
  #refuse(): Promise<never> {
    const { reason } = this.#cancellation!
    if (this.#parent === undefined) {
      this.noteReported()
      return markHandled(Promise.reject(reason))
    }
    // A turn is refused again and again, and its retry loop must not starve the thread.
    const { core } = this.#cell!
    return markHandled(core.noted(core.platform.yieldToEventLoop(), 'a channel').then(() => Promise.reject(reason)))
  }
  #sparesSend(chan: CountedChannel): boolean {
    if (this.#slots?.isNextRound(chan) === true) return false
    const { allowance } = this.#cancellation!
    return this.#parent !== undefined || allowance.spareOnce(chan) || (this.isSeen && allowance.spareRepeatedSend())
  }
  #sparesSleep(ms: number): boolean {
    return ms < SPARED_MS && this.isSeen && this.#cancellation!.allowance.spareOnce('sleep')
  }
}

/** An operation may not be awaited, and its refusal must not be an unhandled rejection. */
function markHandled(rejection: Promise<never>): Promise<never> {
  rejection.catch(() => {})
  return rejection
}
