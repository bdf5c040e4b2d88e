// The channel operations that one actor's code is waiting for, so that they can be rejected when its incarnation ends.
// The list is intrusive, because adding and removing a wait is the whole cost of a rendezvous.
//
// Invariant: a wait is in its owner's list from its start until its end. The order does not matter.
import type { RevocableTurn } from '../actors/revocable-turn.ts'
import type { Cell } from './cell.ts'
import { TurnEnded, WorkCut } from '../errors.ts'

/** The error message for work that is cut off when its actor's incarnation ends. */
export const INCARNATION_ENDED = 'the actor has stopped, or its turn took too long'

/** Builds the error for work that needs the `ctx` of an actor that has moved. */
export function movedOnError(): TurnEnded {
  const cause = new WorkCut('the work did not end in time for a move or an upgrade', { ran: 'unknown' })
  return new TurnEnded('this context is no longer valid: its actor has moved; a move waits only for piped work', {
    cause,
  })
}

/** A pending channel operation or sleep, as a node in its actor's linked list of waits. */
export interface WaitNode {
  listed: Waits | undefined
  prior: WaitNode | undefined
  later: WaitNode | undefined
  readonly sends?: boolean
  /** True for the wait of `goAll`. */
  readonly isGroup?: boolean
  /** Rejects the wait because its owner is stopping or has ended. */
  abandon(error: Error): void
}

export class Waits {
  #first: WaitNode | undefined = undefined
  /**
   * The error of a stop request that found no pending wait. The actor's next channel operation rejects with it, once.
   */
  due: Error | undefined = undefined

  /** When the latest wait began, to about a second. Infinity if that is not known. */
  since = Infinity
  /** Set by a move that waits for the actor's work. Called when the last wait has ended. */
  onEmpty: (() => void) | undefined = undefined

  /** Set for a persistent actor, whose waits end with the rollback of their turn. */
  owner: Cell | undefined = undefined
  /** The open turn's latest wait. The next one takes its place once it has ended, so that a loop keeps no list. */
  #latest: { readonly turn: RevocableTurn; wait: WaitNode } | undefined = undefined

  get isWaiting(): boolean {
    return this.#first !== undefined
  }

  *[Symbol.iterator](): Iterator<WaitNode> {
    for (let wait = this.#first; wait !== undefined; wait = wait.later) yield wait
  }

  add(wait: WaitNode): void {
    const first = this.#first
    wait.listed = this
    wait.later = first
    if (first !== undefined) first.prior = wait
    this.#first = wait
    const turn = this.owner?.extra!.transactions!.ownTurn()
    if (turn !== undefined) this.#endWithRollback(wait, turn)
  }
  #endWithRollback(wait: WaitNode, turn: RevocableTurn): void {
    const latest = this.#latest
    if (latest?.turn === turn && latest.wait.listed !== this) {
      latest.wait = wait
      return turn.cannotUndo('channel')
    }
    const entry = (this.#latest = { turn, wait })
    turn.onCommit(() => (this.#latest = undefined))
    turn.onRollback(() => {
      this.#latest = undefined
      if (entry.wait.listed === this) entry.wait.abandon(new TurnEnded('the turn of this wait was taken back'))
      else turn.cannotUndo('channel')
    })
  }

  /** Removes a wait. Returns false if it was not in this list. */
  remove(wait: WaitNode): boolean {
    if (wait.listed !== this) return false
    const { prior, later } = wait
    if (prior === undefined) this.#first = later
    else prior.later = later
    if (later !== undefined) later.prior = prior
    wait.listed = wait.prior = wait.later = undefined
    if (this.#first === undefined) this.onEmpty?.()
    return true
  }

  /** Rejects all waits, or all but plain sends. Returns true if there were any. */
  abandon(error: Error, keepsSends = false): boolean {
    const all: WaitNode[] = []
    for (let wait = this.#first; wait !== undefined; wait = wait.later)
      if (!keepsSends || wait.sends !== true) all.push(wait)
    for (const wait of all) wait.abandon(error)
    return all.length > 0
  }

  takeDue(): Promise<never> | undefined {
    const { due } = this
    if (due === undefined) return undefined
    this.due = undefined
    const rejection = Promise.reject(due)
    rejection.catch(() => {}) // The operation may not be awaited. Avoid an unhandled rejection.
    return rejection
  }
}

/** Rejects all channel operations that an actor is waiting for. Returns true if there were any. */
export function abandon(cell: Cell, error: Error): boolean {
  return cell.extra?.waits?.abandon(error) === true
}
