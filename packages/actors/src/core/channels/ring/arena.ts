// Allocates the shared memory of rings and their values. The arena consists of slabs, each of which belongs to one thread.
//
// Invariants:
// - A thread takes a slab with one compare-and-swap, and divides it in its own heap. Only that thread frees its blocks.
//   So there is no lock, and a thread that is terminated leaves nothing half done.
// - An empty slab goes back to the arena. So do the slabs of a thread that is vacated: it has exited, all other threads
//   have stopped using its memory (`Rings.threadEnded`), and no ring is between two homes, where nobody could do that.
// - The exception is a run that a thread takes in the name of another, to extend a ring of that thread.
// - A thread that follows an address without a seat in that ring announces the address first (a hazard pointer).
import { FIRST_REMOTE_THREAD } from '../../platform.ts'

/** Address space: only the pages that are touched take memory. A channel that finds no room stays at its home. */
export const ARENA_BYTES: number = 256 * 2 ** 20
const SLABS = 1024
/** One cache line, so that threads that work on neighbouring blocks do not slow each other down. */
const MIN_BLOCK_BYTES = 64

// The arena starts with four tables of words: each slab's thread + 1, each thread's hazard pointer, the number of
// rings that are on their way from each thread to a new home, and each thread's waiting try (waiting-try.ts).
const OWNERS = 0
const HAZARDS = SLABS
const DEPARTURES = HAZARDS + FIRST_REMOTE_THREAD
export const WAITING_TRIES: number = DEPARTURES + FIRST_REMOTE_THREAD
const TABLE_BYTES = 4 * (WAITING_TRIES + FIRST_REMOTE_THREAD)

/** What the arena must know of the threads that share it. */
export interface ArenaThreads {
  readonly thread: number
  readonly threadIdCount: number
  isVacated(thread: number): boolean
}

/** A slab of this thread, divided into blocks of one size. A block that is larger than a slab gets a run of them. */
class Slab {
  readonly index: number
  readonly blockBytes: number
  readonly freeBlocks: number[] = []
  usedBlocks = 0
  constructor(index: number, blockBytes: number) {
    this.index = index
    this.blockBytes = blockBytes
  }
}

export class Arena {
  readonly words: Int32Array
  readonly bytes: Uint8Array
  readonly longWords: BigInt64Array
  readonly threads: ArenaThreads
  readonly #slabBytes: number
  readonly #slabShift: number
  /** The largest block of the arena: half its size, as its tables leave no room for a higher power of two. */
  readonly #maxBlockBytes: number
  readonly #slabs = new Array<Slab | undefined>(SLABS).fill(undefined)
  /** This thread's slabs that have a free block, by the binary logarithm of their block size. */
  readonly #withRoom: Slab[][] = Array.from({ length: 32 }, () => [])

  /** The size of `memory` is a power of two, at most 2 GiB, because addresses are signed 32-bit words. */
  constructor(memory: ArrayBufferLike, threads: ArenaThreads) {
    this.words = new Int32Array(memory)
    this.bytes = new Uint8Array(memory)
    this.longWords = new BigInt64Array(memory)
    this.threads = threads
    this.#slabShift = log2(memory.byteLength / SLABS)
    this.#slabBytes = 1 << this.#slabShift
    this.#maxBlockBytes = memory.byteLength / 2
  }

