// The part of a store's contract that finds keys by the fields of their state. README.md has the reasons.
//
// Invariants:
// - A group's index has one definition, which identifies the code that computes its fields.
// - A commit that changes a state also stores its fields by that definition, or else marks the key as stale.
// - So an index without unscanned, stale and failed keys agrees with the stored states.
import type { JsonText, Page } from './contract.ts'

/** How long an index stays in the store after the last node has used it. */
export const INDEX_RETENTION_MS: number = 7 * 86_400_000
/** Each query reads the status, so it counts no more stale keys than this, and as many failed ones. */
export const MAX_COUNTED_KEYS = 100_000
export const MAX_CHECKED_BYTES = 8_000_000

/** The encoded values (index-values.ts) of one key, by the field's name. Null leaves the key out of the index. */
export type StoredFields = Readonly<Record<string, string>> | null

/** The fields that a commit stores with its state, and the definition of the code that has computed them. */
export interface IndexedState {
  readonly definition: string
  readonly fields: StoredFields
}

export interface IndexId {
  readonly group: string
  readonly definition: string
}

export interface IndexStatus {
  readonly definition: string
  /** When a node with this definition has last renewed the index. */
  readonly usedAt: number
  /** An estimate of the keys that `scan` has not reached. It is 0 exactly when the scan has ended. */
  readonly unscanned: number
  readonly stale: number
  readonly failed: number
  /** The error of the first failed key. */
  readonly error: string | null
}

/** `stale`: the key's fields must be computed again. `failed`: that has thrown. */
export type KeyStatus = 'current' | 'stale' | 'failed'

export interface IndexedKeyQuery {
  readonly group: string
  readonly status: KeyStatus
  /** The least key to return. */
  readonly from: string
  readonly limit: number
}

export interface IndexedKey {
  readonly key: string
  readonly fields: StoredFields
  /** Null if the key has been forgotten. */
  readonly state: JsonText | null
  readonly version: number
}

/** The fields of a key, or else an error, with the state from which they were computed. */
export interface Repair extends IndexedKey {
  readonly error: string | null
}

/** The encoded values of a field from `from` up to, but not including, `to`. */
export interface FieldRange {
  readonly field: string
  readonly from: string
  readonly to: string
  /** For a range that contains null: also the keys that lack the field, which count as null. They have no entries. */
  readonly orAbsent?: boolean
}

export interface IndexQuery {
  readonly group: string
  /** A key must lie in all of them. The result is ordered by the field of the first, and then by key. */
  readonly ranges: readonly FieldRange[]
  readonly reverse: boolean
  /** The last item of the previous page. Its value lies in the first range, or is empty if there is none. */
  readonly after?: readonly [value: string, key: string] | undefined
  readonly limit: number
}

export interface IndexMatch {
  readonly key: string
  readonly fields: NonNullable<StoredFields>
}

export interface QueryCheck {
  /** The index must have this definition, and have ended its scan. That confirms its current keys. Null confirms none. */
  readonly definition: string | null
  /** So many keys may be unconfirmed, with states of up to MAX_CHECKED_BYTES together. */
  readonly maxKeys: number
}

/** An answer is complete if its unconfirmed keys have the right fields. Both show the same moment. */
export interface CheckedAnswer<T> {
  readonly answer: T
  readonly unconfirmed: readonly IndexedKey[]
}

/** In a PostgreSQL store of format 1, `status` throws InvalidCall. So call it first. */
export interface IndexStore {
  /** Null if the group has no index. Its commits then store no fields. */
  status(group: string): Promise<IndexStatus | null>
  /** Returns the matching keys, as they were at one moment. */
  find(query: IndexQuery): Promise<IndexMatch[]>
  count(group: string, ranges: readonly FieldRange[]): Promise<number>
  /** Like `find` and `count`. Null if the index does not meet the check at that moment. */
  findChecked(query: IndexQuery, check: QueryCheck): Promise<CheckedAnswer<IndexMatch[]> | null>
  countChecked(group: string, ranges: readonly FieldRange[], check: QueryCheck): Promise<CheckedAnswer<number> | null>
  /** Returns each field that some key has, ordered by name, with its greatest value. */
  fields(group: string): Promise<{ field: string; value: string }[]>

  /** Creates the index, or replaces its definition, and starts the scan again. The stored fields stay. */
  reset(index: IndexId, now: number): Promise<void>
  /** Sets `usedAt`. Like `scan` and `repair`, it does nothing if the index has another definition. */
  renew(index: IndexId, now: number): Promise<void>
  /** Marks the next `limit` keys as stale, and returns a lower bound of them. Null if it has done nothing. */
  scan(index: IndexId, limit: number): Promise<string | null>
  /** Returns a page of the keys that have a status, in order. A current key without fields is not listed. */
  read(query: IndexedKeyQuery): Promise<Page<IndexedKey>>
  /** Stores the fields of each key that still has the given state. It may skip a key that is being written. */
  repair(index: IndexId, repairs: readonly Repair[]): Promise<void>
  /** Deletes up to `limit` keys of an index that is unused for INDEX_RETENTION_MS, and at last the index. Counts them. */
  expire(now: number, limit: number): Promise<number>
}
