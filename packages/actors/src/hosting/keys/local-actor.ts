// Functions for a host that runs the actors of its keys on its own thread. The host can detect that an actor is
// stopping, hold messages for its successor, and use a scope that still works while its actors stop.
//
// Invariant: a held message keeps its sender, caller and deadline, like a message that is forwarded at once.
import type { AnyRef } from '../../api/ref.ts'
import type { Context as PublicContext } from '../../api/behavior.ts'
import type { ActorRef } from '../../core/actors/ref.ts'
import type { Context } from '../../core/context/context.ts'
import { ActorScope } from '../../core/context/scope.ts'
import { scopeOwner } from '../../core/turns/scope-owner.ts'
import { ASKED } from '../../core/frames/message.ts'
import type { Cell } from '../../core/turns/cell.ts'
import { openTurns } from '../../core/turns/turn.ts'
import { receiver, type Sends } from '../host.ts'
import { localCell } from './local-cell.ts'

/** True if an actor of this thread has stopped or is about to, so that it would not handle a new message. */
export function isEnding(by: Sends, ref: AnyRef): boolean {
  const cell = localCell(by, ref)
  if (cell === undefined) return true
  const { status, extra } = cell
  return status === 'stopping' || status === 'stopped' || extra?.stop !== undefined
}

/** Returns the serial number of the oldest open turn of an actor of this thread, or undefined if it has none. */
export function openTurnOf(by: Sends, ref: AnyRef): number | undefined {
  const cell = localCell(by, ref)
  const turns = cell === undefined ? [] : openTurns(cell)
  return turns.length === 0 ? undefined : turns.reduce((oldest, { serial }) => Math.min(oldest, serial), Infinity)
}

/** Notifies the subscribers of a local actor that its state changed outside its turns, as by a merge of replicas. */
export function refreshLiveAnswers(by: Sends, ref: AnyRef): void {
  localCell(by, ref)?.extra?.feed?.onChangedElsewhere(false)
}

/** The size of the messages that each host holds. */
const heldBytes = new WeakMap<Cell, number>()

/**
 * Like `ctx.forward`, for a receiver that does not exist yet. The turn ends without a reply, and the returned function
 * forwards its message later. As in the arguments of `route`, `method` also encodes the caller's identity. If
 * the host holds more bytes than may wait on the way to a mailbox, the message is refused, and the function does nothing.
 */
export function holdMessage(ctx: Sends): (to: AnyRef, method: string, args: readonly unknown[]) => void {
  const cell = receiver(ctx).cell!
  const turn = (ctx as unknown as Context).turn!
  const { from, bytes } = turn
  const isAsked = (turn.head & ASKED) !== 0
  turn.forwarded()
  const total = (heldBytes.get(cell) ?? 0) + bytes
  if (total > cell.core.platform.transit.bytes) {
    cell.refuse(turn.head, from)
    return () => {}
  }
  heldBytes.set(cell, total)
  return (to, method, args) => {
    heldBytes.set(cell, heldBytes.get(cell)! - bytes)
    ;(to as unknown as ActorRef).sendForward(cell, from, isAsked, method, args)
  }
}

/** The members of an actor's context that work outside a turn: the result of `lastingScope`. */
export type LastingScope = Pick<PublicContext, 'lookup' | 'log' | 'now'>

/**
 * Returns a scope of the calling actor that never throws TurnEnded. A context ends before the actor's children stop,
 * and their `stopping` hooks may still need their parent's clock, log and codec.
 */
export function lastingScope(ctx: Sends): LastingScope {
  return new CellScope(receiver(ctx).cell!) as unknown as LastingScope
}
class CellScope extends ActorScope {
  readonly #cell: Cell
  constructor(cell: Cell) {
    super()
    this.#cell = cell
  }
  [scopeOwner](): Cell {
    return this.#cell
  }
}
