// A bounded queue of encoded values in shared memory, to which any thread sends and from which any thread receives.
//
// Positions count the values, in steps of 2. Each has a cell of 64 bits: a stamp (the position after it, once it is filled)
// and the address of the value. Cells are reused lap after lap. If they are full below the capacity, a sender links a larger
// segment of cells, with its own HEAD and TAIL. No value is copied: receivers follow once they have emptied the earlier one.
//
// Invariants:
// - Each operation takes effect by one atomic instruction, and needs no later step. So no thread ever waits for another,
//   and a thread may be terminated anywhere.
// - A sender writes its value into a block of its own, and then fills the first free cell. TAIL is only a lower bound of
//   that cell's position.
// - A receiver copies the value at HEAD, and then advances HEAD. If that fails, it drops the copy, which may be torn.
// - A cell is filled again, and a block is freed, only after HEAD has passed its value.
// - CLOSED, SEALED and HAS_NEXT_SEGMENT are flags in the first free cell, so they compete with senders for it.
//   No cell of the segment is filled after them. NEXT is set before HAS_NEXT_SEGMENT.
// - FROZEN in HEAD stops all receivers. The channel's home then takes the remaining values, and sets IS_EMPTIED.
//
// Memory ordering, by JavaScript's memory model. All words of the header and the cells are accessed with Atomics, and each
// always with the same size. So these accesses are sequentially consistent. Plain accesses are ordered by them:
// - The header's constants and the zeroed cells are written before the ring's address is published.
// - A value is written before the swap that fills its cell, and read after a load of that cell. So the read sees it.
// - A block is reused after its sender has loaded a later HEAD, or IS_EMPTIED. Only read-modify-write operations change
//   HEAD, so that load synchronizes with the swap of the value's receiver. So a copy whose swap succeeds is never torn.
//
// Positions wrap after 2^31 values. A thread must not be suspended inside one operation for that long.
import { copyBytes } from '../../buffers.ts'
import { RingQueue } from '../../turns/queues/ring-queue.ts'
import { type Arena, log2 } from './arena.ts'

/** 'closed' and 'sealed' are final. A sealed ring takes no more values, because its channel goes back to its home. */
export type RingOutcome = 'ok' | 'blocked' | 'closed' | 'sealed'

// Word offsets in a ring buffer segment's header. Receivers write to its first cache line, and senders to its second.
const HEAD = 0
const TAIL = 16
const IS_EMPTIED = 17
const CELLS = 18
const SIZE = 19
const NEXT = 20
const HEADER_BYTES = 128

const STEP = 2
/** TAIL is stored once for each cache line of cells, because senders on several cores would compete for its own line. */
const CELLS_PER_LINE = 8
const FROZEN = 1
const CLOSED = 1
const SEALED = 2
const HAS_NEXT_SEGMENT = 4
const SEGMENT_END_FLAGS = CLOSED | SEALED | HAS_NEXT_SEGMENT
/** When a channel's ring buffer grows, its new segment has this many times the slots of the previous one. */
const SEGMENT_GROWTH_FACTOR = 4

/** A block starts with one word: the value's length, and its tag in the lowest bits. */
const TAG_BITS = 2
/** The tag of a value that has channel ends in it. Whoever drops such a value needs its bytes, to release those ends. */
export const PACKED_WITH_ENDS = 3
/** The share of the shared memory that one channel value may take. A larger value goes through the owner's heap. */
const MAX_MEMORY_FRACTION_PER_VALUE = 1 / 16
/** Up to this many bytes, a loop copies faster than a call. */
const MAX_LOOP_COPY_BYTES = 96

/** Converts between a cell and its two words. */
const halves = new Int32Array(2)
const cell = new BigInt64Array(halves.buffer)
const STAMP = 0
const CONTENT = 1

/** An encoded value in a thread's own memory. Its `tag` is a number from 0 to 3 (encoding.ts). */
export class Encoded {
  tag = 0
  bytes: Uint8Array
  start = 0
  end = 0
  constructor(bytes: Uint8Array) {
    this.bytes = bytes
  }
}

