// A shard's part in `broadcast`: which of its keys get the call.
//
// Invariants:
// - A key counts as awake if it has an actor, or if earlier messages wait for one.
// - The call does not count as use of a key, or regular broadcasts would keep all keys in memory.
import type { Context } from '@troupe/actors'
import { isGone } from '@troupe/actors/hosting'
import { fanOut, keyGate, queueKeyForUnhandledMessages } from '@troupe/actors/internal'
import type { KeyedActor, UntypedRef } from './keyed-actor.ts'

type ShardContext = Context<{ readonly live: ReadonlyMap<string, KeyedActor> }, never>

/** Passes a broadcast on to the shard's awake keys. `call` is a method and its arguments. */
export function broadcastToActiveKeyActors(ctx: ShardContext, group: string, call: unknown[]): unknown {
  const { live } = ctx.state
  const gate = keyGate(ctx, group)
  const waking = [...gate.keysWithParkedMessages()].filter(
    key => !live.has(key) && !key.endsWith(queueKeyForUnhandledMessages('')),
  )
  const actorOf = (key: string): UntypedRef | undefined => {
    const actor = gate.hasMessagesInOverflowQueue ? undefined : live.get(key)
    return actor === undefined || actor.ending || isGone(ctx, actor.child) ? undefined : actor.child
  }
  return fanOut(ctx, [...live.keys(), ...waking], call, actorOf, [ctx.self.id])
}
