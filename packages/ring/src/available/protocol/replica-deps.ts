// The dependencies that a replica gets from its node: a disk, a network and clocks.
//
// Invariant: `keep` writes in order. When a write is on disk, all earlier writes are too.
import type { ValueRules } from '../../mergeable/values.ts'
import type { Entry, Saved, Snapshot } from './journal.ts'
import type { Message, CatchUpAnswerWire } from './messages.ts'
import type { Reach } from './replicator.ts'

/**
 * The side effects, such as sending and storing, that a replica's protocol logic asks the actor that runs it to
 * perform.
 */
export interface ReplicaEffects {
  /** Reports that changes from other replicas were merged into these keys. */
  merged?(keys: readonly string[], mayHaveEmptiedOthers?: boolean): void
  /**
   * Reports that a state is changing, possibly outside any handler. The implementer must call the replica's `flush`
   * after the running code ends.
   */
  changing?(): void
  send(to: string, message: Message): void
  /** Sends a catch-up answer with flow control, or returns false if it cannot. `answer` is the answer's id. */
  stream?(to: string, round: string, answer: string, remains: CatchUpAnswerWire): boolean
  /**
   * Appends these entries to the journal, or replaces the journal with the snapshot from `whole`. The host calls the
   * replica's `onSaved` once that is on disk.
   */
  keep(entries: readonly Entry[], whole: () => Snapshot): void
}
export interface ReplicaDeps<S> {
  readonly make: () => S
  readonly node: string
  /** An id that is unique among all incarnations of all replicas. */
  readonly life: string
  readonly owners: readonly string[]
  readonly reach: Reach
  /** The number of disks that must have a change before the reply is sent. */
  readonly write: number
  readonly effects: ReplicaEffects
  /**
   * `now` is a monotonic clock for this incarnation. `time` is the wall clock, which orders concurrent writes. Both are
   * in ms.
   */
  readonly now: () => number
  readonly time: () => number
  /** The maximum number of keys in one message. */
  readonly chunk: number
  /** How long a replica waits before it requests a missing change, since the change may still be in transit. */
  readonly messageDelayMs: number
  /**
   * Returns when a part of a long catch-up answer last arrived from a node, for any shard. A request queued behind such
   * an answer must not time out.
   */
  readonly transferAt?: (from: string) => number
  readonly values?: ValueRules
  readonly saved?: Saved | undefined
  /** Returns true if this node accepts no more data for shards that it does not own. */
  readonly isFull?: (() => boolean) | undefined
}
