// The entries of a log, and the messages between its replicas (see the table in README.md). All are plain data with
// fixed names. Messages may be lost, duplicated or reordered.
//
// - `prepare` is answered by `promise`, with the acceptor's votes and its last decided slot.
// - `accept` is answered by `accepted`: the sender has this ballot's entries on disk up to that slot.
// - `heartbeat` is answered by `alive`, with the ballot that the sender stands for or follows, and its progress.
// - `fetch` is answered by `learn`, or by `install` if the log no longer reaches back that far.
import type { Ballot } from '../ballot.ts'
import type { Members } from '../membership.ts'
import type { Vote } from '../decree/messages.ts'
import type { Snapshot } from './state-machine.ts'

/** The content of one log slot: a command, an abandoned command number, a new client session, or new voters. */
export type Entry<Command> =
  | {
      readonly kind: 'command'
      readonly time: number
      readonly session: number
      readonly number: number
      readonly answered: number
      readonly command: Command
    }
  /**
   * A client abandons a command number of its session. If that command has not been applied by this slot, it never will
   * be.
   */
  | {
      readonly kind: 'skip'
      readonly time: number
      readonly session: number
      readonly number: number
      readonly answered: number
      /**
       * Sets log time forward to this, and moves the state's deadlines along. Such an entry has no session. It is a
       * `skip` because every release can read that kind.
       */
      readonly setsClock?: number
    }
  /** Opens a session, whose id is this entry's slot. */
  | { readonly kind: 'open'; readonly time: number }
  /** The last entry of its epoch. It names the voters that decide the later slots. */
  | { readonly kind: 'members'; readonly time: number; readonly members: Members }

/** Returns the log time that an entry leads to. */
export function timeAfter(entry: Entry<unknown>): number {
  return entry.kind === 'skip' ? (entry.setsClock ?? entry.time) : entry.time
}

/** A timestamp in a log, and how many ms ago a leader gave it. */
export interface StampAge {
  readonly time: number
  readonly age: number
}
/** What a replica knows of the time. Older releases send none. */
export interface ClockReading {
  /** The replica's own clock. */
  readonly now: number
  /** The age of its latest timestamp, by the monotonic clocks of running replicas. */
  readonly measured?: StampAge
  /** The same by its disk and the time of day, if nothing is measured. */
  readonly stored?: StampAge
}

/** A candidate's request for promises. `decided` is the last slot that it knows to be decided. */
export interface Prepare {
  readonly kind: 'prepare'
  readonly ballot: Ballot
  readonly decided: number
}
/** An acceptor's promise, with its votes from slot `from` on. Those up to `decided` are decided. */
export interface Promised<Command> {
  readonly kind: 'promise'
  readonly ballot: Ballot
  readonly decided: number
  readonly from: number
  readonly votes: readonly Vote<Entry<Command>>[]
  readonly clock?: ClockReading
}
/** The leader's entries for the slots from `from` on. Without entries, it probes whether the sender still leads. */
export interface Accept<Command> {
  readonly kind: 'accept'
  readonly ballot: Ballot
  readonly from: number
  readonly entries: readonly Entry<Command>[]
  readonly decided: number
  /** The number of the leader's latest check that it still leads (a probe). The voter's answer echoes it. */
  readonly probe: number
}
export interface Accepted {
  readonly kind: 'accepted'
  readonly ballot: Ballot
  /** All slots up to here are accepted in this ballot, or decided. */
  readonly upTo: number
  /** True if the `accept` began after a gap, so the leader must resend from slot `upTo` + 1. */
  readonly isMissing: boolean
  readonly probe: number
}
export interface Heartbeat {
  readonly kind: 'heartbeat'
  readonly round: number
  readonly decided: number
  /**
   * Set when a log with slowed heartbeats (an idle log) gets a request. The receiver then also starts a heartbeat round
   * at once.
   */
  readonly stirs?: true
}
export interface Alive {
  readonly kind: 'alive'
  readonly round: number
  readonly epoch: number
  /** The sender's ballot. `stands` is true if the sender reaches a quorum and could lead with it. */
  readonly ballot: Ballot
  readonly stands: boolean
  /** True if the sender would answer a `prepare`: its disk has lost nothing that it has not learned again. */
  readonly isWhole: boolean
  readonly promised: Ballot | undefined
  /**
   * The ballot of the leader that the sender follows, if it reached that leader directly in its last heartbeat round.
   */
  readonly follows: Ballot | undefined
  readonly decided: number
  /** The sender's last accepted slot. Older releases leave out this and the following fields. */
  readonly last?: number
  /** Set if the sender's disk is a copy or a restored backup, and nothing has been decided since. */
  readonly isCopy?: true
  /**
   * The promise and slot that the recipient of this answer has acknowledged earlier. If the recipient's disk has less,
   * it knows that the disk was rolled back.
   */
  readonly heard?: Heard
  readonly clock?: ClockReading
}
/**
 * The latest ballot that a replica has promised and the last slot that it has acknowledged, as another replica saw
 * them.
 */
export interface Heard {
  readonly ballot: Ballot
  readonly upTo: number
}
export interface Fetch {
  readonly kind: 'fetch'
  readonly decided: number
}
/** Decided entries from slot `from` on, for a replica that is behind. */
export interface Learn<Command> {
  readonly kind: 'learn'
  readonly from: number
  readonly votes: readonly Vote<Entry<Command>>[]
  /** The last slot that the sender knows to be decided. */
  readonly decided: number
}
export interface Install {
  readonly kind: 'install'
  readonly snapshot: Snapshot
}
/** A message between the replicas of a log. */
export type LogMessage<Command> =
  | Prepare
  | Promised<Command>
  | Accept<Command>
  | Accepted
  | Heartbeat
  | Alive
  | Fetch
  | Learn<Command>
  | Install
