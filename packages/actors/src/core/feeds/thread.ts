// The interface that feeds require of their thread, to spawn the listener actor and to schedule renewals.
//
// Invariant: every thread is a Core (core/thread/core.ts) and implements this interface, so the cast in `threadOf` is
// safe.
import type { ThreadFeeds } from './feeds.ts'
import type { ContextThread } from '../context/thread.ts'

export interface FeedThread extends ContextThread {
  readonly core: FeedThread
  readonly feeds: ThreadFeeds
}

/** Returns the per-thread runtime of an actor or a system, cast to the interface that event subscriptions need. */
export function threadOf({ core }: { readonly core: object }): FeedThread {
  return core as FeedThread
}

/** The token by which a pool's router follows its members. Those of subscriptions begin at 1. */
export const ROUTER_TOKEN = 0
