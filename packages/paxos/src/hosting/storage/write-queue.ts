// Queues a replica's records for its disk, together with the messages that must wait for them.
//
// Invariants:
// - One write is in progress at a time, and the next write takes all records that have accumulated meanwhile.
// - A message is released when all records before it are on disk, and messages keep their order.
import type { Sealed } from '@troupe/actors/hosting'
import type { LogMessage } from '../../log/messages.ts'
import type { StoreEffect } from '../../log/storage.ts'

export interface Send {
  readonly to: string
  readonly message: LogMessage<Sealed>
}
interface Batch {
  readonly writes: StoreEffect<Sealed>[]
  readonly sends: Send[]
}

export class WriteQueue {
  #gathered: Batch = { writes: [], sends: [] }
  #writing: Batch | undefined = undefined

  /** Whether all records are on disk. */
  get isEmpty(): boolean {
    return this.#writing === undefined && this.#gathered.writes.length === 0
  }
  /** The records that no write has taken yet. */
  get waiting(): readonly StoreEffect<Sealed>[] {
    return this.#gathered.writes
  }
  add(effect: StoreEffect<Sealed>): void {
    this.#gathered.writes.push(effect)
  }
  sendBehind(send: Send): void {
    this.#gathered.sends.push(send)
  }
  /** Starts a write, and gives its records. Undefined if there are none, or a write is under way. */
  start(): readonly StoreEffect<Sealed>[] | undefined {
    if (this.#writing !== undefined || this.#gathered.writes.length === 0) return undefined
    this.#writing = this.#gathered
    this.#gathered = { writes: [], sends: [] }
    return this.#writing.writes
  }
  /** Marks the current write as synced, and returns the messages that may now be sent. */
  finish(): readonly Send[] {
    const { sends } = this.#writing!
    this.#writing = undefined
    // if no further records are queued, the messages queued during this write can leave too
    return this.isEmpty ? [...sends, ...this.#gathered.sends.splice(0)] : sends
  }
}
