// The names of the built-in methods that every actor has besides its handlers. They begin with `~` to avoid clashes.
//
// Invariant: built-in methods are not part of a protocol, because nodes and releases compare protocols.

/** The built-in method that subscribes to an actor's feed of events (core/feeds/feed.ts). */
export const FOLLOW = '~follow'
/** The built-in method that cancels a subscription to an actor's feed of events. */
export const UNFOLLOW = '~unfollow'
/** The built-in method that a publishing actor's death watch calls when a subscriber has ended. */
export const GONE = '~gone'
/** The built-in method through which a subscriber receives the events that another actor publishes. */
export const HEARD = '~heard'
/** The method that delivers a turn's durable events to the actor that stores them. */
export const STORE = '~store'

/**
 * The built-in method that wraps a call which may be a retry. Its first two arguments are a `CallKey` (an idempotency
 * key) and the target handler's name. Only actor groups that deduplicate calls accept it (core/actors/call.ts).
 */
export const ONCE = '~once'
/** The name under which `~once` asks an actor to join a transaction. A handler would change the protocols. */
export const JOIN = '~join'

/** The method that makes a persistent actor read its stored messages. Only persistent behaviors have it. */
export const WAKE = '~wake'
/** True for the built-in messages that are sent again when needed. They are never stored, and never dead letters. */
export const isRetriedMethod = (method: string): boolean =>
  method === FOLLOW || method === UNFOLLOW || method === HEARD || method === WAKE

/**
 * A built-in ask to a keyed actor that no handler sees. Its reply or failure proves that all earlier messages on the
 * same route have arrived.
 */
export const FLUSH = '~flush'
/** An argument of `FLUSH`, which asks the router to passivate the key's actor if it is idle. */
export const PASSIVATE_IF_IDLE = 'idle'
/** Marks a `FLUSH` request by which a key's actor tells its router that it is stopping. The actor's id follows. */
export const KEY_ACTOR_STOPPING = 'ends'
/** The method by which a stopping actor returns a queued message to its shard, with its id and the original call. */
export const RETURNED_MESSAGE_METHOD = '~returned'
/** The key under which a router queues the messages that a stopping actor left unhandled, apart from newer ones. */
export const queueKeyForUnhandledMessages = (key: string): string => `${key}\0returned`

const CALLER_PREFIX = '~as '
/**
 * Returns the method name for calling `handler` with an external caller's identity, such as a signed-in user, as an
 * extra first argument (core/actors/caller.ts).
 */
export const calledAs = (handler: string): string => CALLER_PREFIX + handler
export const hasCaller = (method: string): boolean => method.startsWith(CALLER_PREFIX)
/** Returns a method name without the prefix that marks a message which carries its caller's identity. */
export const handlerIn = (method: string): string => (hasCaller(method) ? method.slice(CALLER_PREFIX.length) : method)
