// A scope lists the waits of some code, so that they can end together. Each actor and goroutine has one. A cancellable
// turn and the turn of a persistent actor get a child of it. docs/actors/cancellation.md has the rules for users.
//
// Invariants:
// - A wait is in one scope from its start until its end. A child that closes leaves its waits to its parent.
// - A cancellation is pending until a wait has reported it. That of a turn stays pending until the turn ends.
// - A pending cancellation keeps the code from taking new work. It spares some other operations, because cleanup in
//   `finally` cannot be told from a loop that goes on. test/cancellation/cleanup.simulation.test.ts has such pairs.
import type { Ask } from '../actors/ask.ts'
import type { RevocableTurn } from '../actors/revocable-turn.ts'
import { TurnEnded } from '../errors.ts'
import type { Cell } from './cell.ts'
import { isOwnWork, type WaitNode } from './waits.ts'

/** How long an operation that a pending stop has spared may wait. */
const SPARED_MS = 500
/** Ends a producer that catches the errors of its aborted signal, and sends them on. */
const MAX_REPEATED_SENDS = 64

/** `take` is a receive, a select with one, a `goAll`, or a sleep that must fail anyway. */
export type Operation = 'take' | 'send' | { readonly sleepMs: number }

interface Cancellation {
  readonly reason: Error
  readonly at: number
  /** What a pending stop has spared so far: the channels of sends, and other kinds of operation. */
  readonly spared: Set<object | 'sleep' | 'ask'>
  repeatsLeft: number
  sparedMs: number
  isSeen: boolean
  clearTimer?: () => void
}

export class CancelScope {
  /** When the latest wait began, to about a second. Infinity if that is not known. */
  since = Infinity
  /** True while a cancellation has yet to be reported. */
  isPending = false
  /** Undefined for the code outside actors. */
  readonly #cell: Cell | undefined
  readonly #parent: CancelScope | undefined
  /** By the ask or the transaction of their turns. */
  #children: Map<object, CancelScope> | undefined = undefined
  #first: WaitNode | undefined = undefined
  #hasWaitEnded = false
  /** For a turn, by channel: its sends less its receives. In a semaphore, these are the slots that it holds. */
  #balances: WeakMap<object, number> | undefined = undefined
  #cancellation: Cancellation | undefined = undefined

  constructor(cell?: Cell, parent?: CancelScope) {
    this.#cell = cell
    this.#parent = parent
  }
  static of(cell: Cell): CancelScope {
    return (cell.ensureExtra().waits ??= new CancelScope(cell))
  }

  // ── waits ───────────────────────────────────────────────────────────────────────────────────────────────────

  get isWaiting(): boolean {
    return this[Symbol.iterator]().some(isOwnWork)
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
    const wait: WaitNode = {
      kind: 'ask',
      listed: undefined,
      prior: undefined,
      later: undefined,
      turn: undefined,
      abandon: () => void wait.listed?.remove(wait),
      cancel: reason => ask.abort(reason, true),
    }
    this.add(wait)
    ask.onSettled(() => wait.listed?.remove(wait))
    if (this.#cancellation === undefined) return
    const { at, reason } = this.#cancellation
    const isLater = this.#parent === undefined && ask.startedAt >= at
    if (isLater && (this.isSeen || this.#spareOnce('ask'))) return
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
    return (this.#hasWaitEnded = true)
  }
  /** Ends all waits for good, or all but plain sends. Returns true if that has cut any work. */
  abandon(error: Error, keepsSends = false): boolean {
    const waits = [...this].filter(wait => !keepsSends || wait.sends !== true)
    for (const wait of waits) wait.abandon(error)
    this.#cancellation?.clearTimer?.()
    return waits.some(isOwnWork)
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
    turn.onRollback(() => {
      if (child.#hasWaitEnded) turn.cannotUndo('channel')
      child.abandon(new TurnEnded('the turn of this wait was taken back'))
      this.closeChild(turn)
    })
    return child
  }

  // ── cancellation ────────────────────────────────────────────────────────────────────────────────────────────

  /** Interrupts the code, which may then clean up. What the listeners of its signal begin is part of that cleanup. */
  cancel(reason: Error, abortSignal?: () => void): void {
    const at = this.#cell!.core.platform.now()
    this.#cancellation = { reason, at, spared: new Set(), repeatsLeft: MAX_REPEATED_SENDS, sparedMs: 0, isSeen: false }
    // Code that runs before this microtask was about to run anyway, as a producer between two sends is. It gets no time.
    void Promise.resolve().then(() => (this.#cancellation!.sparedMs = SPARED_MS))
    const isReported = this.cancelWaits()
    abortSignal?.()
    this.isPending = !isReported || this.#parent !== undefined
  }
  /** Interrupts the present waits of a cancelled scope. Returns true if one of them reports the cancellation. */
  cancelWaits(keepsAsks = false): boolean {
    const { reason } = this.#cancellation!
    const waits = [...this].filter(({ kind }) => !keepsAsks || kind !== 'ask')
    for (const wait of waits) {
      if (wait.sends === true) this.#balances?.delete(wait.chan!)
      if (wait.cancel === undefined) wait.abandon(reason)
      else wait.cancel(reason)
      this.noteSeen()
    }
    // A worker may catch the error of one job's ask, and must still take no other job.
    return waits.some(({ kind, listed }) => kind !== 'ask' && listed === undefined)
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
    this.#cancellation!.clearTimer?.()
  }

  /** Returns the rejection for an operation of a cancelled turn. It may send, and take back what it had sent before. */
  refuseInTurn(operation: Operation, chan: object | undefined): Promise<never> | undefined {
    const balance = (chan && this.#balances?.get(chan)) ?? 0
    if (this.isPending && operation === 'send') return undefined
    if (!this.isPending || balance > 0)
      return void (chan && (this.#balances ??= new WeakMap()).set(chan, balance + (operation === 'send' ? 1 : -1)))
    // A turn is refused again and again, and its retry loop must not starve the thread.
    const { core } = this.#cell!
    const delayed = core.noted(core.platform.yieldToEventLoop(), 'a channel')
    return markHandled(delayed.then(() => Promise.reject(this.#cancellation!.reason)))
  }
  /** Returns the rejection for an operation that meets a goroutine's pending stop, unless that spares it. */
  refuse(operation: Operation, chan: object | undefined): Promise<never> | undefined {
    const cancellation = this.#cancellation!
    const isSpared =
      operation === 'send'
        ? this.#spareOnce(chan!) || (this.isSeen && cancellation.repeatsLeft-- > 0)
        : operation !== 'take' && operation.sleepMs < SPARED_MS && this.isSeen && this.#spareOnce('sleep')
    if (isSpared) return undefined
    this.noteReported()
    return markHandled(Promise.reject(cancellation.reason))
  }
  #spareOnce(key: object | 'sleep' | 'ask'): boolean {
    const cancellation = this.#cancellation!
    if (cancellation.spared.has(key)) return false
    cancellation.spared.add(key)
    cancellation.clearTimer?.()
    cancellation.clearTimer = this.#cell!.core.later(cancellation.sparedMs, () => {
      cancellation.repeatsLeft = 0
      if (this.cancelWaits(this.isSeen)) this.noteReported()
    })
    return true
  }
}

/** An operation may not be awaited, and its refusal must not be an unhandled rejection. */
function markHandled(rejection: Promise<never>): Promise<never> {
  rejection.catch(() => {})
  return rejection
}
