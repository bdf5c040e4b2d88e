// A shard's record of one key's actor, and the messages held for that actor.
//
// Invariants:
// - No message is delivered to an actor that is stopping.
// - Held messages are delivered in arrival order, before any later message.
import type { Ref } from '@troupe/actors'

/** A ref whose methods are not known at compile time. */
export type UntypedRef = Ref<Record<string, (...args: unknown[]) => unknown>>

/**
 * A shard's record of one key's actor: a child of the shard, or the ref of an actor that a wrapper such as `replicated`
 * runs. Most fields move between nodes with the shard, so their names are fixed.
 */
export interface KeyedActor {
  child: UntypedRef
  isHosted: boolean
  /**
   * Set during passivation: 'asked' once the state is requested, 'ended' if the actor stopped before the state arrived.
   */
  resting?: 'asked' | 'ended' | undefined
  /** When the actor was last used, in ms since 1970. The shard passivates actors that have been idle for too long. */
  used: number
  /** True while the actor takes no messages: it is stopping, or it is a replicated actor that is still starting. */
  ending: boolean
  /** How many messages the shard holds back for this actor, including those that are released but not delivered yet. */
  waiting: number
  /** Held messages wait for this promise, which settles when the key has an actor that takes messages again. */
  gone: PromiseWithResolvers<void> | undefined
}

/** Marks the actor as taking messages again, and releases the held messages first. */
export function resume(actor: KeyedActor): void {
  const { gone } = actor
  Object.assign(actor, { ending: false, gone: undefined })
  gone?.resolve()
}

/** Calls `run` once the key's actor takes messages, after the messages that are already held. */
export async function whenResumed<T>(actor: KeyedActor, run: () => T): Promise<Awaited<T>> {
  actor.waiting++
  if (!actor.ending) await Promise.resolve()
  while (actor.ending) await (actor.gone ??= Promise.withResolvers()).promise
  // synchronous with `run`, so that no other message can overtake this one
  actor.waiting--
  return await run()
}
