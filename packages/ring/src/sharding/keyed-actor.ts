// The actor of a key as its shard knows it, and the messages that wait for it.
//
// Invariants: while it ends none goes to it. Those that are held go on in the order in which they have come, before any
// that comes later.
import type { Ref } from '@troupe/actors'

/** A ref of which no method is known. */
export type UntypedRef = Ref<Record<string, (...args: unknown[]) => unknown>>

/** The actor of a key: this shard's child, or, where the behavior has a host of its own, whatever that has opened. */
export interface KeyedActor {
  child: UntypedRef
  isHosted: boolean
  /** Its host has been told which key it is the actor of. */
  isNamed: boolean
  /** While it is passivated: its state was asked for, or its end was heard first. */
  resting?: 'asked' | 'ended' | undefined
  /** ms since 1970 */
  used: number
  /** It has been told to end. */
  ending: boolean
  /** How many messages are held, or have not gone yet though they may. */
  waiting: number
  /** Settles with its end, for those that are held. */
  gone: PromiseWithResolvers<void> | undefined
}

/** It takes messages: those that are held first. */
export function resume(actor: KeyedActor): void {
  const { gone } = actor
  Object.assign(actor, { ending: false, gone: undefined })
  gone?.resolve()
}

/** Runs it behind those that are held already, once the key's actor is one that takes messages. */
export async function whenResumed<T>(actor: KeyedActor, run: () => T): Promise<Awaited<T>> {
  actor.waiting++
  if (!actor.ending) await Promise.resolve()
  while (actor.ending) await (actor.gone ??= Promise.withResolvers()).promise
  // before anything else has a turn: nothing may come between
  actor.waiting--
  return await run()
}
