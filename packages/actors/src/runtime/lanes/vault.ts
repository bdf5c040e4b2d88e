// A vault holds the records that must survive the loss of a thread. That thread writes them to shared memory without
// locks, and another thread reads them after the loss. This file has the layout, the reader and the writer.
//
// Invariants:
// - Records are contiguous from HEADER to USED and each holds its size, so they can be walked at any time.
// - New data is written where no reader looks (beyond USED, in a free record, or in the inactive half), and published
//   by one atomic store. So a writer that dies at any point leaves each record in its old or its new state.
// - A record that outgrows its block is rewritten elsewhere, and names the old record in REPLACES until that is freed.
//   If both exist, the old record is ignored.
import { birthOf, highOf, homeOf, addressWord, protocolOf, protocolWord, serialOf } from '../../core/frames/frame.ts'
import type { ActorNumbers, Pins, VaultRecordKind, Vault, VaultRecord } from '../../core/platform.ts'
import { copyBytes } from '../../core/buffers.ts'

/**
 * Header words of a vault (shared memory that keeps actor records through a thread's crash). USED: the offset at which
 * the records end. WRITER: the owning thread's id, or 0.
 */
export const USED = 0
export const WRITER = 1
export const HEADER = 64

// The header words of a record. Its data follows, in one half, or in two halves that are written alternately.
export const SIZE = 0 // The record's size in bytes, a multiple of 8, plus DOUBLE if it is double-buffered.
export const STATE = 1 // The word that holds FREE, or the record's kind and which of its two buffers is current.
export const ACTOR = 2 // Three words that identify the actor, like a sender in a frame.
export const LENGTH = 5 // Two words: the data lengths in the record's first and second buffer.
export const REPLACES = 7 // The offset of the record that this one supersedes, until that is freed.
export const RECORD_BYTES = 32

export const DOUBLE = 1
export const FREE = 0
const HALF_BITS = 2
const HALF_MASK = 3

const KINDS: readonly VaultRecordKind[] = ['source', 'birth', 'state', 'key']
/** Builds a record's STATE word. `half`, 1 or 2, selects which of the record's two buffers holds the current data. */
export function stateWord(kind: VaultRecordKind, half: number): number {
  return ((KINDS.indexOf(kind) + 1) << HALF_BITS) | half
}
export function halfOf(state: number): number {
  return state & HALF_MASK
}
/** Returns how many data bytes a record can hold (in each half, if it is double-buffered), given its SIZE word. */
export function roomOf(size: number): number {
  const room = (size & ~7) - RECORD_BYTES
  return (size & DOUBLE) === 0 ? room : (room >> 4) << 3
}

/**
 * The largest size of a vault (shared memory that keeps actor records through a crash) whose offsets fit into 32 bits.
 */
const MAX_VAULT_BYTES = 2 ** 31 - 65_536
/** The size in bytes of an empty vault (shared memory that keeps actor records through a thread's crash). */
const INITIAL_BYTES = 65_536
const MIN_RESERVED_BYTES = 2 ** 20

/**
 * Creates a vault: shared memory that keeps actor records through a thread's crash. It can grow to `max` bytes, or less
 * if the machine lacks the address space. Physical memory is taken only as it is used.
 */
export function reserveVault(max: number): SharedArrayBuffer {
  for (let bytes = Math.max(INITIAL_BYTES, Math.min(MAX_VAULT_BYTES, max)); ; bytes /= 2) {
    try {
      return new SharedArrayBuffer(INITIAL_BYTES, { maxByteLength: Math.floor(bytes) })
    } catch (error) {
      if (bytes <= MIN_RESERVED_BYTES) throw error
    }
  }
}

/**
 * Yields the actor records that a lost thread left in shared `memory`, by offset; none if another thread now owns it.
 */
export function* recordsIn(memory: SharedArrayBuffer, thread: number): Iterable<VaultRecord> {
  const words = new Int32Array(memory, 0, memory.byteLength >> 2)
  if (Atomics.load(words, WRITER) !== thread) return
  const replaced = new Set<number>()
  const records = [...walk(words)]
  for (const at of records) if (isLive(words, at)) replaced.add(words[(at >> 2) + REPLACES]!)
  for (const at of records) if (isLive(words, at) && !replaced.has(at)) yield readRecord(memory, words, at)
}

