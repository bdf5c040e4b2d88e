// The acceptor of single-decree Paxos (Lamport: Paxos Made Simple, 2001, section 2.2). It promises to ignore ballots
// before the latest that it was asked about, and remembers its last vote.
//
// Invariants:
// - The promised ballot never decreases, and the vote's ballot is never later than it.
// - Promise and vote are on disk before the answer leaves: the host stores a changed state, and then sends the answer.
import { type Ballot, compareBallots } from '../ballot.ts'
import type { Answer, Request, Vote } from './messages.ts'

/** The state that an acceptor of single-decree Paxos must keep on disk: its promise and its last vote. */
export interface AcceptorState<Value> {
  readonly promised?: Ballot
  readonly vote?: Vote<Value>
}

/** The acceptor's next state, which is the same object if nothing changed, and its answer, if any. */
export interface AcceptorStep<Value> {
  readonly state: AcceptorState<Value>
  readonly answer: Answer<Value> | undefined
}

/** Handles a proposer's `prepare` or `accept`. */
export function handleRequest<Value>(state: AcceptorState<Value>, request: Request<Value>): AcceptorStep<Value> {
  const { ballot } = request
  const { promised, vote } = state
  const order = compareBallots(ballot, promised)
  if (promised !== undefined && order < 0) return { state, answer: { kind: 'refused', ballot, promised } }
  const hasVoted = vote !== undefined && compareBallots(vote.ballot, ballot) === 0
  if (request.kind === 'accept') {
    const next = hasVoted ? state : { promised: ballot, vote: { ballot, value: request.value } }
    return { state: next, answer: { kind: 'accepted', ballot } }
  }
  // a late `prepare` for a ballot already voted in gets no answer: its proposer is past phase 1, and the earlier vote
  // that a promise must report is overwritten
  if (hasVoted) return { state, answer: undefined }
  return { state: order === 0 ? state : { ...state, promised: ballot }, answer: { kind: 'promise', ballot, vote } }
}
