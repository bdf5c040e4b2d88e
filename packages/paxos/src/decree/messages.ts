// The messages between the proposers and acceptors of one decree. All are plain data, and may be lost, duplicated or
// reordered.
//
// - `prepare` is answered by `promise`, with the acceptor's last vote, or by `refused` if it promised a later ballot.
// - `accept` is answered by `accepted` or `refused`.
// - `decided` announces the result, so that a learner need not ask.
import type { Ballot } from '../ballot.ts'

/** A value that a member has accepted, and in which ballot. */
export interface Vote<Value> {
  readonly ballot: Ballot
  readonly value: Value
}
/** A message to the members that vote: `prepare` or `accept`. */
export type Request<Value> =
  | { readonly kind: 'prepare'; readonly ballot: Ballot }
  | { readonly kind: 'accept'; readonly ballot: Ballot; readonly value: Value }
/** An acceptor's answer to a request: `promise`, `accepted` or `refused`. */
export type Answer<Value> =
  | { readonly kind: 'promise'; readonly ballot: Ballot; readonly vote: Vote<Value> | undefined }
  | { readonly kind: 'accepted'; readonly ballot: Ballot }
  | { readonly kind: 'refused'; readonly ballot: Ballot; readonly promised: Ballot }
/** The message that a value was decided. */
export interface Decided<Value> {
  readonly kind: 'decided'
  readonly value: Value
}
/** Any message of a single decision. */
export type Message<Value> = Request<Value> | Answer<Value> | Decided<Value>
