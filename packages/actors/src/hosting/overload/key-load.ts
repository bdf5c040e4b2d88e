// Connects the routers of stored keys, and the metrics, with a thread's overload guard (persistent/overload.ts). So
// neither loads the code of persistence, nor opens a store.
import type { AnyRef } from '../../api/ref.ts'
import type { ActorRef } from '../../core/actors/ref.ts'
import type { Context } from '../../core/context/context.ts'
import type { Turn } from '../../core/turns/turn.ts'
import type { Sends } from '../host.ts'
import { keyMemories } from './key-memory.ts'

export interface OverloadFigures {
  readonly evictions: number
  /** The numbers of refused asks, by what was short. */
  readonly refusals: { readonly store: number; readonly memory: number }
  /** What was short, if an ask has been refused in the last few seconds. */
  readonly shortage: 'store' | 'memory' | undefined
}
export interface KeyGuard {
  readonly figures: { readonly refusals: number; readonly shortage: 'store' | undefined }
  sheds(turn: Turn, group: string, key: string, method: string, actor: ActorRef | undefined): boolean
}

/** By thread. A thread has a guard once it has opened or hosted a persistent group. */
export const keyGuards: WeakMap<object, KeyGuard> = new WeakMap()

/** How long the dashboard shows a shortage after the last refusal. */
export const REPORTED_MS = 10_000

/** Returns undefined for a thread that has no keys. */
export function overloadFigures(core: object): OverloadFigures | undefined {
  const memory = keyMemories.get(core)
  if (memory === undefined) return undefined
  const { awake, refusals, shortAt } = memory
  const guard = keyGuards.get(core)?.figures
  return {
    evictions: awake.evictions,
    refusals: { ...refusals, store: refusals.store + (guard?.refusals ?? 0) },
    shortage: memory.core.platform.now() - shortAt < REPORTED_MS ? 'memory' : guard?.shortage,
  }
}

/**
 * In the router of a persistent group: refuses this turn's ask if the store is too far behind for its deadline.
 * Returns true if it has. `actor` is the key's actor, if it is awake.
 */
export function shedIfOverloaded(ctx: Sends, group: string, key: string, method: string, actor?: AnyRef): boolean {
  const turn = (ctx as unknown as Context).turn!
  return keyGuards.get(turn.cell.core)?.sheds(turn, group, key, method, actor as ActorRef | undefined) === true
}
