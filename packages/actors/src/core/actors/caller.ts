// The caller of a message: an identity from outside the system, such as a signed-in user.
//
// Invariants:
// - A message with a caller invokes the method `~as say` instead of `say`, with the caller as its first argument. So
//   the caller passes through threads, nodes, routers and logs, and messages without one pay nothing.
// - An ask that an actor makes during its turn has no caller, unless the actor passes the caller on.
import { calledAs } from '../behaviors/built-in.ts'
import { InvalidCall, describeValue } from '../errors.ts'
import type { ActorRef } from './ref.ts'
import { MANY_ARGUMENTS } from '../frames/message.ts'

/** A caller from outside the system. An identity kind creates it, as in `user({ name: 'ann' })`. */
export interface Identity {
  /** The name of the kind of caller, such as `user`, as the application has defined it. */
  readonly '~identity': string
  /** The data that identifies the caller, as passed to the identity kind. */
  readonly who: unknown
}

export function checkCaller(caller: unknown): void {
  if (typeof (caller as Identity | null)?.['~identity'] === 'string') return
  throw new InvalidCall(
    `with({ caller }): ${describeValue(caller)} is not a caller; pass ctx.caller, or what a kind of identity makes`,
  )
}

/** The methods that `ref.tell` and `ref.ask` call to send a message. */
export type MessageSender = Pick<ActorRef, 'sendTell' | 'sendAsk' | 'tellUnknown' | 'askUnknown'>

/** Returns `ref` itself, or a wrapper that adds the ref's caller to each message. */
export function senderFor(ref: ActorRef): MessageSender {
  const caller = ref.limits?.caller
  return caller === undefined ? ref : new CallerSender(ref, caller)
}
class CallerSender implements MessageSender {
  readonly #ref: ActorRef
  readonly #caller: Identity
  constructor(ref: ActorRef, caller: Identity) {
    this.#ref = ref
    this.#caller = caller
  }
  sendTell(method: number, shape: number, argument: unknown): void {
    this.tellUnknown(this.#ref.nameOf(method), argumentList(shape, argument))
  }
  sendAsk(_method: number, name: string, shape: number, argument: unknown): Promise<unknown> {
    return this.askUnknown(name, argumentList(shape, argument))
  }
  tellUnknown(name: string, args: readonly unknown[]): void {
    this.#ref.tellUnknown(calledAs(name), [this.#caller, ...args])
  }
  askUnknown(name: string, args: readonly unknown[]): Promise<unknown> {
    return this.#ref.askUnknown(calledAs(name), [this.#caller, ...args])
  }
}

/** Returns the arguments of a message as an array, whatever their shape. */
export function argumentList(shape: number, argument: unknown): readonly unknown[] {
  return shape === MANY_ARGUMENTS ? (argument as unknown[]) : shape === 0 ? [] : [argument]
}
