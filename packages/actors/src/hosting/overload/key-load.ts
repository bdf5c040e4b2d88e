// Connects the routers of stored keys, and the metrics, with a thread's overload guard (persistent/overload.ts). So
// neither loads the code of persistence, nor opens a store.
import type { AnyRef } from '../../api/ref.ts'
import type { ActorRef } from '../../core/actors/ref.ts'
import type { Context } from '../../core/context/context.ts'
import type { Turn } from '../../core/turns/turn.ts'
import { receiver, type Sends } from '../host.ts'

export interface OverloadFigures {
  readonly evictions: number
  /** The numbers of refused asks, by what was short. */
  readonly refusals: { readonly store: number; readonly memory: number }
  /** What was short, if an ask has been refused in the last few seconds. */
  readonly shortage: 'store' | 'memory' | undefined
}
export interface KeyGuard {
  readonly figures: OverloadFigures
  sheds(turn: Turn, group: string, key: string, method: string, actor: ActorRef | undefined): boolean
}

/** By thread. A thread has a guard once it has opened or hosted a persistent group. */
export const keyGuards: WeakMap<object, KeyGuard> = new WeakMap()
/** By thread: the groups whose keys may leave memory early. */
export const evictableGroups: WeakMap<object, Set<string>> = new WeakMap()

/**
 * Lets this thread send `PASSIVATE_IF_IDLE` for the keys of a persistent group when memory is short. Call it in each
 * `started` of the group's router.
 */
export function allowEviction(ctx: Sends, group: string): void {
  const { core } = receiver(ctx)
  evictableGroups.set(core, (evictableGroups.get(core) ?? new Set<string>()).add(group))
}

/**
 * In the router of a persistent group: refuses this turn's ask if the store is too far behind for its deadline, or no
 * memory is left for its key. Returns true if it has. `actor` is the key's actor, if it is awake.
 */
export function shedIfOverloaded(ctx: Sends, group: string, key: string, method: string, actor?: AnyRef): boolean {
  const turn = (ctx as unknown as Context).turn!
  return keyGuards.get(turn.cell.core)?.sheds(turn, group, key, method, actor as ActorRef | undefined) === true
}
