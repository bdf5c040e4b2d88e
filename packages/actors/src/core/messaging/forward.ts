// `ctx.forward`: passes a turn's message to another actor, which then replies to the asker.
//
// Invariants:
// - The message keeps its sender, caller, deadline, call chain and abort signal.
// - After the forward, the asker does not wait for the forwarding turn.
// - Forwarded messages stay in order with the forwarding actor's tells (Messaging.forward).
// - An invalid forward throws before the message is sent, so the turn can still reply.
import { inMessage } from '../actors/display-names.ts'
import { ActorRef } from '../actors/ref.ts'
import { calledAs, hasCaller } from '../behaviors/built-in.ts'
import type { Cell } from '../turns/cell.ts'
import { InvalidCall } from '../errors.ts'
import { ASKED, UNBOUND } from '../frames/message.ts'
import type { Turn } from '../turns/turn.ts'

/**
 * Forwards the turn's message. With `isHandedOver`, `args` come from that message and the actor keeps none of them, so
 * they need no copy. Throws InvalidCall or NotSendable.
 */
export function forward(
  cell: Cell,
  turn: Turn | undefined,
  ref: unknown,
  method: unknown,
  args: unknown[],
  isHandedOver = false,
): void {
  if (!(ref instanceof ActorRef)) throw invalidForward(cell, 'needs a ref: forward(ref, method, ...args)')
  if (typeof method !== 'string')
    throw invalidForward(cell, 'needs the name of a method: forward(ref, method, ...args)')
  if (turn === undefined || turn.ended || turn.after !== undefined) {
    throw invalidForward(cell, 'works only in a handler, before it has ended')
  }
  if (turn.fate === 'forwarded') throw alreadyForwarded(cell)
  if (turn.fate === 'later')
    throw invalidForward(cell, 'does not work after ctx.later(): that reply is given by whoever holds it')
  if (ref.address.equals(cell.address))
    throw invalidForward(cell, 'cannot go to the actor itself: the message would come back for ever')
  const givenBytes = isHandedOver && (turn.head & UNBOUND) !== 0 ? turn.bytes : undefined
  const asked = (turn.head & ASKED) !== 0
  const caller = ref.limits?.caller ?? turn.caller
  if (caller === undefined || hasCaller(method)) ref.sendForward(cell, turn.from, asked, method, args, givenBytes)
  else ref.sendForward(cell, turn.from, asked, calledAs(method), [caller, ...args])
  turn.forwarded()
}

function invalidForward({ address: { id } }: Cell, why: string): InvalidCall {
  return new InvalidCall(`${inMessage(id)}: forward ${why}`, { actor: id })
}

/** Builds the error for an attempt to answer a message that has already been forwarded. */
export function alreadyForwarded({ address: { id } }: Cell): InvalidCall {
  return new InvalidCall(`${inMessage(id)}: this message has been forwarded already, so another actor answers it`, {
    actor: id,
  })
}
