// The format of a replica on disk: a snapshot, and the entries merged since. Recovery replays the entries in order. All
// field names and tags are stored, and so are fixed.
//
// Invariant: an entry is on disk before its content is revealed to any other node or caller.
import type { DeltaWire } from '../../mergeable/mergeable.ts'
import type { Event, VersionVector } from '../../mergeable/version-vector.ts'
import type { AnswerHeaderWire, KeyStateWire } from './messages.ts'

/** One journal entry: a change, a catch-up answer ('news'), or the retirement of a writer name ('over'). */
export type Entry =
  | {
      readonly is: 'change'
      readonly key: string
      readonly parts: readonly DeltaWire[]
      readonly event: Event
      /** True if this replica made the change. */
      readonly isOwn: boolean
    }
  | ({ readonly is: 'news'; readonly news: readonly KeyStateWire[] } & AnswerHeaderWire)
  /** Retires a writer name, because other replicas know more changes under it than this disk did. */
  | { readonly is: 'over'; readonly name: string }

/** The complete state of a replica on disk. `seen` is its version vector, and `gone` its garbage collection horizon. */
export interface Snapshot {
  /** The writer names that the replica may use, with the last change number written under each. */
  readonly names: ReadonlyMap<string, number>
  readonly seen: VersionVector
  /** The ids of changes not yet received but known to be overwritten, so that they take no effect on arrival. */
  readonly over?: VersionVector | undefined
  readonly gone: VersionVector
  readonly log: ReadonlyMap<string, readonly Logged[]>
  readonly states: ReadonlyMap<string, DeltaWire>
}
/** An entry of the change log: the number of a writer's change, and the key that it changed. */
export interface Logged {
  readonly number: number
  readonly key: string
}
export interface Saved {
  readonly snapshot: Snapshot | undefined
  /** The entries written after the snapshot. */
  readonly entries: readonly Entry[]
}
