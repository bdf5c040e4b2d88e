// What comes by one path, on the thread that it leads to.
//
// Invariants: frames are taken in only when `read` is called, so between turns and behind what the lanes have brought.
// The next one by its number is handed on, checked and translated as the hub does it with those of links; one that has
// come by the hubs is dropped; one that is early waits, with all behind it, until the hubs have brought what goes
// before. A frame that makes no sense ends the path, and counts as not taken: it comes again by the hubs, which judge
// whoever sends such. More than a ring holds never waits here.
import { SYSTEM_BIT } from '../lanes/far-lanes.ts'
import { BadFrame } from '../codec/wire-bytes.ts'
import type { PeerTables } from '../codec/wire-tables.ts'
import type { Connection } from '../net/transport.ts'
import { Delay } from './delay.ts'
import type { Numbers } from './numbers.ts'
import { countMessage, SHORTEST, TABLE_HEADER } from './stream.ts'

export interface ReaderParts {
  readonly numbers: Numbers
  /**
   * Checks a frame that was sent at that time by this clock, and translates it; false where it comes too late to be
   * taken in. Throws BadFrame.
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
  /** Takes it in. */
  receive(bytes: Uint8Array, words: Int32Array, start: number, length: number, from: number): void
  after(ms: number, run: () => void): () => void
  now(): number
  /** Whether nothing may be written to that thread any more. */
  fenced(to: number): boolean
}

/** ms after which the other side is told what was taken in, and bytes after which it is told at once. */
const ACKNOWLEDGE = 20
const MUCH = 48 * 1024
/** What may wait here: the largest ring, with tables between. */
const MOST = 8 * 1024 * 1024
const SMALLEST = 16 * 1024

export class PathReader {
  readonly from: number
  readonly #parts: ReaderParts
  readonly #tables: PeerTables
  readonly #connection: Connection
  readonly #delay: Delay
  #bytes = new Uint8Array(SMALLEST)
  #words = new Int32Array(this.#bytes.buffer)
  /** What has come and was not taken in lies between these two. */
  #start = 0
  #end = 0
  /** Frames and bytes that were taken in; and what the other side was told of them. */
  #count = 0
  #taken = 0
  #told = 0
  #stopClock: (() => void) | undefined
  /** The other side has ended the connection; nothing of this path is taken in any more. */
  ended = false
  over = false

  constructor(from: number, connection: Connection, tables: PeerTables, parts: ReaderParts) {
    this.from = from
    this.#connection = connection
    this.#tables = tables
    this.#parts = parts
    this.#delay = new Delay(parts.now())
  }

  push(chunk: Uint8Array): void {
    if (this.#end + chunk.length > this.#bytes.length) this.#makeRoom(chunk.length)
    if (this.over) return
    this.#bytes.set(chunk, this.#end)
    this.#end += chunk.length
  }
  #makeRoom(length: number): void {
    const left = this.#end - this.#start
    if (left + length > MOST) return this.drop()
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

  /** Takes in up to so many frames; true when more are there that can be. */
  read(budget: number): boolean {
    try {
      let left = budget
      const now = this.#parts.now() // all that is here has come by then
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
  /** False where nothing is there, or it has to wait. */
  #next(now: number): boolean {
    const start = this.#start
    if (this.over || this.#end - start < TABLE_HEADER) return false
    const length = this.#words[start >> 2]!
    if (length < 0) return this.#table(start, -length)
    if (length < SHORTEST || (length & 3) !== 0 || length > MOST) throw new BadFrame('its length is invalid', 0)
    const size = (length + 7) & ~7
    if (this.#end - start < size) return false
    const words = this.#words
    const at = (start + length - 8) >> 2
    const number = words[at]!
    const system = (words[at + 1]! & SYSTEM_BIT) !== 0
    const { numbers, enter, receive } = this.#parts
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
    this.#taken += size
    if (isWanted) receive(this.#bytes, words, start, length - 8, this.from)
    return true
  }
  #table(start: number, size: number): boolean {
    const length = this.#words[(start >> 2) + 1]!
    if (size > MOST || length < 0 || size !== TABLE_HEADER + ((length + 7) & ~7))
      throw new BadFrame('a table of invalid length', 0)
    if (this.#end - start < size) return false
    this.#tables.take(this.#bytes.subarray(start + TABLE_HEADER, start + TABLE_HEADER + length))
    this.#start = start + size
    return true
  }

  #acknowledge(): void {
    if (this.#count === this.#told || this.over) return
    if (this.#taken >= MUCH) this.#tell()
    else this.#stopClock ??= this.#parts.after(ACKNOWLEDGE, () => this.#tell())
  }
  #tell(): void {
    this.#stopClock?.()
    this.#stopClock = undefined
    // a write that fails would end the connection, with what is still to be read
    if (this.over || this.ended || this.#parts.fenced(this.from)) return
    this.#told = this.#count
    this.#taken = 0
    this.#connection.write(countMessage(this.#count))
  }
  /** All that was taken in is told, and nothing more comes. */
  close(): void {
    if (this.#count !== this.#told) this.#tell()
    this.drop(false)
  }
  drop(atOnce = true): void {
    this.over = true
    this.#stopClock?.()
    this.#stopClock = undefined
    this.#start = this.#end = 0
    if (atOnce) this.#connection.destroy()
    else this.#connection.finish()
  }
}
