// The shared memory from which offload threads take their jobs, and in which they leave the outcomes. The first thread
// is the only producer. Each job has one slot, whose state word names its phase and its thread:
//
//   OFFERED ─┬─▶ TAKEN ─▶ CALLED ─▶ RETURNED ─▶ DONE       A thread makes these steps.
//   POSTED ──┘
//   POSTED, TAKEN ─▶ WITHDRAWN ─▶ DONE                     The first thread withdraws, and the thread confirms.
//   OFFERED, CALLED ─▶ FREE                                The first thread retracts, or terminates the thread.
//
// Invariants:
// - Each step is one compare-and-swap, which decides each race: taken or retracted, called or withdrawn, returned or
//   cancelled. There is no lock, so a thread may end between any two writes.
// - Offers are taken in the order of their sequence numbers. No offer lies before HEAD, which anybody may advance.
// - A thread reads a payload only after it has taken the slot, and writes one only in the phase RETURNED.
// - A slot that is still in use when its turn comes again is skipped, so a long job holds up no other.
// - A slot has adjacent blocks for its values until it is released. The lowest free blocks are used first, so most of
//   them are never touched, and take no memory.

const FREE = 0
/** The job is in the slot, and any thread may take it. */
export const OFFERED = 1
/** The job is on its way through the port of one thread. */
export const POSTED = 2
/** The thread reads the job, and loads its module if need be. */
export const TAKEN = 3
export const CALLED = 4
/** The function has ended. The thread writes the outcome, or has sent it through its port. */
export const RETURNED = 5
export const DONE = 6
/** The thread finishes loading, but does not call the function. */
export const WITHDRAWN = 7

const PHASE_BITS = 3
/** An offer's state holds its sequence number instead of a thread, so that a slow thread cannot take a later one. */
const stateOf = (phase: number, threadOrSequence: number): number => (threadOrSequence << PHASE_BITS) | phase
export const phaseIn = (state: number): number => state & ((1 << PHASE_BITS) - 1)
export const threadIn = (state: number): number => state >> PHASE_BITS

export const NO_SLOT = -1

/** The words of the header, each on its own cache line. */
const HEAD = 0
const TAIL = 32
const SIGNALS = 64
const HEADER_WORDS = 96
/** The words of a slot after its state. The payload starts at an even word, for its float64. */
const FIRST_BLOCK = 1
const BLOCK_COUNT = 2
const PAYLOAD = 4
const SLOT_WORDS = 32
export const PAYLOAD_WORDS: number = SLOT_WORDS - PAYLOAD
/** 64 KiB and two cache lines, so that the blocks do not compete for one set of the processor's cache. */
const BLOCK_BYTES = 64 * 1024 + 128
const BLOCKS_PER_SLOT = 2
/** Two for each thread of the largest pool. Such a ring reserves 256 MiB of address space. */
const MAX_SLOTS = 2048
const BYTES_PER_SLOT = SLOT_WORDS * 4 + BLOCKS_PER_SLOT * BLOCK_BYTES

export class JobRing {
  readonly words: Int32Array<SharedArrayBuffer>
  /** The words by which threads wake the first thread (outcome-watch.ts). */
  readonly signals: Int32Array
  readonly slots: number
  /** Only the first thread uses these. No block before `#firstFreeBlock` is free. */
  #firstFreeBlock = 0
  readonly #isBlockInUse: Uint8Array
  readonly #isInUse: Uint8Array
  #tail: number

  constructor(memory: SharedArrayBuffer) {
    this.words = new Int32Array(memory)
    this.signals = this.words.subarray(SIGNALS, HEADER_WORDS)
    this.slots = (memory.byteLength - HEADER_WORDS * 4) / BYTES_PER_SLOT
    this.#isBlockInUse = new Uint8Array(this.slots * BLOCKS_PER_SLOT)
    this.#isInUse = new Uint8Array(this.slots)
    this.#tail = this.words[TAIL]!
  }
  /** Makes a ring for `jobs` jobs. Its sequence numbers overflow early, so that each test meets that. */
  static create(jobs: number): JobRing {
    const slots = 2 ** Math.ceil(Math.log2(Math.min(jobs, MAX_SLOTS)))
    const words = new Int32Array(new SharedArrayBuffer(HEADER_WORDS * 4 + slots * BYTES_PER_SLOT))
    words[HEAD] = words[TAIL] = 2 ** 31 - slots
    return new JobRing(words.buffer)
  }

