// Functions for packages that hold something on behalf of an actor for longer than a turn, such as a lock.
//
// Invariant: the ref decides on whose behalf that is: the actor that holds the ref, or no actor.
import type { ActorRef } from '../core/actors/ref.ts'
import type { Core } from '../core/thread/core.ts'
import type { Cell } from '../core/turns/cell.ts'
import { supports } from '../core/peers/release.ts'
import { nameOf } from '../core/peers/thread-ids.ts'
import type { SimulatedTime } from '../core/platform.ts'
import type { AnyRef, Ref } from '../api/ref.ts'
import { beginWork, endWork } from '../core/turns/under-way.ts'

/**
 * Returns a copy of the ref whose asks end only at their own deadline. They do not end with the ask that the current
 * turn handles. In a persistent actor, its messages are not taken back with the turn.
 */
export function detached<B>(ref: Ref<B>): Ref<B> {
  const { owner, limits } = ref as unknown as ActorRef
  return (ref as unknown as ActorRef).bound(owner, { ...limits, lasting: true }) as unknown as Ref<B>
}

/**
 * Returns the `clock` of the ref's system, for code outside actors. Returns undefined if the ref belongs to no system.
 */
export function clockOf(ref: AnyRef): (() => number) | undefined {
  const platform = (ref as unknown as Partial<ActorRef>).address?.protocol.core.platform
  return platform && (() => platform.awake?.() ?? platform.now())
}

/** Returns the name of the node on which the ref is held, or undefined if this process is not a cluster node. */
export function localNodeOf(ref: AnyRef): string | undefined {
  const self = (ref as unknown as Partial<ActorRef>).address?.protocol.core.threadIds.self
  return self === undefined || self === '' ? undefined : nameOf(self)
}

/** True if all nodes that host actors in the cluster of the ref's system have the feature. */
export function allSupport(ref: AnyRef, feature: Parameters<typeof supports>[1]): boolean {
  const core = (ref as unknown as Partial<ActorRef>).address?.protocol.core as Core | undefined
  return core?.sites.all.every(({ release }) => supports(release, feature)) ?? true
}

/**
 * Returns the id and `ctx.signal` of the actor or goroutine that holds the ref. Undefined for other code.
 * `isInterleaved` tells later code whether the handler that runs now is still open, and may be another than its own.
 */
export function holderOf(
  ref: AnyRef,
): { readonly id: string; readonly signal: AbortSignal; readonly isInterleaved: () => boolean } | undefined {
  const owner = (ref as unknown as ActorRef).owner as Cell | undefined
  if (owner === undefined) return undefined
  const { current: turn, extra } = owner
  const isAmbiguous = turn === undefined && Boolean(extra?.concurrentTurns?.size)
  const serial = turn?.serial // Calls that end at once reuse one Turn.
  return {
    id: owner.address.id,
    signal: (owner.context ??= owner.core.contextOf(owner, undefined)).lifeSignal,
    isInterleaved: () => isAmbiguous || (turn?.ended === false && turn.serial === serial && turn !== owner.current),
  }
}

/**
 * Returns the simulated clock of the ref's system, for code that measures time itself. Undefined outside simulations.
 */
export function simulatedTime(ref: AnyRef): SimulatedTime | undefined {
  // a stub has no address
  return (ref as unknown as Partial<ActorRef>).address?.protocol.core.platform.simulated
}

/**
 * Returns a signal that is aborted when the current incarnation of the ref's holder ends: by a fault, a stop, or a
 * move, which carries only the state. Returns undefined if the holder is not an actor. That includes goroutines, which
 * have a single incarnation and finish their own code. In a persistent actor, the rollback of the calling turn
 * aborts it, too.
 */
export function lifeOf(ref: AnyRef): AbortSignal | undefined {
  const owner = (ref as unknown as ActorRef).owner as Cell | undefined
  if (owner === undefined || owner.extra?.run !== undefined) return undefined
  const { lifeSignal: signal } = (owner.context ??= owner.core.contextOf(owner, undefined))
  const turn = owner.extra?.transactions?.ownTurn()
  return turn === undefined ? signal : AbortSignal.any([signal, turn.signal])
}

/**
 * Records that the ref's holder holds or awaits a lock, until the returned function is called. Moves wait for that, and
 * the actor is not idle. Returns undefined if the holder is not an actor.
 */
export function trackLock(ref: AnyRef): (() => void) | undefined {
  const owner = (ref as unknown as ActorRef).owner as Cell | undefined
  if (owner === undefined || owner.extra?.run !== undefined) return undefined
  const work = beginWork(owner.core, owner, 'lock')
  return () => void endWork(work)
}
