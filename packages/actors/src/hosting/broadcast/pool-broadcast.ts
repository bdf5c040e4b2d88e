// A call to all members of a pool. It is one ask for each member, which the router forwards like any other. So it stays
// behind the caller's earlier messages, and keeps its sender, identity, deadline and signal.
//
// Invariant: a broadcast settles after all its asks, and says `ran: 'no'` only if no member has run the call.
import { ActorRef } from '../../core/actors/ref.ts'
import { InvalidCall, TroupeError, withRan } from '../../core/errors.ts'
import type { TurnThread } from '../../core/turns/thread.ts'
import { type BroadcastRequest, REFRESH } from '../pool.ts'

export async function broadcastToPool(ref: unknown, method: string, args: unknown[]): Promise<unknown[]> {
  if (!(ref instanceof ActorRef) || !ref.address.protocol.methods.has(REFRESH))
    throw new InvalidCall(
      'broadcast: pass the ref of a pool, which spawn(pool(…)) returns, or a perNode or sharded group',
    )
  const router = ref.ask as unknown as Record<typeof REFRESH, (request: BroadcastRequest) => Promise<unknown>>
  // The caller may change the arguments as soon as this function returns.
  const copies = (ref.address.core as TurnThread).copyFor(args, undefined, `${method}: arguments`) as unknown[]
  const size = (await router[REFRESH]('size')) as number
  const replies = Array.from({ length: size }, (_, slot) => router[REFRESH]([slot, method, copies]))
  const errors = (await Promise.allSettled(replies)).flatMap(reply =>
    reply.status === 'rejected' ? [reply.reason as unknown] : [],
  )
  if (errors.length === 0) return await Promise.all(replies)
  const hasNoneRun = errors.length === size && errors.every(error => error instanceof TroupeError && error.ran === 'no')
  throw withRan(errors[0], hasNoneRun ? 'no' : 'unknown')
}
