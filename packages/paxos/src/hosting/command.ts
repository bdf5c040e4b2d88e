// What a replicated behavior's group decides, and what comes of it. Each is sealed as one value by whoever says it, and
// opened where it is applied.
//
// Invariant: what has been decided once may be on disks for ever, so nothing here changes its meaning; what is new gets
// a name of its own.
import type { AnyRef } from '@troupe/actors'
import type { Answered } from '@troupe/actors/hosting'

export type Command =
  /** The behavior's state is made; nothing where it has been before. */
  | readonly ['begin', init: unknown]
  /**
   * What its handlers see as `ctx.key` from now on. It is said only where all nodes are of a release that knows this
   * command.
   */
  | readonly ['key', key: string]
  | readonly [
      'call',
      method: string,
      args: readonly unknown[],
      sender: AnyRef | undefined,
      asked: boolean,
      /**
       * What has been applied under it is not applied again. Earlier releases would do that, so leaders see to it that
       * no key comes up twice (replica-driver.ts).
       */
      key?: string,
      /** A hash of the arguments, kept with the key's answer. Earlier releases ignore it. */
      digest?: string | undefined,
    ]
  /** A tell that may come again: of those `from` somebody numbers only grow. */
  | readonly [
      'once',
      from: string,
      number: number,
      method: string,
      args: readonly unknown[],
      sender?: AnyRef | undefined,
    ]
  /** The group was recovered from one disk, and may have lost entries before this one (recovery.ts). */
  | readonly ['recovered']
  /** Timers are due. */
  | readonly ['due']
  /** An actor that it watches has ended. */
  | readonly ['ended', id: string, how: unknown]
  /** What it has sent, up to this number, has arrived. */
  | readonly ['arrived', upTo: number]
  /**
   * Late replies with these numbers have arrived. A leader's checksum travels in this command, without any numbers,
   * because earlier releases then ignore it.
   */
  | readonly ['heard', late: readonly number[], checksum?: Checksum]

/** What the slots from `from` to `to` have made on the leader that answered them (checked-machine.ts). */
export interface Checksum {
  readonly from: number
  readonly to: number
  /** For each handler that has run: a hash of its replies and effects. */
  readonly handlers: readonly (readonly [name: string, hash: number])[]
  /** A hash of the state after slot `to`. A large state is not hashed each time. */
  readonly state?: number
  /** Of the leader's behavior. */
  readonly version: number
  /** Why the leader cannot write a snapshot of its state. Later code needs it to say why it refuses. */
  readonly unstorable?: string
}

/** How a call ended: sealed, it is also what the table of sessions keeps. */
export type Answer = Answered
