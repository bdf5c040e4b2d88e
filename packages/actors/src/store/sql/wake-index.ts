// What the sweep and the repair of wake-ups need of a SQL store: access to its messages by `wake`.
import type { ActorKey } from '../contract.ts'

/** A message in the index of `wake`. `address` is where the database has its row, which another may take later. */
export type WakeEntry = readonly [address: string | number, key: string, wake: number]
export type FutureEntry = readonly [...WakeEntry, ready: number]
export type WakeChange = readonly [...WakeEntry, group: string, newWake: number]

export interface WakeRange {
  readonly group: string
  /** The lowest `wake` to read. */
  readonly from: number
  readonly limit: number
  /** If true, the range has one parked message of each key. Otherwise it has the messages that are due. */
  readonly isParked: boolean
}

export interface WakeIndex {
  /** Returns the entries of each range, ordered by `wake`. */
  read(ranges: readonly WakeRange[], now: number): Promise<WakeEntry[][]>
  /** Like `read`, for messages that are not due. */
  readAhead(starts: readonly Pick<WakeRange, 'group' | 'from'>[], limit: number): Promise<FutureEntry[][]>
  /** Changes the messages that are still as they were read, and not locked. Returns their keys. */
  change(changes: readonly WakeChange[]): Promise<ActorKey[]>
}