  /** Returns the address of at least `bytes` bytes with arbitrary content, or 0 if the arena has no room for them. */
  allocate(bytes: number): number {
    if (bytes > this.#maxBlockBytes) return 0
    const sizeClass = 32 - Math.clz32((bytes - 1) | (MIN_BLOCK_BYTES - 1))
    const withRoom = this.#withRoom[sizeClass]!
    if (withRoom.length === 0 && !this.#addSlab(1 << sizeClass, withRoom)) return 0
    const slab = withRoom[withRoom.length - 1]!
    // Without a free block, the used ones have no gaps between them.
    const address = slab.freeBlocks.pop() ?? (slab.index << this.#slabShift) + slab.usedBlocks * slab.blockBytes
    if (++slab.usedBlocks * slab.blockBytes >= this.#slabBytes) withRoom.pop()
    return address
  }
  free(address: number): void {
    const slab = this.#slabs[address >> this.#slabShift]!
    const withRoom = this.#withRoom[31 - Math.clz32(slab.blockBytes)]!
    if (slab.usedBlocks-- * slab.blockBytes >= this.#slabBytes) withRoom.push(slab)
    slab.freeBlocks.push(address)
    // One empty slab stays, or a single value in transit would take and return a slab each time.
    if (slab.usedBlocks > 0 || (withRoom.length === 1 && slab.blockBytes <= this.#slabBytes)) return
    withRoom.splice(withRoom.lastIndexOf(slab), 1)
    this.#slabs[slab.index] = undefined
    this.freeSlabRun(address, slab.blockBytes)
  }
  /** True if this thread has allocated the block. */
  isOwn(address: number): boolean {
    return this.#slabs[address >> this.#slabShift] !== undefined
  }
  /** The bytes of the slabs that running threads hold. */
  get takenBytes(): number {
    let taken = 0
    for (let index = 0; index < SLABS; index++) if (!this.#isFree(Atomics.load(this.words, OWNERS + index))) taken++
    return taken * this.#slabBytes
  }

  /** Allocates shared memory in the name of the thread that allocated the address `beside`. Any thread can free it. */
  allocateConsecutiveSlabs(bytes: number, beside: number): number {
    return (
      this.#takeConsecutiveSlabs(bytes, Atomics.load(this.words, OWNERS + (beside >> this.#slabShift))) <<
      this.#slabShift
    )
  }
  freeSlabRun(address: number, bytes: number): void {
    this.#release(address >> this.#slabShift, Math.ceil(bytes / this.#slabBytes))
  }

  #addSlab(blockBytes: number, withRoom: Slab[]): boolean {
    const first = this.#takeConsecutiveSlabs(blockBytes, this.threads.thread + 1)
    if (first !== 0) withRoom.push((this.#slabs[first] = new Slab(first, blockBytes)))
    return first !== 0
  }
  /** Takes the lowest run of free slabs, to reuse pages already mapped. Returns the first slab, or 0 if none. */
  #takeConsecutiveSlabs(bytes: number, taker: number): number {
    const count = Math.ceil(bytes / this.#slabBytes)
    let first = Math.ceil(TABLE_BYTES / this.#slabBytes)
    for (let index = first; index - first < count; index++) {
      if (index < SLABS && this.#tryTakeSlab(index, taker)) continue
      this.#release(first, index - first)
      if (index === SLABS) return 0
      first = index + 1
    }
    return first
  }
  #tryTakeSlab(index: number, taker: number): boolean {
    const owner = Atomics.load(this.words, OWNERS + index)
    return this.#isFree(owner) && Atomics.compareExchange(this.words, OWNERS + index, owner, taker) === owner
  }
  #isFree(owner: number): boolean {
    return owner === 0 || this.isVacated(owner - 1)
  }
  #release(first: number, count: number): void {
    for (let index = first; index < first + count; index++) Atomics.store(this.words, OWNERS + index, 0)
  }

  /** Keeps the ring at `address` from being freed, if it is still listed after this call. 0 ends the protection. */
  protect(address: number): void {
    Atomics.store(this.words, HAZARDS + this.threads.thread, address)
  }
  isProtected(address: number): boolean {
    return this.#someThread(HAZARDS, hazard => hazard === address)
  }
  /** Counts a ring that leaves this thread for a new home, or with -1 one that has arrived there. */
  addDepartures(change: number): void {
    Atomics.add(this.words, DEPARTURES + this.threads.thread, change)
  }
  /** True if no home will read the memory of an ended thread again. */
  isVacated(thread: number): boolean {
    return this.threads.isVacated(thread) && !this.#someThread(DEPARTURES, count => count > 0)
  }
  /** Tests the words that the threads have in a table, as far as those threads may still run. */
  #someThread(table: number, test: (word: number) => boolean): boolean {
    const { words, threads } = this
    for (let thread = threads.threadIdCount - 1; thread >= 0; thread--)
      if (test(Atomics.load(words, table + thread)) && !threads.isVacated(thread)) return true
    return false
  }
}

/** The binary logarithm, rounded up. `count` is from 1 to 2^32. */
export const log2 = (count: number): number => 32 - Math.clz32(count - 1)
