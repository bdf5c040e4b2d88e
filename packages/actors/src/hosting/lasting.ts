// What code needs that keeps something in the name of an actor for longer than a turn, such as a lock. For packages;
// programs use what these make.
//
// Invariant: whose name it is, is that of the ref: the actor that holds it, or nobody.
import type { ActorRef } from '../core/actors/ref.ts'
import type { Cell } from '../core/turns/cell.ts'
import { nameOf } from '../core/peers/places.ts'
import type { SimulatedTime } from '../core/platform.ts'
import type { AnyRef, Ref } from '../api/ref.ts'

/**
 * The same ref, whose asks end by their own deadline alone: they are not made for whoever waits for the turn that is
 * open just now.
 */
export function lasting<B>(ref: Ref<B>): Ref<B> {
  const { owner, limits } = ref as unknown as ActorRef
  return (ref as unknown as ActorRef).bound(owner, { ...limits, lasting: true }) as unknown as Ref<B>
}

/**
 * The clock of the system that a ref is of (`clock`), for code that belongs to no actor; undefined where it is of none.
 */
export function clockOf(ref: AnyRef): (() => number) | undefined {
  const platform = (ref as unknown as Partial<ActorRef>).address?.protocol.core.platform
  return platform && (() => platform.awake?.() ?? platform.now())
}

/** The name of the node on which a ref is held; undefined where the process is no node. */
export function localNodeOf(ref: AnyRef): string | undefined {
  const self = (ref as unknown as Partial<ActorRef>).address?.protocol.core.places.self
  return self === undefined || self === '' ? undefined : nameOf(self)
}

/**
 * The time of the simulation that a ref is of, for code that measures time by itself; undefined where it is of none.
 */
export function simulatedTime(ref: AnyRef): SimulatedTime | undefined {
  // a stub has no address
  return (ref as unknown as Partial<ActorRef>).address?.protocol.core.platform.simulated
}

/**
 * Aborted when the present life of the actor that holds the ref is over: by a fault, a stop, or a move, which takes
 * nothing along but state. Undefined where that is no actor, or a goroutine: it has one life, and its code ends in its
 * own time.
 */
export function lifeOf(ref: AnyRef): AbortSignal | undefined {
  const owner = (ref as unknown as ActorRef).owner as Cell | undefined
  if (owner === undefined || owner.extra?.run !== undefined) return undefined
  return (owner.context ??= owner.core.contextOf(owner, undefined)).signal
}
