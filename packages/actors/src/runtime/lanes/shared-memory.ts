// The shared memory for a system's lanes and thread table. The first thread allocates it once and passes it on.
//
// `control` holds the thread table (thread-table.ts). `rings` holds the lane of each pair of slots at a fixed offset
// (lane.ts): all headers, then all rings. So opening a lane needs no coordination, and untouched pages cost nothing.
//
// Invariants:
// - All memory for lanes is reserved here (`memoryTotal`). None is added later.
// - There are no locks, so a thread may end between any two instructions.
// - An empty slot has no frames in its lanes, and no thread still writes to them.

import { InvalidCall } from '../../core/errors.ts'
import { HEAD, TAIL, TAKEN, WANT } from './lane.ts'
import { MAX_SLOTS, ThreadTable } from './thread-table.ts'
import { Blocks } from './blocks.ts'

const MAX_THREADS = 1024
/** The header size of a lane (a ring buffer between two threads): two cache lines each for producer and consumer. */
export const LANE_HEADER_BYTES = 256
/**
 * The word in a thread-to-thread queue's header that gets a dead reader's id + 1 once its unread frames are taken out.
 */
export const CLEARED = 49
const MAX_LANE_BYTES = 256 * 1024
const MIN_LANE_BYTES = 16 * 1024
const DEFAULT_TOTAL_BYTES = 256 * 1024 * 1024

/** The buffers and sizes of the shared memory, as plain data for each thread's workerData. */
export interface SharedBuffers {
  readonly slots: number
  readonly laneBytes: number
  readonly control: SharedArrayBuffer
  readonly rings: SharedArrayBuffer
  readonly blocks: SharedArrayBuffer | undefined
}

export interface SharedMemoryOptions {
  /** The number of cores that threads may keep busy by spinning. */
  readonly cores: number
  /**
   * The memory budget in bytes for the ring buffers between all pairs of threads. Each has at least 16 KiB, so more
   * than 127 threads exceed the default.
   */
  readonly total?: number | undefined
  /**
   * Extra thread slots, so that a replacement can start while the lost thread still occupies its own. Default: 0. An
   * unused slot takes only address space, and fewer are reserved if that is scarce.
   */
  readonly spare?: number | undefined
  /** True if the system is a cluster node. Its hub (the network thread) then takes the last slot. */
  readonly hub?: boolean | undefined
  /** True to reserve blocks for large frames (blocks.ts). */
  readonly hasBlocks?: boolean
}

/**
 * The views of one lane (a one-way queue between two threads): its header, and its ring buffer as words and as bytes.
 */
export interface LaneMemory {
  readonly header: Int32Array<SharedArrayBuffer>
  readonly words: Int32Array<SharedArrayBuffer>
  readonly bytes: Uint8Array<SharedArrayBuffer>
}

export class SharedMemory {
  readonly buffers: SharedBuffers
  readonly slots: number
  readonly threadTable: ThreadTable
  readonly blocks: Blocks | undefined

  constructor(buffers: SharedBuffers) {
    this.buffers = buffers
    this.slots = buffers.slots
    this.blocks = buffers.blocks && new Blocks(buffers.blocks)
    this.threadTable = new ThreadTable(buffers.control, buffers.slots)
  }

  /** Allocates the memory, and assigns slots to threads 0 to `threads` - 1, which are about to start. */
  static create(threads: number, options: SharedMemoryOptions): SharedMemory {
    if (!Number.isInteger(threads) || threads < 1 || threads > MAX_THREADS)
      throw new InvalidCall(`threads is ${threads}: it must be a whole number from 1 to ${MAX_THREADS}`)
    const laneBytes = laneBytesFor(threads * (threads - 1), options.total ?? DEFAULT_TOTAL_BYTES)
    const hub = options.hub === true ? 1 : 0
    const { slots, rings } = reserve(threads + hub, Math.min(options.spare ?? 0, MAX_SLOTS - threads - hub), laneBytes)
    const control = ThreadTable.reserve(slots, options.cores)
    const blocks = options.hasBlocks === true ? Blocks.reserve() : undefined
    const memory = new SharedMemory({ slots, laneBytes, control, rings, blocks })
    for (let slot = 0; slot < threads; slot++) memory.threadTable.assignSlot(slot)
    if (hub > 0) memory.threadTable.assignHubSlot(slots - 1)
    return memory
  }

