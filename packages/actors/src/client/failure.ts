// Builds the error of a failed call or feed, from the gateway's problem document or, without one, from the client's.
//
// Invariants:
// - A handler's refusal arrives as the Refusal that the handler threw. It names the gateway as its `actor`, so that a
//   handler which lets it escape does not count as its source.
// - Every error's `ran` tells whether the handler ran. A `status` of 0 means that there was no response.
import type { Problem } from './door-types.ts'
import { type ActorId, type Ran, Refusal, TroupeError } from './refusal.ts'

/** The error that a client's calls reject with, and that `problem` receives. docs/web/http.md explains its `status`. */
export type CallError = TroupeError & Pick<Problem, 'status' | 'issues' | 'retryAfter'>

export function failureOf({ status, code, detail, ran, refused, data, issues, retryAfter }: Problem): CallError {
  const error = refused
    ? new Refusal(code, data, { message: detail, ran, actor: 'gateway' as ActorId })
    : new TroupeError(code, detail, { ran })
  return Object.assign(error, { status, issues, retryAfter }) as CallError
}

export const failure = (code: string, detail: string, ran: Ran = 'unknown', status = 0): CallError =>
  failureOf({ status, code, detail, ran })

export const cutOff = (): CallError => failure('unreachable', 'the reply was cut off')
