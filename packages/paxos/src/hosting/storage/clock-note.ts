// A clock note records the time of day at which a log's latest timestamp was given. After a restart of all replicas it
// tells how long the group was down, however far log time was from this node's clock (log/log-clock.ts). It is stored
// with each snapshot, so it costs a call nothing.
//
// Invariant: a note counts only on the node that wrote it, as snapshots also go to nodes with other clocks.
import { type ClockReading, type StampAge, timeAfter } from '../../log/messages.ts'
import type { Snapshot } from '../../log/state-machine.ts'
import type { Stored } from '../../log/storage.ts'

/** The time of day on one node. */
export interface WallClock {
  readonly node: string
  /** Returns ms since 1970. It jumps when the clock is set. */
  now(): number
}
/** Stored, so the names are fixed. */
interface NotedSnapshot extends Snapshot {
  readonly clockNote?: { readonly node: string; readonly time: number; readonly wall: number }
}

/** A note that is wrong by less than this is not worth another write of its snapshot. */
const MAX_NOTE_ERROR_MS = 50

export class ClockNotes {
  readonly #wall: WallClock
  /** The snapshot that is on disk. */
  #last: NotedSnapshot | undefined

  constructor(wall: WallClock, stored: Snapshot | undefined) {
    this.#wall = wall
    this.#last = stored
  }
  /** The age of the log's latest timestamp according to the stored note. */
  get storedAge(): StampAge | undefined {
    const note = this.#last?.clockNote
    return note?.node === this.#wall.node ? { time: note.time, age: this.#wall.now() - note.wall } : undefined
  }
  /** Returns the snapshot to store, with a note of this reading. */
  attach(snapshot: Snapshot, { measured, stored }: ClockReading): Snapshot {
    const known = measured ?? stored
    const clockNote = known && { node: this.#wall.node, time: known.time, wall: this.#wall.now() - known.age }
    return (this.#last = { ...snapshot, ...(clockNote && { clockNote }) })
  }
  /** True if the log has grown, or the time of day was set, since the stored note was written. */
  isOutdated({ measured }: ClockReading): boolean {
    if (measured === undefined) return false
    const { storedAge } = this
    return storedAge?.time !== measured.time || Math.abs(storedAge.age - measured.age) > MAX_NOTE_ERROR_MS
  }
}

/** Returns the ms since a stored log's last entry by the time of day. It is negative if a clock is, or was, wrong. */
export function ageOfLog({ snapshot, votes }: Stored<unknown>, wall: WallClock): number {
  const latest = votes.reduce((time, { value }) => Math.max(time, timeAfter(value)), snapshot?.time ?? 0)
  const { storedAge } = new ClockNotes(wall, snapshot)
  return storedAge?.time === latest ? storedAge.age : wall.now() - latest
}
