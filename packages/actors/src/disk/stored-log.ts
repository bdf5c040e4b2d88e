// The data model of a stored log: entries numbered from 1, a snapshot that replaces the first entries, and a promise.
//
// Invariants:
// - Effects are stored atomically, and in the order in which they were written.
// - Entries, snapshots and promises are opaque: the store returns what it was given.

/** A change to a log that is to be stored. */
export type LogEffect =
  | {
      readonly do: 'persist'
      readonly record: {
        /** Replaces the stored Paxos promise, which is opaque to the store. */
        readonly promised?: unknown
        /** The number of the first entry in `votes`. These entries replace any with the same numbers. */
        readonly from?: number
        readonly votes?: readonly unknown[]
        /** An alternative to `votes`: an array of `count` entries, already encoded with `packStored`. */
        readonly packed?: { readonly count: number; readonly value: { readonly bytes: Uint8Array } }
        /** Entries up to this number never change. */
        readonly decided: number
        /** Confirms that the log is up to date, even if the disk was restored from a copy. */
        readonly isSure?: boolean
      }
    }
  /** Stores a snapshot, which replaces the previous one and all entries below `first`. */
  | { readonly do: 'snapshot'; readonly snapshot: { readonly slot: number }; readonly first: number }

/** The readable part of a log. */
export interface LogRemains {
  readonly promised: unknown
  readonly snapshot: { readonly slot: number } | undefined
  /** The number of the first entry. */
  readonly first: number
  /** The entries from `first` on. An entry that the disk has lost is undefined. */
  readonly votes: readonly unknown[]
  readonly decided: number
  /** True if the disk was restored from a backup or copied, so the log may lack acknowledged writes. */
  readonly isCopy: boolean
}
