// What a copy needs of the node that it is on: a disk, the way to others, and clocks.
//
// Invariant: `keep` writes in order. What it was given once is there when what came later is.
import type { ValueRules } from '../../mergeable/values.ts'
import type { Entry, Saved, Snapshot } from './journal.ts'
import type { Message, Remains } from './messages.ts'
import type { Reach } from './spread.ts'

/** What a copy wants done. */
export interface Hands {
  /** Others have changed these keys. */
  merged?(keys: readonly string[]): void
  /** A state is changing. Call `flush` once the code that runs has ended: it may belong to no turn. */
  changing?(): void
  send(to: string, message: Message): void
  /** Sends an answer as fast as the link takes it, or returns false. `answer` is its id. */
  stream?(to: string, round: string, answer: string, remains: Remains): boolean
  /**
   * Writes these entries, or in place of all that is there what `whole` gives, and calls `kept` once that is on the
   * disk.
   */
  keep(entries: readonly Entry[], whole: () => Snapshot): void
}
export interface Place<S> {
  readonly make: () => S
  readonly node: string
  /** A name that no other life of any copy has. */
  readonly life: string
  readonly owners: readonly string[]
  readonly reach: Reach
  /** On so many disks a change is to be. */
  readonly write: number
  readonly hands: Hands
  /**
   * ms by a clock that does not go back while this life lasts; and since 1970, to choose between those who did not know
   * of each other.
   */
  readonly now: () => number
  readonly time: () => number
  /** How many keys one message has at most. */
  readonly chunk: number
  /** ms for which what may be on its way is not asked for. */
  readonly patience: number
  /** When a part of a long answer last came from a node, for any shard. */
  readonly transferAt?: (from: string) => number
  readonly values?: ValueRules
  readonly saved?: Saved | undefined
  /** Whether this node keeps no more of what it does not own. */
  readonly isFull?: (() => boolean) | undefined
}
