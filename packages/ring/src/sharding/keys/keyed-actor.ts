// A shard's record of one key's actor.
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
   * Set during passivation: 'asked' once the state is requested, 'ending' or 'ended' if the actor stops before the
   * state arrives.
   */
  resting?: 'asked' | 'ending' | 'ended' | undefined
  /** When the actor was last used, in ms since 1970. The shard passivates actors that have been idle for too long. */
  used: number
  /** True while the actor takes no messages: it is stopping, or it is a replicated actor that is still starting. */
  ending: boolean
}
