// Lets a router forward a message without copying its arguments again.
//
// Invariant: the receiver gets the same values as from `ctx.forward`. Arguments that contain refs or other class
// instances are still copied, because those objects are bound to the actor that holds them.
import type { AnyRef } from '../../api/ref.ts'
import type { Context } from '../../core/context/context.ts'
import { forward } from '../../core/messaging/forward.ts'
import { receiver, type Sends } from '../host.ts'

/**
 * Like `ctx.forward(to, method, ...args)`, but an actor on this thread gets the arguments themselves, and no copy. They
 * must be arguments of this turn's message, unchanged, and the calling actor must keep nothing of them.
 */
export function handOver(ctx: Sends, to: AnyRef, method: string, args: unknown[]): void {
  forward(receiver(ctx).cell!, (ctx as unknown as Context).turn, to, method, args, true)
}
