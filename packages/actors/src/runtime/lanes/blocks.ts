// Blocks of shared memory that all lanes of a process borrow for the fragments of large frames. Through its ring alone, a
// frame of 4 MB would make its two threads wait for each other some twenty times.
//
// Invariants:
// - A block's word is 0 while it is free, and otherwise its ticket, which the fragment's record holds too.
// - A ticket is redeemed once, after the copy. So if a lost thread and a survivor both read a fragment, the one that may
//   have copied another frame's bytes finds out.
// - No lane depends on a free block. So the blocks that a thread was copying when it was lost cost only speed.
import { copyBytes } from '../../core/buffers.ts'

export const BLOCK_BYTES = 256 * 1024
const BLOCKS = 64
/** The word that makes tickets unique. A ticket's low bits are its block, and its top bit is set. */
const COUNTER = BLOCKS
const HEADER_BYTES = 1024

export class Blocks {
  readonly #words: Int32Array
  readonly #bytes: Uint8Array

  static reserve(): SharedArrayBuffer {
    return new SharedArrayBuffer(HEADER_BYTES + BLOCKS * BLOCK_BYTES)
  }
  constructor(memory: SharedArrayBuffer) {
    this.#words = new Int32Array(memory, 0, COUNTER + 1)
    this.#bytes = new Uint8Array(memory, HEADER_BYTES)
  }

  /** Takes the first free block, so that few pages are touched. Returns its ticket, or 0 if none is free. */
  borrow(): number {
    for (let block = 0; block < BLOCKS; block++) {
      if (this.#words[block] !== 0) continue
      const ticket = Atomics.add(this.#words, COUNTER, BLOCKS) | block | (1 << 31)
      if (Atomics.compareExchange(this.#words, block, 0, ticket) === 0) return ticket
    }
    return 0
  }
  fill(ticket: number, bytes: Uint8Array, start: number, end: number): void {
    copyBytes(bytes, start, end, this.#bytes, (ticket & (BLOCKS - 1)) * BLOCK_BYTES)
  }

  /** Copies a block into `to` at `at`, and frees it. Returns false if it was freed before, so that the copy is invalid. */
  take(ticket: number, length: number, to: Uint8Array, at: number): boolean {
    const start = (ticket & (BLOCKS - 1)) * BLOCK_BYTES
    copyBytes(this.#bytes, start, start + length, to, at)
    return this.free(ticket)
  }
  free(ticket: number): boolean {
    return Atomics.compareExchange(this.#words, ticket & (BLOCKS - 1), ticket, 0) === ticket
  }
}
