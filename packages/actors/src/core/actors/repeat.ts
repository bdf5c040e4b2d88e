// Decides what becomes of a call with an idempotency key. Gateways and all hosts ask here, and only store differently.
//
// Invariants:
// - A call runs only if no earlier one with its key can have run, or its handler is idempotent.
// - A call never gets the reply to other arguments in silence.
import { Refusal } from '../errors.ts'
import type { CallKey } from './call.ts'
import { quoteKey } from './keys.ts'

/** What a host knows about an idempotency key. */
export interface KeyHistory {
  /** The first call with this key, if the host remembers one. `digest` is that call's `digest` or `softDigest`. */
  readonly first?: { readonly digest?: string | undefined; readonly hasReply: boolean } | undefined
  /** The host remembers all keys of the last so many ms. */
  readonly remembersMs: number
  /** True if the handler may run twice. */
  readonly isIdempotent?: boolean
}
/** Run the call and remember it; give it the first reply, and log the `warning`; or fail it with `error`. */
export type RepeatDecision =
  | { readonly action: 'run' }
  | { readonly action: 'replay'; readonly warning?: string }
  | { readonly action: 'refuse'; readonly error: Refusal }

export const KEY_REUSED = 'idempotency-key-reused'

/**
 * Decides whether a call with an idempotency key runs, gets the first call's reply, or is refused. It is pure.
 *
 * Remember each call by its actor, its `handler` and `key.key`, with `key.digest ?? key.softDigest` and its outcome.
 * Record it before it runs, and forget it if it fails with `ran: 'no'`. Gateways expect a host to remember calls for 5
 * minutes. A persistent behavior keeps its own receipts, so forward its calls unchanged.
 */
export function decideRepeat(call: CallKey, { first, remembersMs, isIdempotent }: KeyHistory): RepeatDecision {
  if (first === undefined) {
    const isNew = call.age === undefined || (call.age <= remembersMs && call.age < Infinity)
    if (isNew || isIdempotent) return { action: 'run' }
    return refuse('in-doubt', 'unknown', 'this call is a repeat, and it is not known whether the first one ran')
  }
  const differs = (digest: string | undefined): boolean => digest !== undefined && digest !== (first.digest ?? digest)
  if (differs(call.digest))
    return refuse(KEY_REUSED, 'no', 'this idempotency key was used for a call with other arguments')
  if (!first.hasReply) {
    const message = 'this call has run, but its reply is not stored: it is still to come, was lost, or cannot be stored'
    return isIdempotent ? { action: 'run' } : refuse('in-doubt', 'yes', message)
  }
  if (!differs(call.softDigest)) return { action: 'replay' }
  const warning = `the idempotency key ${quoteKey(call.key)} was used for a call with other arguments, so this call has not run, and gets the first reply; give each call a key of its own`
  return { action: 'replay', warning }
}

function refuse(code: string, ran: 'no' | 'yes' | 'unknown', message: string): RepeatDecision {
  return { action: 'refuse', error: new Refusal(code, undefined, { message, ran }) }
}
