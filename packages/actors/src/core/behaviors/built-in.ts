// The names of the built-in methods that every actor has besides its handlers. They begin with `~` to avoid clashes.
//
// Invariant: built-in methods are not part of a protocol, because nodes and releases compare protocols.

/** Subscribes to an actor's feed (core/feeds/feed.ts). */
export const FOLLOW = '~follow'
/** Cancels a subscription to an actor's feed. */
export const UNFOLLOW = '~unfollow'
/** The handler that a publisher's watch calls when a subscriber has ended. */
export const GONE = '~gone'
/** Delivers a feed's updates to a subscriber. */
export const HEARD = '~heard'
/** The method that delivers a turn's durable events to the actor that stores them. */
export const STORE = '~store'
/** True for feed messages that subscribers retry. They are not reported as dead letters. */
export const isRetriedFeedMethod = (method: string): boolean =>
  method === FOLLOW || method === UNFOLLOW || method === HEARD

/**
 * The method of a call that may be a retry. Its first two arguments are a `CallKey` and the target handler's name. Only
 * hosts that deduplicate calls accept it (core/actors/keyed-ref.ts).
 */
export const ONCE = '~once'

/**
 * An ask to a key that no handler sees. Its reply or failure proves that all earlier messages on the same route have
 * arrived.
 */
export const FLUSH = '~flush'

const CALLER_PREFIX = '~as '
/** Returns the method name that calls `handler` with the caller as its first argument (core/actors/caller.ts). */
export const calledAs = (handler: string): string => CALLER_PREFIX + handler
export const hasCaller = (method: string): boolean => method.startsWith(CALLER_PREFIX)
/** Returns the handler's name for a method name, without the caller prefix. */
export const handlerIn = (method: string): string => (hasCaller(method) ? method.slice(CALLER_PREFIX.length) : method)
