// Makes `stated` and session calls, and so all HTTP calls, respect the options of the target handler.
//
//   ~session(token, method, ...args)   ──▶   method(mark, token, ...args)
//
// Such a call addresses a built-in handler, which has neither the `deadline` nor the `interleave` of the target. So the
// last host sends it to the target handler instead, with an envelope as its first arguments.
//
// Invariant: an envelope never leaves its thread. Its mark is random, so no user argument is mistaken for one.
import type { AnyBehavior } from '@troupe/actors'
import { readCall, type RoutedCall, writeCall, rulesOf } from '@troupe/actors/hosting'

/** The methods of calls through `stated(ref)` and in sessions. A key's actor has a built-in handler for each. */
export const BUILT_IN_METHODS: readonly string[] = [{ isStated: true }, { session: '' }].map(
  addition => writeCall({ handler: '', args: [], ...addition })[0],
)

/** A method, and its arguments. */
type Invocation = readonly [method: string, args: readonly unknown[]]

export class Envelopes {
  readonly #mark: string
  readonly #inner: AnyBehavior

  constructor(mark: string, inner: AnyBehavior) {
    this.#mark = mark
    this.#inner = inner
  }
  /**
   * Returns the call to deliver to the key's actor. A `stated` or session call is readdressed to its target handler if
   * that has a `deadline` or `interleave`.
   */
  wrap(method: string, args: readonly unknown[]): Invocation {
    if (!method.startsWith('~')) return [method, args]
    const { handler, caller, session, isStated, args: own } = readCall(method, args)
    const rules = isStated || session !== undefined ? rulesOf(this.#inner, handler) : undefined
    if (rules?.interleave !== true && rules?.deadline === undefined) return [method, args]
    const [target, ...enveloped] = writeCall({ handler, caller, args: [this.#mark, session, ...own] })
    return [target, enveloped]
  }
  /**
   * Undoes `wrap`: returns the original call through `stated(ref)` or `session(ref)`, or undefined if `args` are those
   * of an ordinary call.
   */
  unwrap(handler: string, args: readonly unknown[]): RoutedCall | undefined {
    if (args[0] !== this.#mark) return undefined
    const session = args[1] as string | undefined
    return { handler, args: args.slice(2), session, isStated: session === undefined }
  }
}
