// `ctx.forward`: the message of a turn goes on to another actor, which answers whoever has asked.
//
// Invariants: sender, caller, deadline, call chain and abort stay those of the message, and from then on nobody waits
// for the turn that has forwarded it. What one actor forwards to another goes the way of its tells, in one order with
// them: into a mailbox of this thread, or as a frame that is routed in the name of the thread that has asked
// (Messaging.forward). Whatever is wrong with the call is thrown before the message has gone, so it is still this
// turn's to answer.
import { ActorRef } from '../actors/ref.ts'
import { calledAs, hasCaller } from '../behaviors/built-in.ts'
import type { Cell } from '../turns/cell.ts'
import { InvalidCall } from '../errors.ts'
import { ASKED, UNBOUND } from '../frames/message.ts'
import type { Turn } from '../turns/turn.ts'

/** `isGiven`: `args` are of the turn's message, and the actor keeps none of them. Throws InvalidCall or NotSendable. */
export function forward(
  cell: Cell,
  turn: Turn | undefined,
  ref: unknown,
  method: unknown,
  args: unknown[],
  isGiven = false,
): void {
  if (!(ref instanceof ActorRef)) throw wrong(cell, 'needs a ref: forward(ref, method, ...args)')
  if (typeof method !== 'string') throw wrong(cell, 'needs the name of a method: forward(ref, method, ...args)')
  if (turn === undefined || turn.ended || turn.after !== undefined) {
    throw wrong(cell, 'works only in a handler, before it has ended')
  }
  if (turn.fate === 'forwarded') throw answeredElsewhere(cell)
  if (turn.fate === 'later')
    throw wrong(cell, 'does not work after ctx.later(): that reply is given by whoever holds it')
  if (ref.address.equals(cell.address))
    throw wrong(cell, 'cannot go to the actor itself: the message would come back for ever')
  const givenBytes = isGiven && (turn.head & UNBOUND) !== 0 ? turn.bytes : undefined
  const asked = (turn.head & ASKED) !== 0
  const caller = ref.limits?.caller ?? turn.caller
  if (caller === undefined || hasCaller(method)) ref.sendForward(cell, turn.from, asked, method, args, givenBytes)
  else ref.sendForward(cell, turn.from, asked, calledAs(method), [caller, ...args])
  turn.forwarded()
}

function wrong({ address: { id } }: Cell, why: string): InvalidCall {
  return new InvalidCall(`${id}: forward ${why}`, { actor: id })
}

/** The turn's message is another actor's to answer by now. */
export function answeredElsewhere({ address: { id } }: Cell): InvalidCall {
  return new InvalidCall(`${id}: this message has been forwarded already, so another actor answers it`, { actor: id })
}
