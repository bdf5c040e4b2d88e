// Lets jobs wait in the ring although they hold objects that only a port can carry, such as shared memory or a key. All
// threads get a clone of the objects ahead of time, and the jobs refer to them by an id.
//
// Invariants:
// - A thread is sent a list before any job that uses it is offered, and keeps it while such a job has a slot.
// - A list that no job uses is dropped within two sweeps, so that its memory can be freed.
import { setTimeout } from 'node:timers'
import type { Clones } from '../../core/offload/attachments.ts'
import type { PoolThread } from './pool-thread.ts'

const SWEEP_MS = 100
/** A thread in a long job does not read its port, which keeps the objects alive. It gets no more than about this much. */
const MAX_UNREAD_KIB = 32 * 1024
const MIN_LIST_KIB = 128

export interface SharedList {
  readonly id: number
  readonly objects: readonly object[]
  /** An estimate of the memory that the objects hold. */
  readonly kib: number
}
export interface ListEntry {
  readonly list: SharedList
  /** The number of jobs with a slot that use the list. */
  users: number
  wasUsedSinceSweep: boolean
}

export class SharedClones {
  readonly #threads: ReadonlyMap<number, PoolThread>
  readonly #entries = new Map<string, ListEntry>()
  /** An object that is in many lists takes its memory only once. */
  readonly #counted = new WeakSet<object>()
  #lastId = 0

  constructor(threads: ReadonlyMap<number, PoolThread>) {
    this.#threads = threads
  }

  find({ key }: Clones): ListEntry | undefined {
    const entry = this.#entries.get(key)
    if (entry !== undefined) entry.wasUsedSinceSweep = true
    return entry
  }
  /** Sends the objects to all threads. Returns undefined instead if one of them is too far behind. */
  share({ key, objects }: Clones): ListEntry | undefined {
    for (const thread of this.#threads.values()) if (thread.unreadKib >= MAX_UNREAD_KIB) return undefined
    let kib = MIN_LIST_KIB
    for (const object of objects) {
      if (!this.#counted.has(object)) kib += Math.ceil(bytesOf(object) / 1024)
      this.#counted.add(object)
    }
    this.#lastId = (this.#lastId + 1) | 0 || 1
    const entry = { list: { id: this.#lastId, objects, kib }, users: 0, wasUsedSinceSweep: false }
    if (this.#entries.set(key, entry).size === 1) setTimeout(this.#sweep, SWEEP_MS).unref()
    for (const thread of this.#threads.values()) thread.share(entry.list)
    return entry
  }
  shareAllWith(newThread: PoolThread): void {
    for (const { list } of this.#entries.values()) newThread.share(list)
  }

  readonly #sweep = (): void => {
    const ids: number[] = []
    for (const [key, entry] of this.#entries) {
      if (entry.users === 0 && !entry.wasUsedSinceSweep && this.#entries.delete(key)) ids.push(entry.list.id)
      entry.wasUsedSinceSweep = false
    }
    if (ids.length > 0) for (const thread of this.#threads.values()) thread.unshare(ids)
    if (this.#entries.size > 0) setTimeout(this.#sweep, SWEEP_MS).unref()
  }
}

/** Returns the size of shared memory or of a Blob, and 0 for anything else. */
function bytesOf(object: { buffer?: ArrayBufferLike; byteLength?: number; size?: number }): number {
  return object.buffer?.byteLength ?? object.byteLength ?? object.size ?? 0
}
