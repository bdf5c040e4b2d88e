// The shared memory of one thread's paths: rings of sent frames (ring.ts), and the last sequence numbers received from
// each remote thread. If the thread is lost, its hub continues from this state.
//
// The header holds: ring count | bytes per ring | row count | open paths.
// A row holds: remote thread id | last user sequence number | last system sequence number.
//
// Invariants:
// - The memory belongs to a slot (runtime/lanes/thread-table.ts), and only that slot's thread writes it.
// - The next incarnation starts with `clear`, and only after the hub has read the state of its predecessor.
import { PathRing, RING_HEADER_BYTES } from './ring.ts'

export interface PathSize {
  readonly rings: number
  /** The size in bytes, a power of two, of each ring buffer that keeps one connection's unacknowledged frames. */
  readonly ring: number
  /** How many remote threads can have direct connections to this thread. Each takes a row of sequence numbers. */
  readonly rows: number
}
/** The header word with the number of ring buffers, one for each outgoing connection to a remote thread. */
const RINGS = 0
/** The header word with the size of each ring in bytes. */
const RING = 1
/** The header word with the number of rows, each for the last sequence numbers received from one remote thread. */
const ROWS = 2
/** The header word with the number of this thread's open direct connections to remote threads. */
const OPEN = 3
const HEADER_WORDS = 64
export const ROW_WORDS = 4

/** The limit in bytes on a process's address space for the unacknowledged frames of thread-to-thread connections. */
const MAX_TOTAL_BYTES = 1024 * 1024 * 1024
const RING_BYTES = 256 * 1024
const MAX_RINGS = 16
const MAX_ROWS = 1_024

/**
 * Sizes each thread's shared memory for direct connections to remote threads, in a process of up to `slots` threads.
 */
export function pathSize(slots: number): PathSize {
  const rings = Math.floor(MAX_TOTAL_BYTES / RING_BYTES / slots)
  return { rings: Math.max(1, Math.min(MAX_RINGS, rings)), ring: RING_BYTES, rows: MAX_ROWS }
}

export class PathMemory {
  readonly rings: readonly PathRing[]
  /** The table of the last sequence numbers received, with ROW_WORDS words for each remote thread. */
  readonly rows: Int32Array<SharedArrayBuffer>
  readonly #header: Int32Array<SharedArrayBuffer>

  static create({ rings, ring, rows }: PathSize): SharedArrayBuffer {
    const words = HEADER_WORDS + rows * ROW_WORDS
    const memory = new SharedArrayBuffer(words * 4 + rings * (RING_HEADER_BYTES + ring))
    new Int32Array(memory).set([rings, ring, rows])
    return memory
  }

  constructor(memory: SharedArrayBuffer) {
    this.#header = new Int32Array(memory, 0, HEADER_WORDS)
    const { [RINGS]: rings, [RING]: ring, [ROWS]: rows } = this.#header
    this.rows = new Int32Array(memory, HEADER_WORDS * 4, rows! * ROW_WORDS)
    const first = HEADER_WORDS * 4 + this.rows.byteLength
    this.rings = Array.from(
      { length: rings! },
      (_, at) => new PathRing(memory, first + at * (RING_HEADER_BYTES + ring!), ring!),
    )
  }

  /** Resets the memory for a new incarnation. Unused pages stay untouched, so they take no physical memory. */
  clear(): void {
    if (this.rows.some(word => word !== 0)) this.rows.fill(0)
    for (const ring of this.rings) if (ring.head !== ring.tail) ring.empty()
    if (this.open !== 0) this.open = 0
  }
  /**
   * Returns the total number of open outgoing connections to remote threads, over the threads that own these buffers.
   */
  static countOpen(all: readonly SharedArrayBuffer[]): number {
    return all.reduce((sum, memory) => sum + Atomics.load(new Int32Array(memory, 0, HEADER_WORDS), OPEN), 0)
  }
  /** The number of this thread's open outgoing connections to remote threads. */
  get open(): number {
    return Atomics.load(this.#header, OPEN)
  }
  set open(count: number) {
    Atomics.store(this.#header, OPEN, count)
  }
  /** True if all frames that this thread sent over direct connections to remote threads have been acknowledged. */
  get isEmpty(): boolean {
    return this.rings.every(ring => ring.isEmpty)
  }
}