  /** Returns the index in `words` at which the slot's payload starts. */
  payloadAt(slot: number): number {
    return HEADER_WORDS + slot * SLOT_WORDS + PAYLOAD
  }
  /** Returns the byte offset of the slot's blocks. */
  blocksAt(slot: number): number {
    return stateAt(this.slots) * 4 + this.words[stateAt(slot) + FIRST_BLOCK]! * BLOCK_BYTES
  }
  reservedBytes(slot: number): number {
    return this.words[stateAt(slot) + BLOCK_COUNT]! * BLOCK_BYTES
  }
  state(slot: number): number {
    return Atomics.load(this.words, stateAt(slot))
  }
  /** Moves a thread's job to the next phase. Returns false if the other side has changed the phase first. */
  advance(slot: number, thread: number, from: number, to: number): boolean {
    return this.#swap(slot, stateOf(from, thread), stateOf(to, thread))
  }
  #swap(slot: number, from: number, to: number): boolean {
    return Atomics.compareExchange(this.words, stateAt(slot), from, to) === from
  }

  // ── on the first thread ───────────────────────────────────────────────────────────────────────────────────────

  /** Returns the slot for the next `offer` or `post`, or NO_SLOT if the ring is full up to a waiting offer. */
  nextSlot(): number {
    for (let left = this.slots; left > 0; left--, this.#tail = (this.#tail + 1) | 0) {
      const slot = this.#tail & (this.slots - 1)
      if (this.#isInUse[slot] === 0) return slot
      if (phaseIn(this.state(slot)) === OFFERED) break
    }
    return NO_SLOT
  }
  /** Gives the slot blocks for `bytes`, and at least one for its outcome. Returns false if too few in a row are free. */
  reserveBlocks(slot: number, bytes: number): boolean {
    const isInUse = this.#isBlockInUse
    const count = Math.max(1, Math.ceil(bytes / BLOCK_BYTES))
    while (isInUse[this.#firstFreeBlock] === 1) this.#firstFreeBlock++
    let first = this.#firstFreeBlock
    for (let block = first; block < first + count; block++) {
      if (first + count > isInUse.length) return false
      if (isInUse[block] === 1) first = block + 1
    }
    for (let block = first; block < first + count; block++) isInUse[block] = 1
    const at = stateAt(slot)
    this.words[at + FIRST_BLOCK] = first
    this.words[at + BLOCK_COUNT] = count
    return true
  }
  /** Publishes the job in the slot's payload. */
  offer(slot: number): void {
    this.#isInUse[slot] = 1
    this.words[stateAt(slot)] = stateOf(OFFERED, this.#tail)
    Atomics.store(this.words, TAIL, (this.#tail = (this.#tail + 1) | 0))
  }
  /** Uses the slot for a job that one thread gets through its port. */
  post(slot: number, thread: number): void {
    this.#isInUse[slot] = 1
    this.reserveBlocks(slot, 0)
    Atomics.store(this.words, stateAt(slot), stateOf(POSTED, thread))
  }
  /** Takes an offer back. Returns false if a thread has the job. */
  retract(slot: number): boolean {
    const state = this.state(slot)
    if (phaseIn(state) !== OFFERED || !this.#swap(slot, state, FREE)) return false
    this.hasOffer() // advances HEAD, so that no thread has to pass an endless row of retracted offers
    return true
  }
  /** Keeps the thread that has the job from calling its function, unless it has done so. Returns the state before. */
  withdraw(slot: number): number {
    for (;;) {
      const state = this.state(slot)
      const phase = phaseIn(state)
      if ((phase !== POSTED && phase !== TAKEN) || this.advance(slot, threadIn(state), phase, WITHDRAWN)) return state
    }
  }
  /** Takes the slot from a thread that is still in the function, and returns true. That thread takes no other job. */
  revoke(slot: number, thread: number): boolean {
    return this.advance(slot, thread, CALLED, FREE)
  }
  /** Lets later jobs use the slot and its blocks. */
  release(slot: number): void {
    const { words } = this
    const at = stateAt(slot)
    const first = words[at + FIRST_BLOCK]!
    for (let block = first; block < first + words[at + BLOCK_COUNT]!; block++) this.#isBlockInUse[block] = 0
    this.#firstFreeBlock = Math.min(this.#firstFreeBlock, first)
    words[at + BLOCK_COUNT] = this.#isInUse[slot] = 0
  }

  // ── on an offload thread ──────────────────────────────────────────────────────────────────────────────────────

  hasOffer(): boolean {
    return this.#oldestOffer() !== undefined
  }
  /**
   * Takes the oldest offer, and returns its slot or NO_SLOT. `mayTake` is asked after an offer has been found, so it sees
   * all that the first thread wrote before that offer.
   */
  take(thread: number, mayTake: () => boolean): number {
    for (let sequence = this.#oldestOffer(); sequence !== undefined && mayTake(); sequence = this.#oldestOffer()) {
      const slot = sequence & (this.slots - 1)
      if (!this.#swap(slot, stateOf(OFFERED, sequence), stateOf(TAKEN, thread))) continue
      this.#pass(sequence)
      return slot
    }
    return NO_SLOT
  }
  #oldestOffer(): number | undefined {
    for (;;) {
      const head = Atomics.load(this.words, HEAD)
      if (head === Atomics.load(this.words, TAIL)) return undefined
      if (this.state(head & (this.slots - 1)) === stateOf(OFFERED, head)) return head
      this.#pass(head)
    }
  }
  #pass(sequence: number): void {
    Atomics.compareExchange(this.words, HEAD, sequence, sequence + 1)
  }
}

const stateAt = (slot: number): number => HEADER_WORDS + slot * SLOT_WORDS
