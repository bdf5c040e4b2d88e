// The messages between the replicas of a group and its proxies. Other releases send them too, so the names are fixed.
import type { Ref } from '@troupe/actors'
import type { Sealed } from '@troupe/actors/hosting'
import type { Ballot } from '../ballot.ts'
import type { LogMessage } from '../log/messages.ts'
import type { Outcome } from '../log/replica-events.ts'

/** The message that replicas send to each other. */
export interface ReplicaPeer {
  receive(from: string, message: LogMessage<Sealed>): void
}
/** The messages that a replica sends to a group proxy. */
export interface ReplicaClient {
  /**
   * Delivers a replica's responses to a proxy; an empty `all` only announces the leader. A changed `incarnation` means
   * that the replica has restarted and lost earlier requests. `leader` is the replica to ask next. `isDetour` marks a
   * relayed message. `ballot` is the leader's, in announcements only. The costs are ms per call, sent only if high.
   */
  answers(
    incarnation: number,
    leader: Ref<ReplicaEndpoint> | undefined,
    all: readonly ReplicaResponse[],
    isDetour?: boolean,
    ballot?: Ballot,
    writeCost?: number,
    readCost?: number,
  ): void
  settled(late: readonly (readonly [number, Sealed])[]): void
}
/** A replica's response: the request's kind, the client's number for it, its outcome and, for a call, its session. */
export type ReplicaResponse = readonly [
  what: 'call' | 'open' | 'read' | 'waits',
  number: number,
  outcome: Outcome<Sealed>,
  session?: number,
]
/** The idempotency key of call `number`. `age` is the most ms since the caller may first have sent that key. */
export type NumberedKey = readonly [
  number: number,
  key: string,
  age: number | undefined,
  digest?: string | undefined,
  softDigest?: string | undefined,
]
/** The messages that a group proxy sends to a replica. */
export interface ReplicaEndpoint {
  open(number: number): void
  /** Submits commands numbered from `first`; an undefined one skips its number. `keys` are their idempotency keys. */
  submit(
    session: number,
    answered: number,
    first: number,
    commands: readonly (Sealed | undefined)[],
    keys?: readonly NumberedKey[],
  ): void
  read(number: number, query: Sealed, isStale: boolean): void
  /** Subscribes the sender to the deferred replies with these numbers. */
  waits(late: readonly number[]): void
  /** Subscribes the sender to the current and future leaders. With `isCutOff`, a follower also offers a relay. */
  leads(isCutOff?: boolean): void
}
