// The proposer of single-decree Paxos (Lamport: Paxos Made Simple, 2001, section 2.2). It proposes a value, and learns
// the decided one, which may be an earlier proposal. Its phases are idle, preparing, accepting and decided; a retry
// returns to preparing with the next ballot.
//
// Invariants:
// - Each ballot proposes one value: that of the latest vote in its promises, or the proposer's own if they have none.
// - No ballot is used twice, so each incarnation of a node needs a new name.
// - The host decides when to retry (`startBallot`). It must do so at random times, or two proposers may outbid each
//   other forever (Fischer, Lynch, Paterson 1985).
import { type Ballot, ballotAfter, compareBallots } from '../ballot.ts'
import type { Answer, Request, Vote } from './messages.ts'
import type { Quorums } from '../quorum.ts'

export interface ProposerState<Value> {
  readonly phase: 'idle' | 'preparing' | 'accepting' | 'decided'
  /** The value to propose; in the phase 'decided', the decided value. */
  readonly value: Value
  readonly ballot: Ballot | undefined
  /** The latest ballot that the proposer has seen, including its own. */
  readonly latest: Ballot | undefined
  /** The acceptors that have promised, or accepted, in this phase. */
  readonly answered: readonly string[]
  /** The latest vote that the promises report. */
  readonly vote: Vote<Value> | undefined
}
export interface ProposerStep<Value> {
  readonly state: ProposerState<Value>
  /** The request to send to all acceptors, if any. */
  readonly request: Request<Value> | undefined
}

export function newProposer<Value>(value: Value): ProposerState<Value> {
  return { phase: 'idle', value, ballot: undefined, latest: undefined, answered: [], vote: undefined }
}

/** Starts phase 1 with a new ballot, for the first attempt or a retry. */
export function startBallot<Value>(state: ProposerState<Value>, node: string): ProposerStep<Value> {
  if (state.phase === 'decided') return { state, request: undefined }
  const ballot = ballotAfter(state.latest, node)
  return {
    state: { ...state, phase: 'preparing', ballot, latest: ballot, answered: [], vote: undefined },
    request: { kind: 'prepare', ballot },
  }
}

/** Handles an acceptor's answer, and moves to the next phase once a quorum has answered. */
export function handleAnswer<Value>(
  state: ProposerState<Value>,
  from: string,
  answer: Answer<Value>,
  quorums: Quorums,
): ProposerStep<Value> {
  if (answer.kind === 'refused') {
    const isLater = compareBallots(answer.promised, state.latest) > 0
    return { state: isLater ? { ...state, latest: answer.promised } : state, request: undefined }
  }
  const isOfThis = state.ballot !== undefined && compareBallots(answer.ballot, state.ballot) === 0
  const isWanted = state.phase === (answer.kind === 'promise' ? 'preparing' : 'accepting')
  if (!isOfThis || !isWanted || state.answered.includes(from) || !quorums.members.includes(from))
    return { state, request: undefined }
  const answered = [...state.answered, from]
  return answer.kind === 'promise'
    ? promised({ ...state, answered, vote: later(state.vote, answer.vote) }, quorums)
    : accepted({ ...state, answered }, quorums)
}

function promised<Value>(state: ProposerState<Value>, quorums: Quorums): ProposerStep<Value> {
  if (state.answered.length < quorums.prepare) return { state, request: undefined }
  const value = state.vote === undefined ? state.value : state.vote.value
  return {
    state: { ...state, phase: 'accepting', value, answered: [] },
    request: { kind: 'accept', ballot: state.ballot!, value },
  }
}
function accepted<Value>(state: ProposerState<Value>, quorums: Quorums): ProposerStep<Value> {
  const isDecided = state.answered.length >= quorums.accept
  return { state: isDecided ? { ...state, phase: 'decided' } : state, request: undefined }
}
function later<Value>(a: Vote<Value> | undefined, b: Vote<Value> | undefined): Vote<Value> | undefined {
  return compareBallots(a?.ballot, b?.ballot) >= 0 ? a : b
}
