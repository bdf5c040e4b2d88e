// The transactions of one activation: at most one is open. It ends by joining the commit queue, or by being taken back.
//
// Invariants:
// - The state, rows, messages, tells and receipt of a transaction reach the store together, or not at all.
// - Its events, plain tells and deferred replies leave after its commit, in order.
// - Taking it back restores the state, and ends what it has started (origin.ts). Its work can send nothing more.
// - What other code sends while it is open, such as a socket's listener, waits with it, and outlives its rollback.
// - Code outside turns that tells or emits gets an implicit transaction, which ends with the running microtask.
import { wasCutOff } from '../api/takes.ts'
import { messageOf, type TroupeError } from '../core/errors.ts'
import { Outbox } from '../core/turns/outbox.ts'
import type { Turn } from '../core/turns/turn.ts'
import type { Row } from '../store/contract.ts'
import { NotStorable } from '../store/errors.ts'
import type { Activation } from './activation.ts'
import { Changes, type Effect } from './changes.ts'
import { NotStored } from './errors.ts'
import type { Delivery } from './messages/inbox.ts'
import { Origin, runningOrigin } from './origin.ts'
import { throwIfRowChangedButNotSaved } from './state/rows.ts'

/** The size limit of a transaction without its state. With the state and pending turns, it fits the store's limit. */
const MAX_TRANSACTION_CHARS = 24 * 2 ** 20

export class Transaction {
  changes = new Changes()
  /** The handler's or hook's turn; undefined for work outside turns. */
  readonly turn: Turn | undefined
  /** The stored message that the turn handles. */
  delivery: Delivery | undefined = undefined
  readonly origin: Origin
  /** For each message that other code has sent meanwhile: a function that sends it again after a rollback. */
  resends: (() => void)[] | undefined = undefined
  /** The rows that the turn has read but not written, keyed by the object that the handler got. */
  readRows: Map<unknown, Row> | undefined = undefined
  /** The error that keeps the transaction from committing, if any. */
  failure: Error | undefined = undefined
  forgets = false
  isImplicit = false

  constructor(turn: Turn | undefined, origin: Origin) {
    this.turn = turn
    this.origin = origin
  }
}

export class Transactions {
  open: Transaction | undefined = undefined
  readonly #activation: Activation

  constructor(activation: Activation) {
    this.#activation = activation
  }

  /** The open turn's transaction, if the running code is not its work. */
  get foreign(): Transaction | undefined {
    const { open } = this
    const { hooks, core } = this.#activation
    return open?.turn !== undefined && hooks.followsWork && runningOrigin(core.platform) !== open.origin
      ? open
      : undefined
  }
  /** Calls `resend` if the open turn is taken back, unless the running code is its work. */
  resendIfForeign(resend: () => void): void {
    const { foreign } = this
    if (foreign !== undefined) (foreign.resends ??= []).push(resend)
  }

