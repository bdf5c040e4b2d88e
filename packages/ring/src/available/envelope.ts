// Calls of `stated` and of sessions, and so all calls over HTTP, for handlers that have rules of their own.
//
//   ~session(token, method, ...args)   ──▶   method(mark, '~session', token, ...args)
//
// Such a call is a message for a built-in handler, whose turn would have neither the `deadline` nor the `interleave` of
// the handler that is meant. So the last host sends it to that handler, with the rest as its first arguments.
//
// Invariant: an envelope never leaves its thread. Its mark is random, so no argument of a user is taken for one.

/**
 * In place of a method, whose name comes first in what follows: the answer says what it is worth; or it belongs to a
 * session, whose token comes before that.
 */
export const [STATED, SESSION] = ['~stated', '~session'] as const

/** The options of a handler, as far as copies need them. */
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
  /** The call as the key's actor is to get it. `called`: its method, without what says that a caller comes first. */
  wrap(method: string, called: string, args: readonly unknown[]): Invocation {
    if (called !== STATED && called !== SESSION) return [method, args]
    const caller = args.slice(0, called === method ? 0 : 1)
    const rest = args.slice(caller.length)
    const [token, handler, ...own] = called === SESSION ? rest : [undefined, ...rest]
    const rules = typeof handler === 'string' ? this.#rules[handler] : undefined
    if (rules?.interleave !== true && rules?.deadline === undefined) return [method, args]
    return [method.slice(0, -called.length) + String(handler), [...caller, this.#mark, called, token, ...own]]
  }
  /** The built-in call that these arguments of a handler stand for; undefined if they are its own. */
  unwrap(handler: string, args: readonly unknown[]): Invocation | undefined {
    if (args[0] !== this.#mark) return undefined
    const [, called, token, ...own] = args
    return called === SESSION ? [SESSION, [token, handler, ...own]] : [STATED, [handler, ...own]]
  }
}
