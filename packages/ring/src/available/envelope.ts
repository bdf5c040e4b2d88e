// Makes `stated` and session calls, and so all HTTP calls, respect the options of the target handler.
//
//   ~session(token, method, ...args)   ──▶   method(mark, '~session', token, ...args)
//
// Such a call addresses a built-in handler, which has neither the `deadline` nor the `interleave` of the target. So the
// last host sends it to the target handler instead, with an envelope as its first arguments.
//
// Invariant: an envelope never leaves its thread. Its mark is random, so no user argument is mistaken for one.

/**
 * The reserved method name for calls made through `stated(ref)`, whose replies also report staleness and durability.
 * Its arguments are the real method and that method's arguments.
 */
export const STATED = '~stated'
/** The pseudo-method for session calls. Its arguments are the token, the real method and that method's arguments. */
export const SESSION = '~session'

/** The handler options that matter to replicas. */
export interface HandlerRules {
  readonly readonly?: boolean
  readonly idempotent?: boolean
  readonly interleave?: boolean
  readonly deadline?: number
}
/** A method, and its arguments. */
export type Invocation = readonly [method: string, args: readonly unknown[]]

export class Envelopes {
  readonly #mark: string
  readonly #rules: Readonly<Record<string, HandlerRules>>

  constructor(mark: string, rules: Readonly<Record<string, HandlerRules>> = {}) {
    this.#mark = mark
    this.#rules = rules
  }
  /**
   * Returns the call to deliver to the key's actor. A `stated` or session call is readdressed to its target handler if
   * that has a `deadline` or `interleave`. `called` is `method` without the prefix that marks the first argument as the
   * caller's identity.
   */
  wrap(method: string, called: string, args: readonly unknown[]): Invocation {
    if (called !== STATED && called !== SESSION) return [method, args]
    const caller = args.slice(0, called === method ? 0 : 1)
    const rest = args.slice(caller.length)
    const [token, handler, ...handlerArgs] = called === SESSION ? rest : [undefined, ...rest]
    const rules = typeof handler === 'string' ? this.#rules[handler] : undefined
    if (rules?.interleave !== true && rules?.deadline === undefined) return [method, args]
    return [method.slice(0, -called.length) + String(handler), [...caller, this.#mark, called, token, ...handlerArgs]]
  }
  /**
   * Undoes `wrap`: returns the original call through `stated(ref)` or `session(ref)`, or undefined if `args` are those
   * of an ordinary call.
   */
  unwrap(handler: string, args: readonly unknown[]): Invocation | undefined {
    if (args[0] !== this.#mark) return undefined
    const [, called, token, ...handlerArgs] = args
    return called === SESSION ? [SESSION, [token, handler, ...handlerArgs]] : [STATED, [handler, ...handlerArgs]]
  }
}
