// Durable events, for hosts that reply through `ctx.later()` in the place of the behavior that they wrap.
//
// A turn's own reply waits until its durable events are stored. A late reply does not, so such a host waits here first.
import type { Context } from '../api/behavior.ts'
import type { Context as CoreContext } from '../core/context/context.ts'
import { host } from '../core/context/scope.ts'
import { isPromise } from '../core/turns/turns.ts'

/**
 * Returns a handler's result once the durable events that it has emitted are stored. The result comes back as it is if it
 * is no promise and there are no such events. The promise rejects if the store refuses them.
 */
export function afterEventsStored(ctx: Context, result: unknown): unknown {
  if (isPromise(result)) return result.then(value => afterEventsStored(ctx, value))
  const context = ctx as unknown as CoreContext
  const storing = context[host]().extra?.feed?.store(context.turn)
  return storing === undefined ? result : storing.then(() => result)
}