/** Yields the offsets of all records, including free ones. */
export function* walk(words: Int32Array): Iterable<number> {
  const used = Atomics.load(words, USED)
  for (let at = HEADER; at < used;) {
    yield at
    const size = Atomics.load(words, (at >> 2) + SIZE) & ~7
    if (size < RECORD_BYTES || at + size > used) throw new Error(`vault: a record of ${size} bytes at ${at} of ${used}`)
    at += size
  }
}
function isLive(words: Int32Array, at: number): boolean {
  return Atomics.load(words, (at >> 2) + STATE) !== FREE
}

function readRecord(memory: SharedArrayBuffer, words: Int32Array, at: number): VaultRecord {
  const word = at >> 2
  const state = Atomics.load(words, word + STATE)
  const second = halfOf(state) === 2
  const start = at + RECORD_BYTES + (second ? roomOf(words[word + SIZE]!) : 0)
  const length = words[word + LENGTH + (second ? 1 : 0)]!
  const place = words[word + ACTOR]!
  const protocol = words[word + ACTOR + 2]!
  return {
    kind: KINDS[(state >> HALF_BITS) - 1]!,
    handle: at,
    home: homeOf(place),
    birth: birthOf(place),
    serial: serialOf(highOf(protocol), words[word + ACTOR + 1]!),
    protocol: protocolOf(protocol),
    bytes: new Uint8Array(memory, start, length).slice(),
  }
}

/**
 * True if this crash-surviving memory belongs to `thread`, which still writes actor records to it or has left some
 * there.
 */
export function isVaultOf(memory: SharedArrayBuffer, thread: number): boolean {
  return Atomics.load(new Int32Array(memory, 0, HEADER >> 2), WRITER) === thread
}

/** Discards the actor records that a lost thread left in shared `memory`, so that another thread may use it. */
export function emptyVault(memory: SharedArrayBuffer, thread: number): void {
  const words = new Int32Array(memory, 0, HEADER >> 2)
  if (Atomics.compareExchange(words, WRITER, thread, 0) === thread) Atomics.store(words, USED, HEADER)
}

// ── the writer ───────────────────────────────────────────────────────────────────────────────────────────────
// Allocates a block for each record, and writes the record into it.
//
// Invariants:
// - The free lists live only in this thread's heap. A reader does not need them.
// - A write copies the bytes once and publishes them by one atomic store, or two if the record moves to another block.
// - There are four block sizes for each power of two. A free block is reused for its size. Once the vault cannot grow,
//   free blocks are split or merged with their neighbours.
const MIN_BLOCK_BYTES = RECORD_BYTES + 8
/**
 * The shared memory for a thread's actor records doubles up to this many bytes, and then grows in steps of this size.
 */
const GROWTH_STEP_BYTES = 16 * 1024 * 1024
/** Up to this many bytes, a copy loop is faster than a call of `set`. */
const MAX_LOOP_COPY_BYTES = 64
/** A record that outgrows its block gets this multiple of its capacity, so that a growing record rarely moves. */
const GROWTH_FACTOR = 1.5
/** A record moves to a smaller block if its block has LARGE_BLOCK_BYTES or more and is this many times too large. */
const SHRINK_FACTOR = 8
const LARGE_BLOCK_BYTES = 4096
/** Free blocks are merged only after this fraction of the vault was freed since the last merge, which is costly. */
const MERGE_THRESHOLD = 1 / 64

export class VaultWriter implements Vault {
  readonly #memory: SharedArrayBuffer
  // Fixed-length views, recreated when the memory grows. Length-tracking views are ten times as slow.
  #bytes!: Uint8Array
  #words!: Int32Array
  #used = HEADER
  /** The offsets of the free blocks, by size class. */
  readonly #free: number[][] = []
  /** The total size of the free blocks. */
  #freeBytes = 0
  /** The bytes freed since free blocks were last merged. */
  #freed = 0
  /** By record: what keeps the shared buffers alive that it refers to. */
  readonly #pins = new Map<number, Pins>()