  begin(turn: Turn | undefined, origin = new Origin(this.#activation)): Transaction {
    this.endImplicit()
    if (turn !== undefined && (!turn.method.readonly || origin.held !== undefined)) this.#activation.lateChanges?.thaw()
    return (this.open = new Transaction(turn, origin))
  }
  /** Returns the open transaction, or begins an implicit one. */
  current(): Transaction {
    if (this.open !== undefined) return this.open
    const transaction = this.begin(undefined)
    transaction.isImplicit = true
    void Promise.resolve().then(() => this.endImplicit())
    return transaction
  }
  endImplicit(): void {
    if (this.open?.isImplicit !== true) return
    try {
      this.commit(this.open)
    } catch (error) {
      this.#activation.cell.fault(error, 'outside a turn', undefined)
    }
  }

  /** Ends the transaction, and queues its changes. If they cannot be stored, takes it back and throws. */
  commit(transaction: Transaction, endsTurn = true): void {
    const activation = this.#activation
    const { cell, storedState } = activation
    const { changes, turn, forgets } = transaction
    if (this.open !== transaction) return
    try {
      if (transaction.failure !== undefined) throw transaction.failure
      if (transaction.isImplicit) activation.lateChanges?.throwIfStateChangedOutsideTurn()
      else if (turn === undefined) activation.lateChanges?.check()
      if (changes.chars > MAX_TRANSACTION_CHARS)
        throw new NotStorable(
          'the rows, tells and events of a turn',
          '',
          `over ${MAX_TRANSACTION_CHARS} characters long`,
        )
      if (transaction.readRows !== undefined && !forgets) throwIfRowChangedButNotSaved(activation.data, transaction)
      if (forgets) storedState.forget(changes)
      else storedState.save(changes)
    } catch (error) {
      this.abort(transaction, error)
      throw error
    }
    this.open = undefined
    if (endsTurn) activation.lateChanges?.freeze()
    transaction.origin.commit()
    if (forgets) cell.extra!.timers?.forEach(timer => timer.cancel())
    if (forgets) cell.extra!.subscriptions?.forEach(subscription => (subscription.isAwaited = false))
    if (forgets || changes.state !== undefined) activation.isForgotten = forgets
    const publish = cell.extra!.feed?.detach(turn)
    if (publish !== undefined) changes.effects.push(error => error === undefined && publish())
    changes.onSaved?.()
    activation.record(changes)
  }

  /** Takes the transaction back. A stored message that it has handled counts as failed. */
  abort(transaction: Transaction, cause: unknown): void {
    if (this.open !== transaction) return
    const activation = this.#activation
    const { cell, core } = activation
    const { changes, turn, delivery, origin, resends } = transaction
    this.open = undefined
    cell.extra!.feed?.detach(turn)
    origin.takeBack(wasCutOff(cause))
    if (delivery !== undefined) activation.inbox.failed(delivery.message, cause)
    if (changes.effects.length > 0) {
      const error = new NotStored(activation.id, `its turn was taken back: ${messageOf(cause)}`)
      // Later, so that the turn's own asker gets the fault itself.
      core.later(0, () => changes.effects.forEach(effect => effect(error)))
    }
    if (activation.isEnded) return
    try {
      activation.storedState.rollBack()
    } catch (error) {
      return activation.lose(`its state could not be restored: ${messageOf(error)}`)
    }
    for (const resend of resends ?? []) resend()
    this.endImplicit()
  }

  /** Commits the open transaction, and continues it as a new one. The returned function takes only that back. */
  savepoint(): () => void {
    const transaction = this.open
    if (transaction === undefined) return () => {}
    const reopen = (): void => {
      transaction.origin.status = 'open' // The turn goes on.
      transaction.resends = transaction.readRows = transaction.failure = undefined
      this.open = Object.assign(transaction, { changes: new Changes(), forgets: false, delivery: undefined })
    }
    this.commit(transaction, false)
    reopen()
    return () => {
      if (this.open !== transaction) return
      this.abort(transaction, 'its handler has failed')
      this.#activation.lateChanges?.thaw()
      reopen()
    }
  }

  /** Runs the effect after the commit of the open transaction, or else of all that have ended. */
  hold(effect: Effect): void {
    if (this.open === undefined) this.#activation.commits.after(effect)
    else this.open.changes.effects.push(effect)
  }
}

/** The heap overhead of a message that is held until the commit, besides its arguments. */
const UNCOMMITTED_MESSAGE_OVERHEAD_BYTES = 512

/** Holds a persistent actor's plain tells, forwards and deferred replies as effects of its transactions. */
export class TransactionOutbox extends Outbox {
  isBypassed = false
  readonly #activation: Activation

  constructor(activation: Activation) {
    super(activation.cell)
    this.#activation = activation
  }
  override get open(): boolean {
    const activation = this.#activation
    if (this.isBypassed) return false
    const { transactions, commits, hasRunawayTurn } = activation
    return transactions.open !== undefined || !commits.isStored || hasRunawayTurn || activation.isLateWork
  }
  override add(bytes: number, send: () => void, drop?: (error: TroupeError) => void): void {
    const { transactions } = this.#activation
    if (this.#activation.dropsSends()) return drop?.(new NotStored(this.#activation.id, 'its turn was taken back'))
    const effect: Effect = error => (error === undefined ? send() : drop?.(error))
    let isResent = false
    const { budget } = this.#activation.cell.core.platform
    budget.addHeapBytes(bytes + UNCOMMITTED_MESSAGE_OVERHEAD_BYTES)
    transactions.hold(error => {
      budget.addHeapBytes(-bytes - UNCOMMITTED_MESSAGE_OVERHEAD_BYTES)
      if (!isResent) effect(error)
    })
    transactions.resendIfForeign(() => {
      isResent = true
      transactions.hold(effect)
    })
  }
  /** Nothing leaves before its commit, even if the turn waits for an answer. */
  override release(): void {}
}
