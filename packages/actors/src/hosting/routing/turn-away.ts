// Lets a router give up a message for which it can start no actor, without a fault of its own.
import type { Context } from '../../core/context/context.ts'
import { receiver, type Sends } from '../host.ts'

/**
 * Treats this turn's message like one to a stopped actor: it is a dead letter, and an ask fails with ActorStopped and
 * `ran: 'no'`. A Refusal would not do, as callers take it for the actor's own answer.
 */
export function turnAway(ctx: Sends): void {
  const { core, address } = receiver(ctx).cell!
  const turn = (ctx as unknown as Context).turn!
  core.undeliverable(address, turn.head, turn.from, 'stopped', turn.argument)
  turn.forwarded()
}
