// The events and effects of a replica, which are its whole interface. docs/cluster/paxos.md lists the duties of a host.
//
// Effects are ordered. A `persist` or `snapshot` must be on disk before any later `send` leaves, even one from a later
// step. A send marked `ahead` need not wait, as it depends on nothing unwritten. Replies never wait, because their
// results are on the disks of a quorum.
import { checkOptions } from '@troupe/actors/internal'
import type { Ballot } from '../ballot.ts'
import type { LogMessage, StampAge } from './messages.ts'
import type { Members } from '../membership.ts'
import type { PaxosError } from '../paxos-error.ts'
import type { QuorumSizes } from '../quorum.ts'
import type { Machine, Snapshot } from './state-machine.ts'
import type { SessionLimits } from './sessions.ts'
import type { Stored, StoreEffect } from './storage.ts'

/** The id of a request. The caller of `step` chooses it, to match replies with requests. */
export type RequestId = string | number

/** A command, with the session and number that let it be applied only once. */
export interface Call<Command> {
  readonly id: RequestId
  /** The session's id, from the outcome `opened`. */
  readonly session: number
  /**
   * The command's number in its session: from 1, without gaps, and the same on each retry. Commands are applied in this
   * order.
   */
  readonly number: number
  /** The client has received the replies to all numbers below this one. */
  readonly answered: number
  /** Leave the command out to give up on its sequence number, so that later commands need not wait for it. */
  readonly command?: Command | undefined
}
/** The input of `replica.step`: a message, a request, or a clock tick. */
export type ReplicaEvent<Command> =
  /** Runs timeouts. Send it at `deadline`, or at regular intervals. */
  | { readonly on: 'tick' }
  /**
   * Reports that a client is looking for the leader. An idle log then resumes its normal heartbeats, so that a leader
   * lost meanwhile is replaced soon.
   */
  | { readonly on: 'wanted' }
  /**
   * A hint that another replica has stopped. If that was the leader, the next is elected sooner. A wrong or missing
   * hint is harmless.
   */
  | { readonly on: 'gone'; readonly member: string }
  | { readonly on: 'message'; readonly from: string; readonly message: LogMessage<Command> }
  /** Commands that arrived together. They are sent in one message, and written in one record. */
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
  /** The client gave up on the command with this sequence number: it was not applied, and never will be. */
  | { readonly kind: 'skipped' }
  /** Not applied, because earlier commands are missing. Send all commands again, in order, from number `next` on. */
  | { readonly kind: 'early'; readonly next: number }
  /** The result of a read. At most `age` ms ago, this state had everything that its leader knew to be decided. */
  | { readonly kind: 'read'; readonly reply: Reply; readonly age: number }
  | { readonly kind: 'opened'; readonly session: number }
  | { readonly kind: 'changed'; readonly members: Members }
  /** The session is gone. This call has changed nothing; an earlier one with the same number may have. */
  | { readonly kind: 'expired' }
  /** The reply was dropped, because the client has already acknowledged it. */
  | { readonly kind: 'forgotten' }
  /** The request was not executed, because this replica does not lead. Ask `leader`, if it is known. */
  | { readonly kind: 'not-leader'; readonly leader: string | undefined }
  /** Nothing has been done, because too many requests are waiting. Ask again later. */
  | { readonly kind: 'full' }
  /** The command may or may not be decided. Ask again with the same number. */
  | { readonly kind: 'unknown' }
  /**
   * A change of members failed: another is in progress (`busy`), a new voter is `lagging`, or it is invalid
   * (`refused`).
   */
  | { readonly kind: 'busy' }
  | { readonly kind: 'lagging'; readonly replica: string }
  | { readonly kind: 'refused'; readonly error: PaxosError }

/** An action that the caller of `replica.step` must carry out, such as to store, send or reply. */
export type ReplicaEffect<Command, Reply> =
  | StoreEffect<Command>
  | { readonly do: 'send'; readonly to: string; readonly message: LogMessage<Command>; readonly ahead: boolean }
  | { readonly do: 'reply'; readonly id: RequestId; readonly outcome: Outcome<Reply> }
  /** The leader has changed, as far as this replica knows. */
  | { readonly do: 'leader'; readonly leader: string | undefined }
  /** The voters have changed. */
  | { readonly do: 'members'; readonly members: Members }

/**
 * How a leader makes sure that it still leads before it answers a read: `'quorum'` asks the others each time. `{ lease,
 * drift }` relies on a lease of that many ms; `drift` is how wrong clocks may run, such as 0.01 for one percent. If
 * clocks jump or drift more, a read may be old.
 */
