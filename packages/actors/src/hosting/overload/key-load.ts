// Connects the routers of stored keys with their thread's overload guard (persistent/overload.ts). So a router neither
// loads the code of persistence, nor opens a store.
import type { AnyRef } from '../../api/ref.ts'
import type { ActorRef } from '../../core/actors/ref.ts'
import type { Context } from '../../core/context/context.ts'
import type { Turn } from '../../core/turns/turn.ts'
import type { Sends } from '../host.ts'

export interface KeyGuard {
  sheds(turn: Turn, group: string, key: string, actor: ActorRef | undefined): boolean
}

/** By thread. A thread has a guard once it has opened or hosted a persistent group. */
export const keyGuards: WeakMap<object, KeyGuard> = new WeakMap()

/**
 * In `route` of a persistent group's router: refuses this turn's ask if the store is too far behind for its deadline.
 * Returns true if it has. `actor` is the key's actor, if it is awake.
 */
export function shedIfOverloaded(ctx: Sends, group: string, key: string, actor?: AnyRef): boolean {
  const turn = (ctx as unknown as Context).turn!
  return keyGuards.get(turn.cell.core)?.sheds(turn, group, key, actor as ActorRef | undefined) === true
}
