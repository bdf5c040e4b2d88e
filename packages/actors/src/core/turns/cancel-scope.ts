// A scope lists the waits of some code, so that they can end together. Each actor and goroutine has one. A cancellable
// turn and the turn of a persistent actor get a child of it. docs/actors/cancellation.md has the rules for users.
//
// Invariants:
// - A wait is in one scope from its start until its end. A child that closes leaves its waits to its parent.
// - A cancellation is pending until a wait has reported it. That of a turn stays pending until the turn ends.
// - A pending cancellation rejects each operation that could take new work. It spares the others for a moment, because
//   cleanup in `finally` cannot be told from a loop that goes on.
import type { Ask } from '../actors/ask.ts'
import type { RevocableTurn } from '../actors/revocable-turn.ts'
import { TurnEnded } from '../errors.ts'
import type { Cell } from './cell.ts'
import { isOwnWork, type WaitNode } from './waits.ts'

/** A pending cancellation spares operations for this long from the first one, and only this many. */
const SPARED_MS = 500
const MAX_SPARED_OPERATIONS = 64

/** `take` is a receive, a select with one, a `goAll`, or a sleep that must fail anyway. `give` is a send or an ask. */
export type Operation = 'take' | 'give' | 'sleep'

interface Cancellation {
  readonly reason: Error
  readonly at: number
  operationsLeft: number
  sparedMs: number
  sparesSleeps: boolean
  clearTimer?: () => void
}

export class CancelScope {
  /** When the latest wait began, to about a second. Infinity if that is not known. */
  since = Infinity
  /** True while operations must pass `refuse`. */
  isPending = false
  /** Undefined for the code outside actors. */
  readonly #cell: Cell | undefined
  readonly #parent: CancelScope | undefined
  /** By the ask or the transaction of their turns. */
  #children: Map<object, CancelScope> | undefined = undefined
  #first: WaitNode | undefined = undefined
  #hasWaitEnded = false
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
    const isCleanup = this.#parent === undefined && ask.startedAt >= at && (!this.isPending || this.#trySpare())
    if (!isCleanup) ask.abort(reason, true)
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
    child.#cancellation?.clearTimer?.()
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

  /** Interrupts the code, which may then clean up. Call it before aborting the code's signal. */
  cancel(reason: Error): void {
    const at = this.#cell!.core.platform.now()
    const cancellation = { reason, at, operationsLeft: MAX_SPARED_OPERATIONS, sparedMs: 0, sparesSleeps: false }
    // Code that runs before this microtask was about to run anyway, as a producer between two sends is. It gets no time.
    void Promise.resolve().then(() => (cancellation.sparedMs = SPARED_MS))
    this.#cancellation = cancellation
    this.isPending = true
    this.cancelWaits()
  }
  /** Interrupts the present waits of a cancelled scope. */
  cancelWaits(): void {
    const cancellation = this.#cancellation!
    for (const wait of [...this]) {
      if (wait.cancel === undefined) wait.abandon(cancellation.reason)
      else wait.cancel(cancellation.reason)
      // A worker may catch the error of one job's ask, and must still take no other job.
      if (wait.kind === 'ask') cancellation.sparesSleeps = true
      else if (wait.listed === undefined) this.noteReported()
    }
  }
  /** Notes that the code has got the cancellation as an error. A goroutine may then wait as usual. */
  noteReported(): void {
    if (this.#parent !== undefined) return
    this.isPending = false
    this.#cancellation!.clearTimer?.()
  }
  /** Returns the rejection for an operation that meets a pending cancellation, unless that spares it. */
  refuse(operation: Operation): Promise<never> | undefined {
    const { reason, sparesSleeps } = this.#cancellation!
    if ((operation === 'give' || (operation === 'sleep' && sparesSleeps)) && this.#trySpare()) return undefined
    this.noteReported()
    const { core } = this.#cell!
    // A turn is refused again and again, and its retry loop must not starve the thread.
    const delayed = this.isPending && core.noted(core.platform.yieldToEventLoop(), 'a channel')
    const rejection = delayed ? delayed.then(() => Promise.reject(reason)) : Promise.reject(reason)
    rejection.catch(() => {}) // The operation may not be awaited. Avoid an unhandled rejection.
    return rejection
  }
  #trySpare(): boolean {
    const cancellation = this.#cancellation!
    cancellation.clearTimer ??= this.#cell!.core.later(cancellation.sparedMs, () => {
      cancellation.operationsLeft = 0
      this.cancelWaits()
    })
    return cancellation.operationsLeft-- > 0
  }
}
