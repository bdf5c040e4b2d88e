// Recognizes the work that a turn has left running when it was taken back, such as the other half of a `Promise.all`.
// Refs and contexts know only their actor, so the turn travels with its work, in the async context.
//
// Invariants:
// - Only hooks, and handlers that may await, are followed. A handler that is known to be synchronous pays nothing.
// - Turns and the store's callbacks start in the system's async context, so they never count as late work.
import type { HeldActors } from '../core/actors/held-actors.ts'
import type { Context } from '../core/context/context.ts'
import { TurnEnded } from '../core/errors.ts'
import type { Cell } from '../core/turns/cell.ts'
import type { Transaction } from './transaction.ts'

/** What the work of one turn carries. It is small, as a socket that the turn opens keeps it alive. */
export class Origin {
  /** The actor, once the turn is taken back. */
  takenBackBy: Cell | undefined = undefined
  isReported = false
  /** Set while the work is part of a transaction over several actors. */
  held: HeldActors | undefined = undefined
}

/** Runs a handler or a hook, so that all work that it starts belongs to the transaction. */
export function follow(cell: Cell, transaction: Transaction, run: () => unknown): unknown {
  const { asyncContext } = cell.core.platform
  return asyncContext === undefined ? run() : asyncContext.run((transaction.origin ??= new Origin()), run)
}

/** Returns the signal that `disown` aborts, unless the running code is the work of another turn. */
export function rollbackSignal(cell: Cell, transaction: Transaction): AbortSignal | undefined {
  const { origin } = transaction
  if (origin !== undefined && origin !== cell.core.platform.asyncContext!.getStore()) return undefined
  return (transaction.offloads ??= new AbortController()).signal
}

/** Cancels the transaction's offloaded calls, and makes all that its work does from now on late. */
export function disown(cell: Cell, { origin, offloads }: Transaction): void {
  offloads?.abort(new TurnEnded('run: its turn was taken back', { ran: 'unknown' }))
  if (origin === undefined) return
  origin.takenBackBy = cell
  ;(cell.context as Context | undefined)?.guard()
}

/** Returns the origin of the running code, if that is a turn which this actor has taken back. */
export function lateOrigin(cell: Cell): Origin | undefined {
  const origin = cell.core.platform.asyncContext?.getStore() as Origin | undefined
  return origin?.takenBackBy === cell ? origin : undefined
}
