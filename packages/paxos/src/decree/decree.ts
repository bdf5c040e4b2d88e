// One node's acceptor, proposer and learner for a single decree, as a pure step from an event to effects. The host has
// the network, disk and clock, and carries out the effects of all calls in one order: a `persist` is on disk before any
// later `send`, even one from a later call. A duplicate `accept` is answered twice and stored once.
//
// Invariants:
// - A value known to be decided never changes, and is the answer to every later request.
// - Messages may be lost, duplicated or delayed, so a `wake` is always pending while a proposal is undecided.
// - A restarted node keeps its acceptor's state, and proposes under a new incarnation name.
import { checkOptions } from '@troupe/actors/internal'
import { type AcceptorState, handleRequest } from './acceptor.ts'
import type { Answer, Decided, Message, Request } from './messages.ts'
import { PaxosError } from '../paxos-error.ts'
import { handleAnswer, startBallot, newProposer, type ProposerStep, type ProposerState } from './proposer.ts'
import type { Quorums } from '../quorum.ts'

/**
 * An action that the code using a `Decree` (single-value Paxos) must carry out after a call: store, send, learn the
 * decided value, or call again later.
 */
export type Effect<Value> =
  | { readonly do: 'persist'; readonly state: AcceptorState<Value> }
  | { readonly do: 'send'; readonly to: string; readonly message: Message<Value> }
  | { readonly do: 'decided'; readonly value: Value }
  /** Asks the caller to set a retry timer: call `hurry` after `ms`, unless a value is decided by then. */
  | { readonly do: 'wake'; readonly ms: number }

/**
 * The options of `new Decree`: `member`, `life` (a unique name for this incarnation), `quorums`, `random` (0 to 1), and
 * optionally `state` (what was stored last) and `patience` (the shortest wait for answers, 50 ms by default).
 */
export interface DecreeOptions<Value> {
  /** The name under which messages are addressed to this member. */
  readonly member: string
  /** The name of this incarnation. It must differ from those of all other incarnations of all members. */
  readonly life: string
  readonly quorums: Quorums
  /** The state that the previous incarnation persisted last. */
  readonly state?: AcceptorState<Value>
  /** Returns a number from 0 to 1. It randomizes retries, so that two proposers do not outbid each other forever. */
  readonly random: () => number
  /** The minimum time to wait for answers, in ms; 50 by default. */
  readonly patience?: number
}

const DEFAULT_TIMEOUT_MS = 50
/** The timeout doubles with each attempt, at most this many times. */
const MAX_BACKOFF_DOUBLINGS = 6

/**
 * One member of a group that agrees on a single value (single-decree Paxos). It has no network, disk or clock.
 * docs/cluster/paxos.md explains its calls.
 */
export class Decree<Value> {
  readonly #options: DecreeOptions<Value>
  #acceptor: AcceptorState<Value>
  #proposer: ProposerState<Value> | undefined = undefined
  #attempts = 0
  #decided: Decided<Value> | undefined = undefined

  /** Throws `not-a-member` if the member is not a voter. */
  constructor(options: DecreeOptions<Value>) {
    checkOptions('Decree', options, {
      member: 'string',
      life: 'string',
      quorums: 'object',
      state: 'object',
      random: 'function',
      patience: 'positive',
    })
    const { member, quorums } = options
    if (!quorums.members.includes(member)) {
      throw new PaxosError('not-a-member', `'${member}' is not among the acceptors ${quorums.members.join(', ')}`)
    }
    this.#options = options
    this.#acceptor = options.state ?? {}
  }

  /** The decided value, if this node knows it. */
  get decided(): { readonly value: Value } | undefined {
    return this.#decided
  }

  /**
   * Proposes a value. The decided value, which may be another, comes as an effect. A second proposal changes nothing.
   */
  propose(value: Value): Effect<Value>[] {
    if (this.#decided !== undefined) return [{ do: 'decided', value: this.#decided.value }]
    if (this.#proposer !== undefined) return []
    this.#proposer = newProposer(value)
    return this.hurry()
  }
  /** Starts a new ballot. Call this when the time of a `wake` effect has passed. */
  hurry(): Effect<Value>[] {
    if (this.#decided !== undefined || this.#proposer === undefined) return []
    const { life, random, patience = DEFAULT_TIMEOUT_MS } = this.#options
    const ms = patience * 2 ** Math.min(this.#attempts++, MAX_BACKOFF_DOUBLINGS) * (1 + random())
    return [...this.#advance(startBallot(this.#proposer, life)), { do: 'wake', ms }]
  }
  /** Handles a message from a member. */
  receive(from: string, message: Message<Value>): Effect<Value>[] {
    switch (message.kind) {
      case 'decided':
        return this.#learn(message.value)
      case 'prepare':
      case 'accept':
        return this.#onRequest(from, message)
      default:
        return this.#onAnswer(from, message)
    }
  }

  #onRequest(from: string, request: Request<Value>): Effect<Value>[] {
    if (this.#decided !== undefined) return [{ do: 'send', to: from, message: this.#decided }]
    const { state, answer } = handleRequest(this.#acceptor, request)
    const isNew = state !== this.#acceptor
    this.#acceptor = state
    return [
      ...(isNew ? [{ do: 'persist' as const, state }] : []),
      ...(answer === undefined ? [] : [{ do: 'send' as const, to: from, message: answer }]),
    ]
  }
  #onAnswer(from: string, answer: Answer<Value>): Effect<Value>[] {
    if (this.#proposer === undefined || this.#decided !== undefined) return []
    return this.#advance(handleAnswer(this.#proposer, from, answer, this.#options.quorums))
  }
  #advance({ state, request }: ProposerStep<Value>): Effect<Value>[] {
    this.#proposer = state
    if (state.phase === 'decided')
      return [...this.#broadcast({ kind: 'decided', value: state.value }), ...this.#learn(state.value)]
    return request === undefined ? [] : this.#broadcast(request)
  }
  /** Sends a message to all members, including this one, whose own vote takes the same route as the others. */
  #broadcast(message: Message<Value>): Effect<Value>[] {
    return this.#options.quorums.members.map(to => ({ do: 'send', to, message }))
  }
  #learn(value: Value): Effect<Value>[] {
    if (this.#decided !== undefined) return []
    this.#decided = { kind: 'decided', value }
    return [{ do: 'decided', value }]
  }
}
