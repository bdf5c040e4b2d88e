// The types that a page and its server share: what a door shows of an actor, and what a client makes of that.
//
// Invariants: the type of a door is plain: functions of plain data, with no schema, context or state in it, so that a
// page's compiler reads no server code but its data types. No type recurses into data, and a method's types are
// computed when somebody looks at that method. Nothing here exists at run time.
import type { Ran } from './refusal.ts'

/** Ends what the call that returned it has started, such as a feed. */
export type Stop = () => void

/** The handlers and events of an actor, or of all keys of a group, that can be used from outside. `door` makes it. */
export interface Door<Calls, Reads, Events, Kind extends 'one' | 'keyed'> {
  readonly '~door': { readonly calls: Calls; readonly reads: Reads; readonly events: Events; readonly kind: Kind }
}
// with `any` in it, what a door leaves out would be inferred from here
/** A door of any kind. */
export interface AnyDoor {
  readonly '~door': unknown
}

/** `'open'`: it is up to date. `'waiting'`: it is interrupted, and will be tried again. `'refused'`: it will not. */
export type FeedState = 'open' | 'waiting' | 'refused'

/** The options of `remote.with(…)`, for its calls and feeds. */
export interface CallOptions {
  /** How long to wait for a reply, in ms. @default 5,000 */
  deadline?: number
  /** Aborting it ends the wait, or the feed. @default none */
  signal?: AbortSignal
  /** Gets the error of a `tell` or a feed that has failed. @default `problem` of the client */
  problem?: (error: Error) => void
  /**
   * Called when the state of a feed changes, and with the error each time that it fails.
   * @default nobody is told
   */
  state?: (state: FeedState, error?: Error) => void
}
/** How to follow an event. */
export interface FollowOptions {
  /** How many past events to begin with, as far as they are kept. @default 0 */
  past?: number
  /**
   * Called if events may be missing: more came than are kept while the connection was down, or the actor has started
   * again.
   * @default `problem` gets an error with the code `missed`
   */
  missed?: () => void
}
type AsksOf<Calls> = {
  readonly [M in keyof Calls]: Calls[M] extends (...args: infer A) => infer T ? (...args: A) => Promise<T> : never
}
type TellsOf<Calls> = {
  readonly [M in keyof Calls]: Calls[M] extends (...args: infer A) => unknown ? (...args: A) => void : never
}
/** An actor, as seen from outside. */
export interface Remote<Calls, Reads extends keyof Calls, Events> {
  /** `await remote.ask.add(1)` calls a handler and gives its reply. Rejects with a CallError. */
  readonly ask: AsksOf<Calls>
  /**
   * `remote.tell.add(1)` calls a handler and does not wait. What one client tells an actor arrives in order, and before
   * what it asks later. If it does not arrive, `problem` gets the error.
   */
  readonly tell: TellsOf<Calls>
  /** Calls the listener with the answer now, and each time that the answer changes. */
  live<M extends Reads>(method: M, listener: (answer: ReplyIn<Calls[M]>) => void, ...args: ArgumentsIn<Calls[M]>): Stop
  /** Calls the listener with each event from now on, also after the connection was down. */
  on<N extends keyof Events>(event: N, listener: (data: Events[N]) => void, options?: FollowOptions): Stop
  /** The same actor with these options for its calls and feeds. */
  with(options: CallOptions): Remote<Calls, Reads, Events>
}
/** The actors of a group, as seen from outside. */
export interface Remotes<Calls, Reads extends keyof Calls, Events> {
  /** The actor of this key. If no URL can have the key, each call and feed fails with `invalid-call`. */
  at(key: string): Remote<Calls, Reads, Events>
}
type ReplyIn<F> = F extends (...args: never[]) => infer T ? T : never
type ArgumentsIn<F> = F extends (...args: infer A) => unknown ? A : never
type RemoteOf<D> =
  D extends Door<infer Calls, infer Reads, infer Events, infer Kind>
    ? Kind extends 'keyed'
      ? Remotes<Calls, Reads & keyof Calls, Events>
      : Remote<Calls, Reads & keyof Calls, Events>
    : never
/** What `client<typeof api>(url)` returns: an actor, or a group of them, for each door of the gateway. */
export type Client<Gateway> = Gateway extends { readonly '~doors': infer Doors }
  ? { readonly [Name in keyof Doors]: RemoteOf<Doors[Name]> }
  : never

/**
 * What a gateway sends when a call has failed: the body of `application/problem+json`, and the `data` of a `problem` in
 * a feed.
 */
export interface Problem {
  readonly status: number
  readonly code: string
  readonly detail: string
  readonly ran: Ran
  /** A handler has said no: `code` and `data` are those of its Refusal. */
  readonly refused?: true
  readonly data?: unknown
  /** What is wrong with the arguments. */
  readonly issues?: readonly { readonly message: string; readonly path: string }[]
  /** Seconds, as in the header Retry-After. */
  readonly retryAfter?: number
}
