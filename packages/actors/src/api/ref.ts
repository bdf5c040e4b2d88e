// The type of a ref: the methods of an actor, inferred from its behavior or written as an interface. This file has only
// types; the implementation is core/actors/ref.ts.
//
// Invariants:
// - A method takes the arguments of its handler, without `ctx`.
// - A method's reply is the handler's result, with promises and deferred replies unwrapped.
// - A method with an argument that is not sendable cannot be called.
import type { Identity } from '../core/actors/caller.ts'
import type { ActorId } from '../core/errors.ts'
import type { Behavior } from './behavior.ts'
import type { Place } from './scope.ts'

/**
 * The methods that a ref can be asked, without `ctx`. `B` is `typeof someBehavior`, or an interface of such methods.
 */
export type ProtocolOf<B> =
  B extends Behavior<any, any, infer H>
    ? {
        readonly [K in keyof H]: H[K] extends (ctx: any, ...args: infer A) => infer R
          ? (...args: A) => ReplyOf<R>
          : never
      }
    : B
/** The result type of an ask: the handler's result, with promises, deferred and forwarded replies unwrapped. */
export type ReplyOf<R> =
  Awaited<R> extends infer V
    ? V extends Forwarded<infer T>
      ? T
      : V extends { readonly '~moved': infer B }
        ? B
        : V
    : never
/** A reply that the handler does not give itself. `forwarded` returns one, and a `Later` is one, too. */
export interface Forwarded<T> {
  readonly '~reply': T
}

type Unsendable = ((...args: any[]) => unknown) | symbol | PromiseLike<unknown> | AbortSignal
type IsAny<T> = 0 extends 1 & T ? true : false
type Sends<A extends unknown[], R> =
  IsAny<A[number]> extends true
    ? (...args: A) => R
    : [Extract<A[number], Unsendable>] extends [never]
      ? (...args: A) => R
      : CannotBeSent<Extract<A[number], Unsendable>>
/** The type of a method that cannot be called through a ref, because one of its arguments is not sendable. */
export interface CannotBeSent<T> {
  readonly 'this argument cannot travel in a message': T
}
/** The type of `ref.ask`. */
export type Asks<P> = {
  readonly [K in keyof P]: P[K] extends (...args: infer A) => infer R ? Sends<A, Promise<ReplyOf<R>>> : never
}
/** The type of `ref.tell`. */
export type Tells<P> = { readonly [K in keyof P]: P[K] extends (...args: infer A) => unknown ? Sends<A, void> : never }

/** The argument types of a ref's method. If the method cannot be called, no arguments match this type. */
export type ArgumentsOf<B, M extends keyof ProtocolOf<B>> = Tells<ProtocolOf<B>>[M] extends (
  ...args: infer A
) => unknown
  ? A
  : [Tells<ProtocolOf<B>>[M]]

/** The options of `ref.with`. */
export interface AskOptions {
  /** How long asks wait for their reply, in ms. @default `askDeadline` of the system, 5,000 */
  deadline?: number | undefined
  /** Aborting it ends the wait: the ask is rejected with Aborted. A `cancellable` handler stops too. @default none */
  signal?: AbortSignal | undefined
  /** The identity that handlers see as `ctx.caller`: `ref.with({ caller: user({ name: 'ann' }) })`. @default none */
  caller?: Identity | undefined
  /**
   * Makes a persistent or replicated actor run the call once. For 7 days, or 5 minutes if it is replicated, a call of
   * the same handler with this key gets the first answer. With other arguments, an ask is refused with
   * `idempotency-key-reused`, and a tell is dropped with a warning. `with` throws InvalidCall
   * if the actor's host takes no keys.
   * @default none
   */
  idempotencyKey?: string | undefined
}

/**
 * The address of an actor: `Ref<typeof counter>`, or `Ref<Counter>` with an interface. It is plain data: put it in
 * messages and in state. A ref to more methods fits where one to fewer is wanted.
 */
export interface Ref<B> {
  /** The actor's unique id, which is never reused. Compare refs by it. */
  readonly id: ActorId
  /**
   * `ref.tell.add(1)` sends a message and does not wait. Throws NotSendable, or MailboxFull if waiting messages have used
   * up their memory. A message that cannot be delivered becomes a dead letter.
   */
  readonly tell: Tells<ProtocolOf<B>>
  /**
   * `await ref.ask.add(1)` sends a message and gives the reply. Rejects with a TroupeError, whose `ran` says whether
   * the handler ran.
   */
  readonly ask: Asks<ProtocolOf<B>>
  /**
   * Returns a copy of this ref with a deadline or an AbortSignal for its asks, or with a caller identity for its tells
   * and asks. The options do not travel in a message. In an actor's state, all but the signal survive a move.
   */
  with(options: AskOptions): Ref<B>
  /**
   * Moves the actor, with its state, mailbox, timers and watches, to another thread or node after its current turn.
   * It waits half of its deadline for work under way, such as piped promises and locks (docs/actors/moving.md).
   * Resolves when it has arrived. All refs stay valid. Rejects with MoveFailed when the actor stays where it is, with
   * ActorStopped, and with InvalidCall when there is no such node.
   */
  move(to: Place): Promise<void>
  /**
   * Backpressure: resolves when the actor has received all messages sent to it before, and its mailbox is at most half
   * full. Await it now and then when you send a lot. Without a `mailbox` limit, that is at most 32,768 messages and 8
   * MiB.
   */
  ready(): Promise<void>
  /**
   * Stops the actor and its children, after they have handled the messages that were sent before, and for at most 5 s
   * those that these cause. With `{ drain: false }` they stop after their current turns, and drop the rest. Resolves when
   * the actor has stopped; at once if the actor itself calls it.
   */
  stop(how?: { drain?: boolean }): Promise<void>
}
/** The ref of a behavior's actors. */
export type RefOf<B extends Behavior<any, any, any>> = Ref<ProtocolOf<B>>
/** A ref to an actor of any behavior. Its type offers no methods to tell or ask. */
export type AnyRef = Ref<{}>

/** The handle of a sharded group. It is plain data, like a ref. */
export interface Keyed<B> {
  /**
   * Returns the ref of the actor with this key, without sending a message. Throws InvalidCall if the key is not a
   * well-formed string.
   */
  at(key: string): Ref<B>
}
