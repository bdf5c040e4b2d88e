// What happens to a replica, and what it wants done: the whole of what it has to do with the world. docs/paxos.md says
// what a host owes it.
//
// Effects are in order. What a `persist` or `snapshot` stores must be on disk before any `send` behind it leaves, also
// one of a later step, unless the send is `ahead`: what that says is true of whatever is on disk already. Replies never
// wait: what they tell is on the disks of a quorum.
import type { Ballot } from '../ballot.ts'
import type { LogMessage } from './messages.ts'
import type { Members } from '../membership.ts'
import type { PaxosError } from '../paxos-error.ts'
import type { QuorumSizes } from '../quorum.ts'
import type { Machine } from './state-machine.ts'
import type { SessionLimits } from './sessions.ts'
import type { Stored, StoreEffect } from './storage.ts'

/** Chosen by the host, to match replies with requests. */
export type RequestId = string | number

/** A command, with the session and number that let it be applied only once. */
export interface Call<Command> {
  readonly id: RequestId
  /** As `opened` has given it. */
  readonly session: number
  /**
   * From 1 on without a gap, the same each time that this command is sent. Commands of a session are applied in this
   * order.
   */
  readonly number: number
  /** The replies of all lower numbers have arrived. */
  readonly answered: number
  /** Left out: the number is given up, so that those behind it need not wait for it. */
  readonly command?: Command | undefined
}
/** What `replica.step` takes: a message, a request, or time that has passed. */
export type ReplicaEvent<Command> =
  /** Time has gone by: to be called at `deadline`, or in a steady beat. */
  | { readonly on: 'tick' }
  /** Somebody looks for the leader: one that was lost while the log was at rest is replaced soon. */
  | { readonly on: 'wanted' }
  /**
   * Another replica is said to have ended: if it has led, the next leader is found sooner. Nothing is lost where that
   * is wrong, or not said.
   */
  | { readonly on: 'gone'; readonly member: string }
  | { readonly on: 'message'; readonly from: string; readonly message: LogMessage<Command> }
  /** Commands that have come together: they go out in one message, and to disk in one record. */
  | { readonly on: 'propose'; readonly calls: readonly Call<Command>[] }
  | { readonly on: 'open'; readonly id: RequestId }
  | { readonly on: 'read'; readonly id: RequestId; readonly query: Command; readonly isStale?: boolean }
  | {
      readonly on: 'reconfigure'
      readonly id: RequestId
      readonly voters: readonly string[]
      readonly sizes?: QuorumSizes
    }

/** The answer to a request. */
export type Outcome<Reply> =
  | { readonly kind: 'done'; readonly reply: Reply }
  /** The number has been given up: its command was not applied, and never will be. */
  | { readonly kind: 'skipped' }
  /**
   * Nothing has been done, as commands in front of this one are missing: send all again, in order, from number `next`
   * on.
   */
  | { readonly kind: 'early'; readonly next: number }
  /** `age`: ms; so long ago at most this state held all that its leader knew to be decided. */
  | { readonly kind: 'read'; readonly reply: Reply; readonly age: number }
  | { readonly kind: 'opened'; readonly session: number }
  | { readonly kind: 'changed'; readonly members: Members }
  /** The session is gone. This call has changed nothing; an earlier one with the same number may have. */
  | { readonly kind: 'expired' }
  /** The client has said that it has the reply to this number. */
  | { readonly kind: 'forgotten' }
  /** Nothing has been done: ask `leader`, if it is known. */
  | { readonly kind: 'not-leader'; readonly leader: string | undefined }
  /** Nothing has been done: as many requests as may be are waiting here. Ask again later. */
  | { readonly kind: 'full' }
  /** It may come to be decided, or not: ask again with the same number. */
  | { readonly kind: 'unknown' }
  /** Of a change of members. One is under way; or a new voter has not caught up yet; or it makes no sense. */
  | { readonly kind: 'busy' }
  | { readonly kind: 'lagging'; readonly replica: string }
  | { readonly kind: 'refused'; readonly error: PaxosError }

/** What the host does after a step: store, send, or reply. */
export type ReplicaEffect<Command, Reply> =
  | StoreEffect<Command>
  | { readonly do: 'send'; readonly to: string; readonly message: LogMessage<Command>; readonly ahead: boolean }
  | { readonly do: 'reply'; readonly id: RequestId; readonly outcome: Outcome<Reply> }
  /** Who leads, as far as is known here. */
  | { readonly do: 'leader'; readonly leader: string | undefined }
  /** Others vote from now on. */
  | { readonly do: 'members'; readonly members: Members }

/**
 * How a leader makes sure that it still leads before it answers a read: `'quorum'` asks the others each time. `{ lease,
 * drift }` relies on a lease of that many ms; `drift` is how wrong clocks may run, such as 0.01 for one percent. If
 * clocks jump or drift more, a read may be old.
 */
export type ReadMode =
  | 'quorum'
  /**
   * Voters that have heard from a leader keep to it for `lease` ms. `drift`: the part by which each clock may be too
   * fast or too slow, 0.01 for one in a hundred. Clocks that jump, or drift more, break it: then a read may be old.
   */
  | { readonly lease: number; readonly drift: number }

/** The options of `new Replica`. */
export interface ReplicaOptions<Command, Reply> {
  /** The name of this replica. It belongs to its disk: with another disk it needs another name. @default required */
  readonly member: string
  /** The first voters. They are the same for all replicas of a log, for ever. @default required */
  readonly founders: readonly string[]
  /** How many voters must answer. @default majorities */
  readonly quorums?: QuorumSizes
  /** Other replicas to ask for the log if the voters that it knows may be gone. @default none */
  readonly contacts?: readonly string[]
  /** The state that commands are applied to. @default required */
  readonly machine: Machine<Command, Reply>
  /** What earlier lives of this replica have stored. @default nothing */
  readonly stored?: Stored<Command>
  /** After how many ms of silence a leader is replaced. @default 1,000 */
  readonly electionTimeout?: number
  /** How a leader makes sure that it still leads before it answers a read. @default `'quorum'` */
  readonly reads?: ReadMode
  /** The limits of client sessions. @default 10,000 sessions, one hour */
  readonly sessions?: SessionLimits
  /** How many slots lie between two snapshots. @default 10,000 */
  readonly compactAfter?: number
  /** How many slots stay in the log for replicas that are a little behind. @default 1,000 */
  readonly retain?: number
  /** How many requests may wait for their answers. More get the answer `full`. @default 10,000 */
  readonly waiting?: number
  /** How many entries one message may hold. @default 1,000 */
  readonly batch?: number
  /** How many entries may be on their way to one voter. @default 10,000 */
  readonly window?: number
}

export const DEFAULTS = {
  electionTimeout: 1_000,
  compactAfter: 10_000,
  retain: 1_000,
  waiting: 10_000,
  batch: 1_000,
  window: 10_000,
}

/** What `replica.status` gives: role, leader, voters, and how far its log is. */
export interface ReplicaStatus {
  readonly role: 'leader' | 'candidate' | 'follower' | 'learner'
  readonly leader: string | undefined
  readonly promised: Ballot | undefined
  readonly epoch: number
  readonly voters: readonly string[]
  /** How many voters a recovered group is to have again. */
  readonly growsTo?: number
  readonly decided: number
  /** The slots that are in the log, and not only in a snapshot. */
  readonly first: number
  readonly last: number
  /** Its disk has lost nothing, or it has learned that again: only then it makes promises. */
  readonly isWhole: boolean
  readonly sessions: number
  /** Of a leader: how far each voter is known to be. */
  readonly acked: ReadonlyMap<string, number>
}
