// `keyOf(ctx)` and `groupOf(ctx)`: an actor's key, and the handle of its group, through which it reaches the other keys.
//
// Invariant: the handle equals the one that `system.spawn` has returned, so its refs take the same route.
/* oxlint-disable typescript/no-explicit-any -- as in `ctx.self`, only the names of the handlers are known */
import { type AnyBehavior, type Context, type ContextOf, InvalidCall, type Keyed } from '@troupe/actors'
import { ownGroup } from '@troupe/actors/internal'
import { shardProxy } from '../shard-proxy.ts'

/**
 * In a handler of a key's actor: returns the handle of its group, as in `groupOf(ctx).at('bob').tell.deposit(30)`. The
 * compiler checks the handler's name. With the behavior first, `groupOf(account, ctx)`, it also checks arguments and
 * replies. For a behavior that the actor does not run, that is `ctx.group(behavior)`.
 * Throws InvalidCall in an actor that has no key.
 */
export function groupOf<Names extends string>(
  ctx: Context<any, Names>,
): Keyed<{ readonly [N in Names]: (...args: any[]) => any }>
export function groupOf<B extends AnyBehavior>(behavior: B, ctx: NoInfer<ContextOf<B>>): Keyed<B>
export function groupOf(...args: [Context] | [AnyBehavior, Context]): unknown {
  const ctx = args.at(-1) as Context
  const behavior = args.length === 2 ? args[0] : undefined
  const group = ownGroup(ctx, { gateway: shardProxy, host: 'replicated' }, behavior)
  if (group !== undefined) return group
  if (behavior !== undefined) return ctx.group(behavior)
  throw new InvalidCall('groupOf: only the actor of a key has a group; spawn its behavior with sharded(…)')
}

/** In a handler of a key's actor: returns `ctx.key` as a `string`. Throws InvalidCall in an actor that has no key. */
export function keyOf({ key }: Pick<Context, 'key'>): string {
  if (key !== undefined) return key
  throw new InvalidCall('keyOf: this actor has no key; spawn its behavior with sharded(…)')
}