  /**
   * The total bytes reserved, which bounds what the queues between threads ever take. Only touched pages are resident.
   */
  get memoryTotal(): number {
    return this.buffers.control.byteLength + this.buffers.rings.byteLength + (this.buffers.blocks?.byteLength ?? 0)
  }

  /** Returns the memory of the one-way queue from the thread in slot `from` to the thread in slot `to`. */
  lane(from: number, to: number): LaneMemory {
    const { laneBytes, rings } = this.buffers
    const ring = this.#lanes * LANE_HEADER_BYTES + this.#index(from, to) * laneBytes
    return {
      header: this.#header(from, to),
      words: new Int32Array(rings, ring, laneBytes >> 2),
      bytes: new Uint8Array(rings, ring, laneBytes),
    }
  }

  /**
   * Returns a free slot (one thread's share of the shared memory) for a new thread, or undefined. Prefers a used one,
   * so that no new pages are touched. `free` must be true only for an exited thread whose data is no longer needed.
   */
  findSlot(free: (thread: number) => boolean): number | undefined {
    const { threadTable } = this
    let empty: number | undefined
    for (let slot = 1; slot < this.slots; slot++) {
      const incarnation = threadTable.incarnationIn(slot)
      if (threadTable.stateIn(slot) === 'empty') {
        if (incarnation !== 0) return slot
        empty ??= slot
      } else if (threadTable.gone(incarnation) && free(incarnation) && this.vacate(slot)) return slot
    }
    return empty
  }

  /**
   * Frees a dead thread's share of the shared memory. Returns false while another thread has yet to drain its queue to
   * it (`Lanes.reclaim`). The thread must have exited, or it could write into the queues of its replacement.
   * `isUnused` is true for a thread that has not started and has been sent nothing, so that it has nothing to drain.
   */
  vacate(slot: number, isUnused?: (thread: number) => boolean): boolean {
    const { threadTable } = this
    const others = [...Array(this.slots).keys()].filter(other => other !== slot)
    const isCleared = (other: number): boolean =>
      threadTable.stateIn(other) === 'empty' ||
      isUnused?.(threadTable.incarnationIn(other)) === true ||
      Atomics.load(this.#header(other, slot), CLEARED) === threadTable.incarnationIn(slot) + 1
    if (!others.every(isCleared)) return false
    // Discard the frames that the thread wrote after its loss was noticed.
    for (const other of others) {
      const header = this.#header(slot, other)
      const tail = Atomics.load(header, TAIL)
      for (const word of [HEAD, TAKEN]) Atomics.store(header, word, tail)
      Atomics.store(header, WANT, 0)
    }
    threadTable.vacate(slot)
    return true
  }

  get #lanes(): number {
    return this.slots * (this.slots - 1)
  }

  #index(from: number, to: number): number {
    return from * (this.slots - 1) + (to > from ? to - 1 : to)
  }

  #header(from: number, to: number): Int32Array<SharedArrayBuffer> {
    return new Int32Array(this.buffers.rings, this.#index(from, to) * LANE_HEADER_BYTES, LANE_HEADER_BYTES >> 2)
  }
}

/** Returns the largest size, a power of two, with which `lanes` ring buffers between threads fit into `total` bytes. */
function laneBytesFor(lanes: number, total: number): number {
  let bytes = MAX_LANE_BYTES
  while (bytes > MIN_LANE_BYTES && lanes * (bytes + LANE_HEADER_BYTES) > total) bytes >>= 1
  return bytes
}

/**
 * Allocates the ring buffers between all pairs of threads, with room for fewer `spare` ones if address space is short.
 */
function reserve(threads: number, spare: number, laneBytes: number): { slots: number; rings: SharedArrayBuffer } {
  const slots = threads + spare
  const bytes = slots * (slots - 1) * (laneBytes + LANE_HEADER_BYTES)
  try {
    return { slots, rings: new SharedArrayBuffer(bytes) }
  } catch (cause) {
    if (spare > 0) return reserve(threads, spare >> 1, laneBytes)
    const what = `${Math.ceil(bytes / 1024 / 1024)} MiB of address space for the lanes of ${threads} threads`
    throw new InvalidCall(`this machine does not grant ${what}: use fewer threads`, { cause })
  }
}