/** Counts waiting receivers. It is read after HEAD, and must drop before one of them advances HEAD. */
export interface Takers {
  readonly takers: number
}

/** One thread's handle of a segment of a shared-memory ring. The positions in its memory count from `base`. */
class Segment {
  readonly at: number
  readonly firstCell: number
  readonly size: number
  readonly base: number
  next: Segment | undefined = undefined
  constructor({ words }: Arena, address: number, base: number) {
    this.at = address >> 2
    this.firstCell = Atomics.load(words, this.at + CELLS) >> 3
    this.size = Atomics.load(words, this.at + SIZE)
    this.base = base
  }
  static clear({ words, longWords }: Arena, address: number, cells: number, size: number): void {
    longWords.fill(0n, cells >> 3, (cells >> 3) + size)
    for (const word of [HEAD, TAIL, IS_EMPTIED, NEXT]) Atomics.store(words, (address >> 2) + word, 0)
    Atomics.store(words, (address >> 2) + CELLS, cells)
    Atomics.store(words, (address >> 2) + SIZE, size)
  }
}

/** One thread's handle of a ring. */
export class Ring {
  readonly address: number
  /** How many values in a row this thread has received, and how many of the latest it had sent itself. */
  receivedInARow = 0
  ownInARow = 0
  sentInARow = 0
  readonly #arena: Arena
  readonly #words: Int32Array
  readonly #at: number
  readonly #capacity: number
  readonly #maxValueBytes: number
  readonly #firstSegment: Segment
  /** The ring segments in which this thread has last found the oldest value (HEAD) and the first free slot. */
  #headSegment: Segment
  #tailSegment: Segment
  /** What `#findTail` has found: the first free position, and its cell. Later, it is a lower bound, like `#knownHead`. */
  #tail = 0
  #tailCell = 0n
  #tailFlags = 0
  /** True if `room` has found that `#tail` may be filled. */
  #hasRoom = false
  /** HEAD as last read. It counts only while this thread has blocks, for which `freeTaken` keeps it from going stale. */
  #knownHead = 0
  #nextReceived = 0
  #nextSent = 0
  /** The blocks of this thread that may still be read: for each, the position after its value, and its address. */
  readonly #sent = new RingQueue<number>(0)