  constructor(memory: SharedArrayBuffer, thread: number) {
    this.#memory = memory
    this.#view()
    Atomics.store(this.#words, USED, HEADER)
    Atomics.store(this.#words, WRITER, thread)
  }

  /** The bytes that all records take, including free ones. */
  get used(): number {
    return this.#used
  }
  get free(): number {
    return this.#freeBytes
  }

  put(
    record: number,
    kind: VaultRecordKind,
    actor: ActorNumbers,
    bytes: Uint8Array,
    start: number,
    end: number,
    pins?: Pins,
  ): number {
    if (pins !== undefined) {
      const written = this.put(record, kind, actor, bytes, start, end)
      if (written !== 0) this.#pins.set(written, pins)
      return written
    }
    const length = end - start
    if (record === 0) return this.#write(0, kind, actor, bytes, start, end, length)
    const size = this.#words[(record >> 2) + SIZE]!
    const room = roomOf(size)
    const fits = length <= room
    if (fits && (size & DOUBLE) !== 0 && (room < LARGE_BLOCK_BYTES || length * SHRINK_FACTOR > room)) {
      this.#rewrite(record, kind, room, bytes, start, end)
      if (this.#pins.size > 0) this.#pins.delete(record)
      return record
    }
    const wanted = fits ? length : Math.max(length, Math.ceil(room * GROWTH_FACTOR))
    return (
      this.#write(record, kind, actor, bytes, start, end, wanted) ||
      this.#write(record, kind, actor, bytes, start, end, length)
    )
  }

  drop(record: number): void {
    const word = record >> 2
    const size = this.#words[word + SIZE]! & ~7
    Atomics.store(this.#words, word + STATE, FREE)
    this.#addFree(record, size)
    this.#freed += size
    if (this.#pins.size > 0) this.#pins.delete(record)
  }

  /** Updates a record in place, safely against a crash: writes its inactive half, then makes that half active. */
  #rewrite(record: number, kind: VaultRecordKind, room: number, bytes: Uint8Array, start: number, end: number): void {
    const words = this.#words
    const word = record >> 2
    const half = 3 - halfOf(words[word + STATE]!)
    this.#copy(bytes, start, end, record + RECORD_BYTES + (half === 2 ? room : 0))
    words[word + LENGTH + half - 1] = end - start
    Atomics.store(words, word + STATE, stateWord(kind, half))
  }

  /**
   * Writes a record into a new block with a capacity of `room` bytes. Returns its offset, or 0 if the vault is full.
   */
  #write(
    old: number,
    kind: VaultRecordKind,
    actor: ActorNumbers,
    bytes: Uint8Array,
    start: number,
    end: number,
    room: number,
  ): number {
    if (room > MAX_VAULT_BYTES) return 0 // Its block's size would wrap to a small one.
    // Only actor state is updated in place, so only those records are double-buffered.
    const double = kind === 'state'
    const block = this.#allocate(sizeFor(RECORD_BYTES + (double ? 2 : 1) * padded(room)))
    if (block === 0) return 0
    const words = this.#words
    const word = block >> 2
    words[word + SIZE] = (words[word + SIZE]! & ~7) | (double ? DOUBLE : 0)
    words[word + ACTOR] = addressWord(actor)
    words[word + ACTOR + 1] = actor.serial
    words[word + ACTOR + 2] = protocolWord(actor)
    words[word + LENGTH] = end - start
    words[word + REPLACES] = old
    this.#copy(bytes, start, end, block + RECORD_BYTES)
    Atomics.store(words, word + STATE, stateWord(kind, 1))
    if (old === 0) return block
    this.drop(old)
    words[word + REPLACES] = 0
    return block
  }

  #copy(from: Uint8Array, start: number, end: number, to: number): void {
    const bytes = this.#bytes
    if (end - start > MAX_LOOP_COPY_BYTES) copyBytes(from, start, end, bytes, to)
    else for (let i = start; i < end; i++) bytes[to++] = from[i]!
  }

  // ── blocks ────────────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Allocates a block of at least `size` bytes, a value from `sizeFor`. Returns its offset, or 0 if the vault is full.
   */
  #allocate(size: number): number {
    const reused = this.#free[classOf(size)]?.pop()
    if (reused !== undefined) return this.#split(reused, size)
    return this.#append(size) || this.#takeLarger(size) || (this.#merge(size) ? this.#takeMerged(size) : 0)
  }
  #takeMerged(size: number): number {
    return this.#append(size) || this.#takeLarger(size)
  }

