// The types that a page and its server share: what a door exposes of an actor, and the client's view of it.
//
// Invariants:
// - A door's type has only functions of plain data, without schema, context or state. So a page's compiler reads no
//   server code except data types.
// - No type recurses into data, and the compiler computes a method's types only when the method is used.
// - Nothing here exists at run time.
import type { Ran } from './refusal.ts'

/** Stops the feed, or other activity, whose start returned this function. */
export type Stop = () => void

/** The handlers and events of an actor, or of all keys of a group, that can be used from outside. `door` makes it. */
export interface Door<Calls, Reads, Events, Kind extends 'one' | 'keyed'> {
  readonly '~door': { readonly calls: Calls; readonly reads: Reads; readonly events: Events; readonly kind: Kind }
}
// if this type used `any`, options that a door omits would be inferred from it
/** A door of any kind. */
export interface AnyDoor {
  readonly '~door': unknown
}

/**
 * The state of a feed (a live subscription). `'open'`: up to date. `'waiting'`: interrupted, and will be retried.
 * `'refused'`: ended.
 */
export type FeedState = 'open' | 'waiting' | 'refused'

/** The options of `remote.with(…)`, for its calls and feeds. */
export interface CallOptions {
  /** How long to wait for a reply, in ms. @default 5,000, plus the time that a large request or reply takes to transfer */
  deadline?: number
  /**
   * Calls of one handler with this key run once: within 7 days for a persistent actor, and 5 minutes for any other.
   * @default a new key for each call
   */
  idempotencyKey?: string
  /** A signal that ends the wait, or the feed, when it is aborted. @default none */
  signal?: AbortSignal
  /** Receives the error of a failed `tell` or feed. @default `problem` of the client */
  problem?: (error: Error) => void
  /**
   * Called when the state of a feed changes, and with the error each time that it fails.
   * @default none
   */
  state?: (state: FeedState, error?: Error) => void
}
/** The options of `remote.on(…)`. */
export interface FollowOptions {
  /** How many past events to deliver first, as far as they are retained. @default 0 */
  past?: number
  /**
   * Called if events may be missing: more were emitted than are retained while the connection was down, or the actor
   * has restarted.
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
/** A client's handle to one actor behind a gateway. */
export interface Remote<Calls, Reads extends keyof Calls, Events> {
  /** `await remote.ask.add(1)` calls a handler and resolves with its reply. Rejects with a CallError. */
  readonly ask: AsksOf<Calls>
  /**
   * `remote.tell.add(1)` calls a handler and does not wait. One client's tells to an actor arrive in order, and before
   * its later asks. If a tell does not arrive, `problem` receives the error.
   */
  readonly tell: TellsOf<Calls>
  /** Calls the listener with the current reply of a read-only handler, and again each time that the reply changes. */
  live<M extends Reads>(method: M, listener: (answer: ReplyIn<Calls[M]>) => void, ...args: ArgumentsIn<Calls[M]>): Stop
  /** Calls the listener with each event from now on, also after the connection was down. */
  on<N extends keyof Events>(event: N, listener: (data: Events[N]) => void, options?: FollowOptions): Stop
  /** Returns a handle to the same actor that uses these options for its calls and feeds. */
  with(options: CallOptions): Remote<Calls, Reads, Events>
}
/** A client's handle to a group of actors behind a gateway. */
export interface Remotes<Calls, Reads extends keyof Calls, Events> {
  /**
   * Returns the actor of this key. Throws `invalid-call` if it has half a surrogate pair.
   */
  at(key: string): Remote<Calls, Reads, Events>
}
export type ReplyIn<F> = F extends (...args: never[]) => infer T ? T : never
export type ArgumentsIn<F> = F extends (...args: infer A) => unknown ? A : never
type RemoteOf<D> =
  D extends Door<infer Calls, infer Reads, infer Events, infer Kind>
    ? Kind extends 'keyed'
      ? Remotes<Calls, Reads & keyof Calls, Events>
      : Remote<Calls, Reads & keyof Calls, Events>
    : never
/** The result of `client<typeof api>(url)`: a handle for each actor, or group of actors, that the gateway exposes. */
export type Client<Gateway> = Gateway extends { readonly '~doors': infer Doors }
  ? { readonly [Name in keyof Doors]: RemoteOf<Doors[Name]> }
  : never

/**
 * The document that a gateway sends when a call has failed: the body of `application/problem+json`, and the `data` of a
 * `problem` in a feed.
 */
export interface Problem {
  readonly status: number
  readonly code: string
  readonly detail: string
  readonly ran: Ran
  /** Set if a handler has refused the call. `code` and `data` are then those of its Refusal. */
  readonly refused?: true
  readonly data?: unknown
  /** The validation errors of the arguments. */
  readonly issues?: readonly { readonly message: string; readonly path: string }[]
  /** How many seconds to wait before a retry, as in the header Retry-After. */
  readonly retryAfter?: number
}
