// Lets the shard of a persistent group shed load: it refuses asks before it spawns their actors, and gives up idle keys.
import type { AnyBehavior, Context } from '@troupe/actors'
import { keyGate, persistentName } from '@troupe/actors/internal'
import type { GroupSettings } from '../group.ts'
import type { KeyedActor } from './keyed-actor.ts'

type ShardContext = Context<{ readonly live: ReadonlyMap<string, KeyedActor> }, never>

/** Keys leave early only if they would leave some time, and have their state in the store. */
export function offerForEviction(
  ctx: ShardContext,
  inner: AnyBehavior,
  { group, idle, isSingleton }: GroupSettings,
): void {
  if (persistentName(inner) !== undefined) keyGate(ctx, group, idle < Infinity && !isSingleton ? 'evictable' : 'stored')
}

/** For a key without an actor: returns true if the turn's message must wait for room, or is refused. */
export function lacksRoom(ctx: ShardContext, { group, isSingleton }: GroupSettings, key: string): boolean {
  return !isSingleton && keyGate(ctx, group).parks(ctx, key)
}
