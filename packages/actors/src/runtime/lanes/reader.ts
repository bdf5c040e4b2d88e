// The consumer's end of a lane: delivers frames without copying, and reassembles fragmented frames.
//
// Invariants:
// - The read position (TAKEN) is stored before a frame is delivered, and its space (HEAD) is released afterwards. So a
//   handler that throws, or a thread that ends, loses at most the current frame.
// - Space is released at least every quarter of the ring, so that the producer can continue meanwhile.
// - A frame whose first fragment went to an earlier reader, or whose rest never came, is dropped and counted in
//   `broken`.

import { FIRST, FRAGMENT_HEADER, HEAD, LAST, SKIP, SYSTEM, TAIL, TAKEN, WANT } from './lane.ts'
import type { Receive } from './lane.ts'
import type { SharedMemory } from './shared-memory.ts'
import type { ThreadTable } from './thread-table.ts'
import { allocate, copyBytes, release, temporary } from '../../core/buffers.ts'
import { BLOCK_BYTES, type Blocks } from './blocks.ts'

/** A large frame whose fragments have partly arrived. */
interface PartialFrame {
  readonly bytes: Uint8Array
  readonly words: Int32Array
  filled: number
}

export class LaneReader {
  readonly from: number
  /** The number of fragmented frames that can no longer be reassembled. */
  broken = 0
  readonly #fromSlot: number
  readonly #slot: number
  readonly #threadTable: ThreadTable
  readonly #header: Int32Array
  readonly #words: Int32Array
  readonly #bytes: Uint8Array
  readonly #blocks: Blocks | undefined
  readonly #mask: number
  readonly #quarter: number
  #at: number
  #released: number
  #user: PartialFrame | undefined
  #system: PartialFrame | undefined

  /** Opens the reading end of the shared-memory queue from thread `from` to thread `to`. */
  constructor(memory: SharedMemory, from: number, to: number) {
    const { threadTable } = memory
    this.from = from
    this.#fromSlot = threadTable.slotOf(from)
    this.#slot = threadTable.slotOf(to)
    this.#threadTable = threadTable
    const { header, words, bytes } = memory.lane(this.#fromSlot, this.#slot)
    this.#blocks = memory.blocks
    this.#header = header
    this.#words = words
    this.#bytes = bytes
    this.#mask = bytes.length - 1
    this.#quarter = bytes.length >> 2
    this.#released = Atomics.load(header, HEAD)
    this.#at = Atomics.load(header, TAKEN)
  }

  /** Returns the position up to which the producer has published frames. */
  loadTail(): number {
    return Atomics.load(this.#header, TAIL)
  }

  /** Delivers up to `budget` frames before position `tail`. Returns true if none of those is left. */
  read(receive: Receive, budget: number, tail = this.loadTail()): boolean {
    const words = this.#words
    let left = budget
    while (this.#at !== tail && left > 0) {
      const at = this.#at & this.#mask
      const length = words[at >> 2] as number
      if (length > 0) {
        this.#take((length + 7) & ~7)
        receive(this.#bytes, words, at, length, this.from)
        left--
      } else if (length === SKIP) {
        this.#take(this.#mask + 1 - at)
      } else {
        this.#take((7 - length) & ~7)
        if (this.#addFragment(at, -length, receive)) left--
      }
      if (((this.#at - this.#released) | 0) >= this.#quarter) this.#release(tail)
    }
    if (this.#at !== this.#released) this.#release(tail)
    return this.#at === tail
  }

  /** Discards incomplete frames because their sender is dead, and counts them as broken. */
  dropParts(): void {
    if (this.#user !== undefined) this.broken++
    if (this.#system !== undefined) this.broken++
    this.#user = this.#system = undefined
  }

  #take(size: number): void {
    this.#at = (this.#at + size) | 0
    this.#header[TAKEN] = this.#at
  }

  #release(tail: number): void {
    Atomics.store(this.#header, HEAD, this.#at)
    this.#released = this.#at
    if (Atomics.load(this.#header, WANT) === 0) return
    // Wake the producer only when at least half of the ring is free, so that it finds room for many frames.
    if (((tail - this.#at) | 0) > this.#quarter * 2) return
    Atomics.store(this.#header, WANT, 0)
    this.#threadTable.signal(this.#fromSlot, this.#slot)
  }

  /** Adds the fragment at `at` to its frame. Returns true if that completed and delivered the frame. */
  #addFragment(at: number, length: number, receive: Receive): boolean {
    const flags = this.#words[(at >> 2) + 1] as number
    const total = this.#words[(at >> 2) + 2] as number
    const system = (flags & SYSTEM) !== 0
    let part = system ? this.#system : this.#user
    if ((flags & FIRST) !== 0) {
      if (part !== undefined) this.broken++
      const bytes = temporary(allocate((total + 3) & ~3))
      part = { words: new Int32Array(bytes.buffer, 0, bytes.length >> 2), bytes, filled: 0 }
    }
    const last = (flags & LAST) !== 0
    const ticket = this.#words[(at >> 2) + 3] as number
    if (part === undefined) {
      if (ticket !== 0) this.#blocks!.free(ticket)
    } else if (ticket === 0) {
      copyBytes(this.#bytes, at + FRAGMENT_HEADER, at + length, part.bytes, part.filled)
      part.filled += length - FRAGMENT_HEADER
    } else {
      const size = Math.min(BLOCK_BYTES, total - part.filled)
      if (this.#blocks!.take(ticket, size, part.bytes, part.filled)) part.filled += size
      else part = undefined
    }
    if (last && part === undefined) this.broken++
    if (system) this.#system = last ? undefined : part
    else this.#user = last ? undefined : part
    if (!last || part === undefined) return false
    if (part.filled !== total)
      throw new Error(
        `lane ${this.from}→${this.#threadTable.incarnationIn(this.#slot)}: ${part.filled} bytes of a frame of ${total}`,
      )
    receive(part.bytes, part.words, 0, total, this.from)
    release(part.bytes)
    return true
  }
}
