// The receiving end of a path.
//
// Invariants:
// - Frames are delivered only by `read`, which runs between turns and after the lanes have been polled.
// - The frame with the next sequence number is validated and translated as on a link, then delivered.
// - A frame that has already arrived through the hubs is dropped.
// - An early frame blocks the path until the hubs have delivered its predecessors.
// - An invalid frame closes the path and counts as not received. It is resent through the hubs, which deal with the
//   sender.
// - The buffer never holds more than the sender's ring.
import { SYSTEM_BIT } from '../lanes/remote-lanes.ts'
import { BadFrame } from '../codec/wire-bytes.ts'
import type { PeerTables } from '../codec/wire-tables.ts'
import type { Connection } from '../net/transport.ts'
import { TransitDelay } from './delay.ts'
import type { SequenceNumbers } from './numbers.ts'
import { countMessage, MIN_FRAME_BYTES, TABLE_HEADER } from './stream.ts'

export interface PathReaderDeps {
  readonly numbers: SequenceNumbers
  /**
   * Validates an incoming frame and translates its ids to local ones. `sentAt` is its send time by the local clock.
   * Returns false if it moves an actor here from a node that is already down. Throws BadFrame.
   */
  enter(
    bytes: Uint8Array,
    words: Int32Array,
    base: number,
    length: number,
    tables: PeerTables,
    from: number,
    sentAt: number,
  ): boolean
  /** Delivers a validated frame to this thread's actor runtime. */
  receive(bytes: Uint8Array, words: Int32Array, start: number, length: number, from: number): void
  after(ms: number, run: () => void): () => void
  now(): number
  /** True if this thread may no longer write to thread `to`. */
  fenced(to: number): boolean
}

/** Received frames are acknowledged after this delay. */
const ACK_DELAY_MS = 20
/** Received frames are acknowledged at once when they add up to this size. */
const ACK_AFTER_BYTES = 48 * 1024
/**
 * The limit in bytes on received, undelivered data: the largest send window, plus the id definitions between frames.
 */
const MAX_BUFFER_BYTES = 8 * 1024 * 1024
const INITIAL_BUFFER_BYTES = 16 * 1024

export class PathReader {
  readonly from: number
  readonly #deps: PathReaderDeps
  readonly #tables: PeerTables
  readonly #connection: Connection
  readonly #delay: TransitDelay
  #bytes = new Uint8Array(INITIAL_BUFFER_BYTES)
  #words = new Int32Array(this.#bytes.buffer)
  /** The offsets between which the received but undelivered bytes lie. */
  #start = 0
  #end = 0
  /** The number of frames consumed on this connection, which acknowledgements report to the sender. */
  #count = 0
  #unackedBytes = 0
  #ackedCount = 0
  #cancelTimer: (() => void) | undefined
  /** `ended`: the peer has closed the connection. `closed`: this reader delivers no more frames. */
  ended = false
  closed = false

  constructor(from: number, connection: Connection, tables: PeerTables, deps: PathReaderDeps) {
    this.from = from
    this.#connection = connection
    this.#tables = tables
    this.#deps = deps
    this.#delay = new TransitDelay(deps.now())
  }

  push(chunk: Uint8Array): void {
    if (this.#end + chunk.length > this.#bytes.length) this.#makeRoom(chunk.length)
    if (this.closed) return
    this.#bytes.set(chunk, this.#end)
    this.#end += chunk.length
  }
  #makeRoom(length: number): void {
    const left = this.#end - this.#start
    if (left + length > MAX_BUFFER_BYTES) return this.drop()
    let size = this.#bytes.length
    while (size < left + length) size *= 2
    const from = this.#bytes
    if (size > from.length) {
      this.#bytes = new Uint8Array(size)
      this.#words = new Int32Array(this.#bytes.buffer)
    }
    this.#bytes.set(from.subarray(this.#start, this.#end))
    this.#start = 0
    this.#end = left
  }
  get isEmpty(): boolean {
    return this.#start === this.#end
  }

  /** Delivers up to `budget` frames. Returns true if more may be ready. */
  read(budget: number): boolean {
    try {
      let left = budget
      const now = this.#deps.now() // All buffered frames have arrived by this time.
      while (left-- > 0) if (!this.#next(now)) return false
      return true
    } catch (error) {
      if (!(error instanceof BadFrame)) throw error
      this.drop()
      return false
    } finally {
      if (this.isEmpty) this.#start = this.#end = 0
      this.#acknowledge()
    }
  }
  /** Consumes the next frame or table record. Returns false if it is incomplete, or must wait for a predecessor. */
  #next(now: number): boolean {
    const start = this.#start
    if (this.closed || this.#end - start < TABLE_HEADER) return false
    const length = this.#words[start >> 2]!
    if (length < 0) return this.#table(start, -length)
    if (length < MIN_FRAME_BYTES || (length & 3) !== 0 || length > MAX_BUFFER_BYTES)
      throw new BadFrame('its length is invalid', 0)
    const size = (length + 7) & ~7
    if (this.#end - start < size) return false
    const words = this.#words
    const at = (start + length - 8) >> 2
    const number = words[at]!
    const system = (words[at + 1]! & SYSTEM_BIT) !== 0
    const { numbers, enter, receive } = this.#deps
    const ahead = numbers.ahead(this.from, system, number)
    if (ahead > 1) return false
    let isWanted = ahead === 1
    if (isWanted) {
      words[start >> 2] = length - 8
      const sentAt = now - this.#delay.of(words[at + 1]!, now)
      isWanted = enter(this.#bytes, words, start >> 2, length - 8, this.#tables, this.from, sentAt)
      numbers.take(this.from, system, number)
    }
    this.#start = start + size
    this.#count = (this.#count + 1) | 0
    this.#unackedBytes += size
    if (isWanted) receive(this.#bytes, words, start, length - 8, this.from)
    return true
  }
  #table(start: number, size: number): boolean {
    const length = this.#words[(start >> 2) + 1]!
    if (size > MAX_BUFFER_BYTES || length < 0 || size !== TABLE_HEADER + ((length + 7) & ~7))
      throw new BadFrame('a table of invalid length', 0)
    if (this.#end - start < size) return false
    this.#tables.take(this.#bytes.subarray(start + TABLE_HEADER, start + TABLE_HEADER + length))
    this.#start = start + size
    return true
  }

  #acknowledge(): void {
    if (this.#count === this.#ackedCount || this.closed) return
    if (this.#unackedBytes >= ACK_AFTER_BYTES) this.#sendAck()
    else this.#cancelTimer ??= this.#deps.after(ACK_DELAY_MS, () => this.#sendAck())
  }
  #sendAck(): void {
    this.#cancelTimer?.()
    this.#cancelTimer = undefined
    // Do not write to a peer that may be gone: a failed write would close the connection and discard its unread data.
    if (this.closed || this.ended || this.#deps.fenced(this.from)) return
    this.#ackedCount = this.#count
    this.#unackedBytes = 0
    this.#connection.write(countMessage(this.#count))
  }
  /** Acknowledges all consumed frames, then closes the connection gracefully. */
  close(): void {
    if (this.#count !== this.#ackedCount) this.#sendAck()
    this.drop(false)
  }
  drop(atOnce = true): void {
    this.closed = true
    this.#cancelTimer?.()
    this.#cancelTimer = undefined
    this.#start = this.#end = 0
    if (atOnce) this.#connection.destroy()
    else this.#connection.finish()
  }
}