  /** Appends a new block after all others, growing the vault if needed. Returns 0 if it cannot grow. */
  #append(size: number): number {
    const block = this.#used
    if (block + size > this.#bytes.length && !this.#grow(block + size)) return 0
    this.#used += size
    this.#words[(block >> 2) + SIZE] = size
    this.#words[(block >> 2) + STATE] = FREE
    Atomics.store(this.#words, USED, this.#used)
    return block
  }
  #takeLarger(size: number): number {
    if (this.#freeBytes < size) return 0
    for (let i = classOf(size); i < this.#free.length; i++) {
      const block = this.#free[i]?.pop()
      if (block !== undefined) return this.#split(block, size)
    }
    return 0
  }
  /** Takes `size` bytes of a free block. The remainder becomes a new free block if it is large enough. */
  #split(block: number, size: number): number {
    const words = this.#words
    const blockSize = words[(block >> 2) + SIZE]! & ~7
    this.#freeBytes -= blockSize
    const rest = blockSize - size
    if (rest < MIN_BLOCK_BYTES) return block
    const other = block + size
    words[(other >> 2) + SIZE] = rest
    words[(other >> 2) + STATE] = FREE
    Atomics.store(words, (block >> 2) + SIZE, size)
    this.#addFree(other, rest)
    return block
  }
  #addFree(block: number, size: number): void {
    this.#freeBytes += size
    // File the block under the largest size class that it can serve.
    const at = sizeFor(size) > size ? classOf(size) - 1 : classOf(size)
    ;(this.#free[at] ??= []).push(block)
  }

  /** Merges adjacent free blocks. That walks the whole vault, so it is done only after enough has been freed. */
  #merge(size: number): boolean {
    if (this.#freeBytes < size || this.#freed < this.#used * MERGE_THRESHOLD) return false
    this.#freed = 0
    this.#freeBytes = 0
    this.#free.length = 0
    const words = this.#words
    let run = 0
    for (const at of [...walk(words), this.#used]) {
      const free = at < this.#used && words[(at >> 2) + STATE] === FREE
      if (free && run === 0) run = at
      if (free || run === 0) continue
      Atomics.store(words, (run >> 2) + SIZE, at - run)
      if (at === this.#used) Atomics.store(words, USED, (this.#used = run))
      else this.#addFree(run, at - run)
      run = 0
    }
    return true
  }

  #grow(min: number): boolean {
    const memory = this.#memory
    const max = memory.maxByteLength
    if (min > max) return false
    const length = memory.byteLength
    try {
      memory.grow(Math.min(max, Math.max(min, length + Math.min(length, GROWTH_STEP_BYTES))))
    } catch {
      return false // The machine is out of memory.
    }
    this.#view()
    return true
  }
  #view(): void {
    const length = this.#memory.byteLength & ~7
    this.#bytes = new Uint8Array(this.#memory, 0, length)
    this.#words = new Int32Array(this.#memory, 0, length >> 2)
  }
}

function padded(bytes: number): number {
  return (Math.max(bytes, 1) + 7) & ~7
}

/** Rounds `bytes` up to a block size. There are four sizes for each power of two. */
function sizeFor(bytes: number): number {
  const below = Math.max(bytes, MIN_BLOCK_BYTES) - 1
  const shift = 29 - Math.clz32(below)
  return ((below >>> shift) + 1) * 2 ** shift
}
/** Returns the index of a block size's class. */
function classOf(size: number): number {
  const below = Math.max(size, MIN_BLOCK_BYTES) - 1
  const shift = 29 - Math.clz32(below)
  return shift * 4 + (below >>> shift) - 4
}