export type ReadMode =
  | 'quorum'
  /**
   * Voters honor a leader for `lease` ms after its last message. `drift` is the share by which each clock may run fast
   * or slow, such as 0.01. If clocks jump or drift more, a read may be stale.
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
  /**
   * Other replicas to catch up from, in case all voters that this replica knows of have been replaced. @default none
   */
  readonly contacts?: readonly string[]
  /** The state that commands are applied to. @default required */
  readonly machine: Machine<Command, Reply>
  /** The data that this replica stored before it restarted. @default nothing */
  readonly stored?: Stored<Command>
  /**
   * The `measured` age from an earlier incarnation's `clockReading`, plus the ms that have passed since. After a restart
   * of all replicas, log time continues from there. @default log time continues at `now`
   */
  readonly storedAge?: StampAge | undefined
  /** After how many ms of silence a leader is replaced. @default 1,000 */
  readonly electionTimeout?: number
  /**
   * For a host of many logs: returns the ms since the host last received a message from a member's host, in any log.
   * With this option, the replica sends heartbeats only after `wanted` or `gone`, or if a request makes no progress.
   * Call `reconnected` when a member's address changes.
   * @default none: heartbeats run during requests, and for ten election timeouts after them
   */
  readonly silenceOf?: (member: string) => number
  /** How a leader makes sure that it still leads before it answers a read. @default `'quorum'` */
  readonly reads?: ReadMode
  /** The limits of client sessions. @default 10,000 sessions, one hour */
  readonly sessions?: SessionLimits
  /** How many slots lie between two snapshots. @default 10,000 */
  readonly compactAfter?: number
  /** How many slots stay in the log after a snapshot, for replicas that are a little behind. @default 1,000 */
  readonly retain?: number
  /** How many requests may wait for their answers. More get the answer `full`. @default 10,000 */
  readonly waiting?: number
  /** How many entries one message may hold. @default 1,000 */
  readonly batch?: number
  /** How many entries may be on their way to one voter. @default 10,000 */
  readonly window?: number
  /** Returns a command's size in bytes. A message then holds at most 4 MiB of commands, or one. @default no limit */
  readonly sizeOf?: (command: Command) => number
  /**
   * Called after a snapshot: returns the first slot that another replica still needs. The log keeps up to 256 MiB of
   * entries from there on. @default only `retain` slots stay
   */
  readonly retainFrom?: (snapshot: Snapshot) => number
}

export const DEFAULTS = {
  electionTimeout: 1_000,
  compactAfter: 10_000,
  retain: 1_000,
  waiting: 10_000,
  batch: 1_000,
  window: 10_000,
}

/** Validates the options of a `Replica`. Throws InvalidCall. */
export function checkReplicaOptions<Command, Reply>(options: ReplicaOptions<Command, Reply>): void {
  checkOptions('Replica', options, {
    member: 'string',
    founders: 'array',
    quorums: 'object',
    contacts: 'array',
    machine: 'object',
    stored: 'object',
    storedAge: 'any',
    electionTimeout: 'positive',
    silenceOf: 'function',
    reads: 'any',
    sessions: 'object',
    compactAfter: 'whole',
    retain: 'whole',
    waiting: 'whole',
    batch: 'count',
    window: 'count',
    sizeOf: 'function',
    retainFrom: 'function',
  })
  checkOptions('Replica: quorums', options.quorums ?? {}, ['prepare', 'accept'])
  checkOptions('Replica: sessions', options.sessions ?? {}, { most: 'count', idle: 'ms' })
}

/** The value of `replica.status`: the replica's role, its leader, the voters, and the extent of its log. */
export interface ReplicaStatus {
  readonly role: 'leader' | 'candidate' | 'follower' | 'learner'
  readonly leader: string | undefined
  readonly promised: Ballot | undefined
  readonly epoch: number
  readonly voters: readonly string[]
  /**
   * After a group has lost its majority and was rebuilt from one replica's disk: the number of voters that it must grow
   * back to.
   */
  readonly growsTo?: number
  readonly decided: number
  /** The first slot in the log; `last` is the last. Earlier slots are only in the snapshot. */
  readonly first: number
  readonly last: number
  /** True if the disk has lost nothing, or the replica has learned it again. Only then does it make promises. */
  readonly isWhole: boolean
  /** If the replica has found that it lacks data: the slot up to which it must catch up to be whole. */
  readonly needsSlot?: number
  readonly sessions: number
  /** On a leader, the last acknowledged slot of each voter. */
  readonly acked: ReadonlyMap<string, number>
}
