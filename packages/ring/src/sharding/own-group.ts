// `groupOf(ctx)`: the handle of a key's own group, through which its actor reaches the other keys.
//
// Invariant: the handle equals the one that `system.spawn` has returned, so its refs take the same route.
/* oxlint-disable typescript/no-explicit-any -- as in `ctx.self`, only the names of the handlers are known */
import { type AnyBehavior, type Context, type ContextOf, InvalidCall, type Keyed } from '@troupe/actors'
import { ownGroup } from '@troupe/actors/hosting'
import { shardProxy } from './shard-proxy.ts'

/**
 * In a handler of a key's actor: returns the handle of its group, as in `groupOf(ctx).at('bob').tell.deposit(30)`. The
 * compiler checks the handler's name. With the behavior first, `groupOf(account, ctx)`, it also checks arguments and
 * replies. Throws InvalidCall in an actor that has no key.
 */
export function groupOf<Names extends string>(
  ctx: Context<any, Names>,
): Keyed<{ readonly [N in Names]: (...args: any[]) => any }>
export function groupOf<B extends AnyBehavior>(behavior: B, ctx: NoInfer<ContextOf<B>>): Keyed<B>
export function groupOf(...args: [Context] | [AnyBehavior, Context]): unknown {
  const ctx = args.at(-1) as Context
  const group = ownGroup(ctx, { gateway: shardProxy, host: 'replicated' })
  if (group !== undefined) return group
  throw new InvalidCall('groupOf: only the actor of a key has a group; spawn its behavior with sharded(…)')
}
