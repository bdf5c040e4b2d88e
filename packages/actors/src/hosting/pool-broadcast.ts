// A call to all members of a pool. It is one ask for each member, which the router forwards like any other. So it stays
// behind the caller's earlier messages, and keeps its sender, identity, deadline and signal.
//
// Invariant: a broadcast settles after all its asks, and says `ran: 'no'` only if no member has run the call.
import type { ArgumentsOf, ProtocolOf, Ref, ReplyOf } from '../api/ref.ts'
import { ActorRef } from '../core/actors/ref.ts'
import { InvalidCall, TroupeError, withRan } from '../core/errors.ts'
import type { TurnThread } from '../core/turns/thread.ts'
import { type BroadcastRequest, REFRESH } from './pool.ts'

type RepliesOf<F> = F extends (...args: never[]) => infer R ? ReplyOf<R>[] : never

/**
 * Asks every member of a pool, and gives their replies: `await broadcast(ref, 'reload', path)`. If some fail, it waits for
 * the others, and rejects with the first member's error. Rejects with InvalidCall if the ref is not a pool's.
 */
export async function broadcast<B, M extends keyof ProtocolOf<B> & string>(
  ref: Ref<B>,
  method: M,
  ...args: ArgumentsOf<B, M>
): Promise<RepliesOf<ProtocolOf<B>[M]>> {
  if (!(ref instanceof ActorRef) || !ref.address.protocol.methods.has(REFRESH))
    throw new InvalidCall('broadcast: pass the ref of a pool, which spawn(pool(…)) returns')
  const router = ref.ask as unknown as Record<typeof REFRESH, (request: BroadcastRequest) => Promise<unknown>>
  // The caller may change the arguments as soon as this function returns.
  const copies = (ref.address.core as TurnThread).copyFor(args, undefined, `${method}: arguments`) as unknown[]
  const size = (await router[REFRESH]('size')) as number
  const replies = Array.from({ length: size }, (_, slot) => router[REFRESH]([slot, method, copies]))
  const errors = (await Promise.allSettled(replies)).flatMap(reply =>
    reply.status === 'rejected' ? [reply.reason as unknown] : [],
  )
  if (errors.length === 0) return (await Promise.all(replies)) as RepliesOf<ProtocolOf<B>[M]>
  const hasNoneRun = errors.length === size && errors.every(error => error instanceof TroupeError && error.ran === 'no')
  throw withRan(errors[0], hasNoneRun ? 'no' : 'unknown')
}