  constructor(arena: Arena, address: number, capacity: number) {
    this.address = address
    this.#arena = arena
    this.#words = arena.words
    this.#at = address >> 2
    this.#capacity = capacity
    this.#maxValueBytes = arena.bytes.length * MAX_MEMORY_FRACTION_PER_VALUE - 4
    this.#firstSegment = this.#headSegment = this.#tailSegment = new Segment(arena, address, 0)
  }
  /** Allocates a ring in shared memory. Returns undefined if the arena has no room for it. */
  static create(arena: Arena, capacity: number, minCells: number = capacity): Ring | undefined {
    const size = 2 ** Math.ceil(Math.log2(minCells))
    const address = arena.allocate(HEADER_BYTES)
    const cells = address && arena.allocate(8 * size)
    if (cells === 0) return void (address && arena.free(address))
    Segment.clear(arena, address, cells, size)
    return new Ring(arena, address, capacity)
  }
  /** Frees the ring on the thread that has created it, once no other thread can reach it. */
  destroy(): void {
    this.freeAll()
    for (let next = Atomics.load(this.#words, this.#at + NEXT); next !== 0;) {
      const { at, size } = new Segment(this.#arena, next, 0)
      next = Atomics.load(this.#words, at + NEXT)
      this.#arena.freeSlabRun(at << 2, HEADER_BYTES + 8 * size)
    }
    this.#arena.free(this.#firstSegment.firstCell << 3)
    this.#arena.free(this.address)
  }

  /** Loads a position's cell into `halves`. Returns 0 if it is filled, more if it is not yet, and less if it is reused. */
  #loadRingBufferSlot({ firstCell, size, base }: Segment, position: number): number {
    cell[0] = Atomics.load(this.#arena.longWords, firstCell + (((position - base) >> 1) & (size - 1)))
    return (position - base + STEP - halves[STAMP]!) | 0
  }
  #head(): number {
    for (;;) {
      const { at, base, next } = this.#headSegment
      const head = (base + (Atomics.load(this.#words, at + HEAD) & ~FROZEN)) | 0
      if (next === undefined || head !== next.base) return head
      this.#headSegment = next
    }
  }
  #findTail(): void {
    const back = this.#tailSegment
    // A sender starts where it has stopped, and looks at TAIL only if the others are far ahead.
    let tail = this.#sent.count > 0 ? this.#tail : (back.base + Atomics.load(this.#words, back.at + TAIL)) | 0
    for (
      let lag = this.#loadRingBufferSlot(back, tail), steps = 1;
      lag <= 0;
      lag = this.#loadRingBufferSlot(back, tail), steps++
    ) {
      tail = lag === 0 ? (tail + STEP) | 0 : this.#head()
      if (steps !== CELLS_PER_LINE / 2) continue
      const shared = (back.base + Atomics.load(this.#words, back.at + TAIL)) | 0
      if (((shared - tail) | 0) > 0) tail = shared
    }
    this.#tail = tail
    this.#tailCell = cell[0]!
    this.#tailFlags = halves[CONTENT]! & SEGMENT_END_FLAGS
    this.#hasRoom = false
    if (this.#tailFlags !== HAS_NEXT_SEGMENT) return
    this.#tailSegment = back.next = new Segment(this.#arena, Atomics.load(this.#words, back.at + NEXT), tail)
    this.#findTail()
  }
  #swapTail(stamp: number, content: number): boolean {
    const { firstCell, size, base } = this.#tailSegment
    halves[STAMP] = stamp
    halves[CONTENT] = content
    const at = firstCell + (((this.#tail - base) >> 1) & (size - 1))
    return Atomics.compareExchange(this.#arena.longWords, at, this.#tailCell, cell[0]!) === this.#tailCell
  }
  /** Tries once to close the ring's full segment and to append a larger one. False if shared memory is short. */
  #grow(): boolean {
    const { at, size } = this.#tailSegment
    if (Atomics.load(this.#words, at + NEXT) === 0) {
      const nextSize = 2 ** log2(Math.min(SEGMENT_GROWTH_FACTOR * size, Math.max(this.#capacity, 2 * size)))
      const bytes = HEADER_BYTES + 8 * nextSize
      const next = this.#arena.allocateConsecutiveSlabs(bytes, this.address)
      if (next === 0) return false
      Segment.clear(this.#arena, next, next + HEADER_BYTES, nextSize)
      if (Atomics.compareExchange(this.#words, at + NEXT, 0, next) !== 0) this.#arena.freeSlabRun(next, bytes)
    }
    cell[0] = this.#tailCell
    this.#swapTail(halves[STAMP]!, halves[CONTENT]! | HAS_NEXT_SEGMENT)
    return true
  }

  // ── state ───────────────────────────────────────────────────────────────────────────────────────────────────

  /** 'ok' while the ring is open. A ring that is closed and sealed is 'sealed'. */
  get state(): RingOutcome {
    this.#findTail()
    return outcomeOf(this.#tailFlags, 'ok')
  }
  get isClosed(): boolean {
    this.#findTail()
    return (this.#tailFlags & CLOSED) !== 0
  }
  get isEmptied(): boolean {
    return Atomics.load(this.#words, this.#at + IS_EMPTIED) !== 0
  }
  get hasGrown(): boolean {
    return Atomics.load(this.#words, this.#at + NEXT) !== 0
  }
  /** The number of values. It is at least the number that were there throughout the call. */
  get count(): number {
    const back = this.#tailSegment
    const head = this.#head()
    this.#findTail()
    if (back !== this.#tailSegment) return this.count // HEAD may have been in a segment that this thread did not know
    return Math.min(back === this.#headSegment ? back.size : Infinity, (this.#tail - head) >> 1)
  }
  /** How many sends or receives would not have to wait: all of them, once the ring is closed or sealed. */
  available(toSend: boolean): number {
    if (!toSend) {
      const { count } = this
      return this.#tailFlags === 0 ? count : Infinity
    }
    this.#findTail()
    return this.#tailFlags === 0 ? Math.max(0, this.#capacity - ((this.#tail - this.#head()) >> 1)) : Infinity
  }
  /** The number of values that have been received, until it wraps. */
  get received(): number {
    return this.#head() >>> 1
  }

  // ── send ────────────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * 'ok' if a value fits besides `reserved` free slots. 'sealed' also means that the caller must seal the ring. Values
   * for which `takers` wait do not count against the capacity, as far as there are cells. A negative `reserved`
   * allows that many values beyond the capacity.
   */
  room(reserved: number, takers?: Takers): RingOutcome {
    this.#findTail()
    if (this.#tailFlags !== 0) return outcomeOf(this.#tailFlags, 'ok')
    const back = this.#tailSegment
    // HEAD only grows, so an earlier reading that leaves room saves a load from the receivers' cache line.
    const known = (this.#tail - this.#knownHead) >>> 1
    this.#hasRoom = this.#sent.count > 0 && known + reserved < this.#capacity && known < back.size
    if (this.#hasRoom) return 'ok'
    const head = (this.#knownHead = this.#head())
    this.#freeUpTo(head)
    const count = (this.#tail - head) >> 1
    const excess = count + reserved - this.#capacity
    const isFull = (back === this.#headSegment ? count : (this.#tail - back.base) >> 1) >= back.size
    if (excess >= 0 && (takers === undefined || isFull || excess >= takers.takers)) return 'blocked'
    if (isFull) return this.#grow() ? this.room(reserved, takers) : 'sealed'
    this.#hasRoom = true
    return 'ok'
  }
  /** Sends a value. Its outcomes are those of `room`, and a value for which there is no memory gets 'sealed'. */
  push({ tag, bytes, start, end }: Encoded, reserved: number, takers?: Takers): RingOutcome {
    const block = end - start > this.#maxValueBytes ? 0 : this.#arena.allocate(4 + end - start)
    if (block === 0) return 'sealed'
    this.#words[block >> 2] = ((end - start) << TAG_BITS) | tag
    copy(bytes, start, end, this.#arena.bytes, block + 4)
    for (;;) {
      const outcome = this.#hasRoom ? 'ok' : this.room(reserved, takers)
      if (outcome !== 'ok') {
        this.#arena.free(block)
        return outcome
      }
      this.#hasRoom = false
      const next = (this.#tail + STEP) | 0
      const stamp = (next - this.#tailSegment.base) | 0
      if (!this.#swapTail(stamp, block)) continue
      this.sentInARow = this.#tail === this.#nextSent ? this.sentInARow + 1 : 1
      this.#tail = this.#nextSent = next
      if ((stamp & (STEP * CELLS_PER_LINE - 1)) === 0) Atomics.store(this.#words, this.#tailSegment.at + TAIL, stamp)
      this.#sent.push(next)
      this.#sent.push(block)
      return 'ok'
    }
  }
  /** Returns 'ok' if this call has closed the ring. */
  close(): RingOutcome {
    return this.#end(CLOSED, SEGMENT_END_FLAGS)
  }
  /** Returns true if this call has sealed the ring. */
  seal(): boolean {
    return this.#end(SEALED, SEALED) === 'ok'
  }
  #end(flag: number, preventingFlags: number): RingOutcome {
    do {
      this.#findTail()
      if ((this.#tailFlags & preventingFlags) !== 0) return outcomeOf(this.#tailFlags, 'ok')
    } while (!this.#swapTail(halves[STAMP]!, halves[CONTENT]! | flag))
    return 'ok'
  }

  // ── receive ─────────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Takes the next value, if `reserved` further ones stay. 'closed' means that the ring is also empty. A drop does not
   * count as a receive, and gets only the value's tag, unless that is PACKED_WITH_ENDS.
   */
  pop(into: Encoded, reserved: number, isDrop = false): RingOutcome {
    for (;;) {
      const front = this.#headSegment
      const word = Atomics.load(this.#words, front.at + HEAD)
      if ((word & FROZEN) !== 0) return 'sealed'
      const head = (front.base + word) | 0
      const lag = this.#loadRingBufferSlot(front, head)
      if (lag > 0) {
        if ((halves[CONTENT]! & HAS_NEXT_SEGMENT) === 0)
          return outcomeOf(halves[CONTENT]! & SEGMENT_END_FLAGS, 'blocked')
        this.#findTail()
        this.#headSegment = front.next!
        continue
      }
      if (lag < 0) continue
      const block = halves[CONTENT]! & ~SEGMENT_END_FLAGS
      if (reserved > 0 && this.count <= reserved) return 'blocked'
      this.#read(block, into, isDrop)
      const next = (head + STEP) | 0
      if (Atomics.compareExchange(this.#words, front.at + HEAD, word, (word + STEP) | 0) !== word) continue
      if (head !== this.#nextReceived) this.receivedInARow = this.ownInARow = 0
      this.#nextReceived = next
      if (isDrop) return 'ok'
      this.receivedInARow++
      this.ownInARow = this.#arena.isOwn(block) ? this.ownInARow + 1 : 0
      return 'ok'
    }
  }
  #read(block: number, into: Encoded, isDrop = false): void {
    const { bytes } = this.#arena
    const first = this.#words[block >> 2]!
    into.tag = first & ((1 << TAG_BITS) - 1)
    if (isDrop && into.tag !== PACKED_WITH_ENDS) return
    // The block may have been reused since its cell was loaded, so its length may be anything.
    const length = Math.min(first >>> TAG_BITS, this.#maxValueBytes, bytes.length - block - 4)
    if (length > into.bytes.length) into.bytes = new Uint8Array(2 ** log2(length))
    copy(bytes, block + 4, block + 4 + length, into.bytes, 0)
    into.start = 0
    into.end = length
  }
  /** Seals the ring and stops all receivers. Returns true if no other call has done the latter. */
  #freeze(): boolean {
    this.seal()
    const isFirst = (Atomics.or(this.#words, this.#at + HEAD, FROZEN) & FROZEN) === 0
    for (let later = this.#firstSegment.next; later; later = later.next)
      Atomics.or(this.#words, later.at + HEAD, FROZEN)
    return isFirst
  }
  /** Freezes the ring, and calls `take` after it has copied each remaining value. Only the channel's home calls this. */
  empty(into: Encoded, take: () => void): void {
    this.#freeze()
    this.#findTail()
    for (
      let position = this.#head(), segment = this.#headSegment;
      position !== this.#tail;
      position = (position + STEP) | 0
    ) {
      if (position === segment.next?.base) segment = segment.next
      this.#loadRingBufferSlot(segment, position)
      this.#read(halves[CONTENT]! & ~SEGMENT_END_FLAGS, into)
      take()
    }
    Atomics.store(this.#words, this.#at + IS_EMPTIED, 1)
  }
  /** Ends a ring that no home will empty. Returns the number of values that are dropped, but only to the first caller. */
  abandon(): number {
    const dropped = this.#freeze() ? this.count : 0
    Atomics.store(this.#words, this.#at + IS_EMPTIED, 1)
    return dropped
  }

  // ── this thread's blocks ────────────────────────────────────────────────────────────────────────────────────

  /** Frees the blocks whose values have been taken. Returns true if none is left. */
  freeTaken(): boolean {
    if (this.isEmptied) this.freeAll()
    else this.#freeUpTo((this.#knownHead = this.#head()))
    return this.#sent.count === 0
  }
  /** Call this only if no thread will take another value. */
  freeAll(): void {
    if (this.#sent.count > 0) this.#freeUpTo(this.#sent.at(this.#sent.count - 2))
  }
  #freeUpTo(head: number): void {
    const sent = this.#sent
    while (sent.count > 0 && ((head - sent.at(0)) | 0) >= 0) {
      sent.shift()
      this.#arena.free(sent.shift())
    }
  }
}

function outcomeOf(flags: number, ifOpen: RingOutcome): RingOutcome {
  return flags === 0 ? ifOpen : flags === CLOSED ? 'closed' : 'sealed'
}
function copy(from: Uint8Array, start: number, end: number, to: Uint8Array, at: number): void {
  if (end - start > MAX_LOOP_COPY_BYTES) copyBytes(from, start, end, to, at)
  else for (let index = start; index < end; index++) to[at++] = from[index]!
}
