// The names of what every actor can be told beside the handlers of its behavior. They begin with `~`, as no word does.
//
// Invariant: they are no part of a protocol, which earlier releases and other nodes compare. An actor of an earlier
// release has none of them, and says so.

/** What feeds say to each other (core/feeds/feed.ts). */
export const [FOLLOW, UNFOLLOW, GONE, HEARD] = ['~follow', '~unfollow', '~gone', '~heard'] as const
/** What whoever keeps durable events is told: the events of a turn. */
export const STORE = '~store'
/** Nobody misses it once its receiver has ended: whoever follows asks again. */
export const isRepeated = (method: string): boolean => method === FOLLOW || method === UNFOLLOW || method === HEARD

/**
 * A call that may have been made before: its first two arguments are a `CallKey` and the handler that is meant. Only
 * hosts know it whose actors remember calls (core/actors/keyed-ref.ts).
 */
export const ONCE = '~once'

/**
 * An ask to the actor of a key that no actor handles. Its answer, or its failure, says that all messages have arrived
 * that went the same way before it.
 */
export const FLUSH = '~flush'

const AS = '~as '
/** A handler, called with who calls as its first argument (core/actors/caller.ts). */
export const calledAs = (handler: string): string => AS + handler
export const hasCaller = (method: string): boolean => method.startsWith(AS)
/** The handler that is meant, with a caller or without. */
export const handlerIn = (method: string): string => (hasCaller(method) ? method.slice(AS.length) : method)
