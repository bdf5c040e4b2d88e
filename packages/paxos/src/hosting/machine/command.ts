// The commands in a replicated behavior's log, and their results. The sender serializes (seals) each as one value, and
// each replica deserializes it when applying it.
//
// Invariant: a decided command may stay on disk forever, so no tag or field here changes its name or meaning. A new
// kind of command gets a new tag.
import type { AnyRef } from '@troupe/actors'
import type { Answered, RecordedActor, Sealed } from '@troupe/actors/hosting'

export type Command =
  /** Creates the behavior's state. Does nothing if the state exists. */
  | readonly ['begin', init: unknown]
  /** Sets the entity key (the actor's id in a sharded set) that handlers see as `ctx.key` from now on. */
  | readonly ['key', key: string]
  | readonly [
      'call',
      method: string,
      args: readonly unknown[],
      sender: AnyRef | undefined,
      asked: boolean,
      /**
       * The idempotency key. A call is applied at most once per key, and the leader keeps a repeat out of the log
       * (driver/client-requests.ts).
       */
      key?: string,
      /**
       * A hash of the arguments, stored with the reply to detect an idempotency key reused for other arguments. Release
       * 8 ignores it.
       */
      digest?: string | undefined,
      /** Set if the caller has chosen the idempotency key, which is then remembered for days. 0.8.0 ignores it. */
      isChosen?: boolean,
    ]
  /**
   * Gives the fields that `state()` has gained their defaults. A replica of 0.8.0 skips it, fails the next checksum, and
   * takes the leader's snapshot. Replicas write a snapshot at once, so that 0.8.0 need not replay it after a rollback.
   */
  | readonly ['fill', defaults: RecordedActor['missingDefaults']]
  /** A tell that may be resent. Numbers grow for each sender `from`, so the group can drop duplicates. */
  | readonly [
      'once',
      from: string,
      number: number,
      method: string,
      args: readonly unknown[],
      sender?: AnyRef | undefined,
    ]
  /**
   * The group was recovered from one disk (recovery.ts) or restored, and may have lost entries before this one. `random`
   * gives its events new ids.
   */
  | readonly ['recovered', random?: number, isRestore?: true]
  /** Fires the timers that are due. */
  | readonly ['due']
  /** Reports that an actor watched by the group has stopped. */
  | readonly ['ended', id: string, how: unknown]
  /** Records that the group's outgoing messages up to this number have been delivered. */
  | readonly ['arrived', upTo: number]
  /**
   * Records that clients have received the deferred replies with these numbers, so the group can drop them. A leader
   * also sends its checksum in this command, with no numbers.
   */
  | readonly ['heard', late: readonly number[], checksum?: Checksum]

/** Hashes of the leader's results for the slots `from` to `to` (checked-machine.ts). Stored, so the names are fixed. */
export interface Checksum {
  readonly from: number
  readonly to: number
  /** For each handler that has run: a hash of its replies and effects. */
  readonly handlers: readonly (readonly [name: string, hash: number])[]
  /** A hash of the state after slot `to`. A large state is not hashed each time. */
  readonly state?: number
  /** The version of the leader's behavior. */
  readonly version: number
  /**
   * Why the leader cannot snapshot its state. If newer code later cannot replay the log, its error message quotes this.
   */
  readonly unstorable?: string
  /** The defaults of new state fields, which the leader applied just before an earlier leader's entry in this slot. */
  readonly fill?: readonly [slot: number, command: Sealed]
}

/** The result of a call. The session table keeps it in serialized form. */
export type CallResult = Answered
