// Splits a large value into pieces, and joins them again. The receiver requests a few pieces at a time, so a
// transfer fills no queue, and other messages pass between its pieces.
//
// Invariants:
// - The bytes under an id never change once a piece of them has been read.
// - A value is encoded only when its first piece is read, as most offers are never taken.
import type { ReplicaPort } from './replica-port.ts'
import { MIB } from './sizes.ts'

/** Sender and receiver must agree on this size, so it is the same in every release. */
const PIECE_BYTES = MIB
/** Under load, each request waits behind the calls of both replicas, so one piece at a time would be slow. */
const MAX_PIECES_IN_FLIGHT = 8
/** How long a replica keeps a value, or log entries, for a receiver that has fallen silent. */
export const RECEIVER_TIMEOUT_MS = 30_000

export interface PieceRequest {
  readonly id: string
  readonly offset: number
}
export interface Piece extends PieceRequest {
  readonly total: number
  readonly bytes: Uint8Array
}
interface Offered {
  readonly topic: string | undefined
  /** The value, or its bytes once it is being read. */
  content: object
  expiresAt: number
}

/** The values that one incarnation of a replica has offered. */
export class PieceSource {
  readonly #port: ReplicaPort
  readonly #offered = new Map<string, Offered>()
  #count = 0

  constructor(port: ReplicaPort) {
    this.#port = port
  }
  /** Returns the id under which a value can be read. It replaces that of the same `topic`, unless that is being read. */
  offer(value: object, topic?: string): string {
    const same = [...this.#offered].find(([, offered]) => topic !== undefined && offered.topic === topic)
    const [id, earlier] = same ?? [`${this.#port.incarnation} ${++this.#count}`]
    if (!(earlier?.content instanceof Uint8Array))
      this.#offered.set(id, { topic, content: value, expiresAt: this.#port.now() + RECEIVER_TIMEOUT_MS })
    return id
  }
  /** Returns a piece, or undefined if the value has expired. A request for the end of the value releases it. */
  read({ id, offset }: PieceRequest): Piece | undefined {
    const offered = this.#offered.get(id)
    if (offered === undefined) return undefined
    const all = offered.content instanceof Uint8Array ? offered.content : this.#port.encode(offered.content)
    if (offset >= all.length) return void this.#offered.delete(id)
    offered.content = all
    offered.expiresAt = this.#port.now() + RECEIVER_TIMEOUT_MS
    return { id, offset, total: all.length, bytes: all.slice(offset, offset + PIECE_BYTES) }
  }
  dropExpired(now: number): void {
    for (const [id, { expiresAt }] of this.#offered) if (expiresAt <= now) this.#offered.delete(id)
  }
}

/** Joins the pieces of one value, in any order. */
export class Assembly {
  readonly id: string
  /** The offsets of the pieces that are requested, and have not arrived. The first piece tells the total size. */
  readonly #pending = new Set([0])
  #requestedUpTo = 0
  #bytes: Uint8Array | undefined = undefined

  constructor(id: string) {
    this.id = id
  }
  /** The value's bytes, once all have arrived. */
  get result(): Uint8Array | undefined {
    return this.#pending.size === 0 ? this.#bytes : undefined
  }
  /** The oldest unanswered request, or else the one that releases the value. */
  get next(): PieceRequest {
    const [offset = this.#bytes!.length] = this.#pending
    return { id: this.id, offset }
  }
  /** Adds a piece, and returns the further requests to send. Returns undefined if the piece was not awaited. */
  add({ id, offset, total, bytes }: Piece): PieceRequest[] | undefined {
    if (id !== this.id || !this.#pending.delete(offset)) return undefined
    this.#bytes ??= new Uint8Array(total)
    this.#bytes.set(bytes, offset)
    const requests: PieceRequest[] = []
    while (this.#pending.size < MAX_PIECES_IN_FLIGHT && this.#requestedUpTo + PIECE_BYTES < total) {
      this.#pending.add((this.#requestedUpTo += PIECE_BYTES))
      requests.push({ id, offset: this.#requestedUpTo })
    }
    return requests
  }
}
