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
/** 4 KiB and a cache line, so that the slots do not compete for one set of the processor's cache. */
const SLOT_WORDS = 1040
export const PAYLOAD_WORDS: number = SLOT_WORDS - 1

export class JobRing {
  readonly words: Int32Array<SharedArrayBuffer>
  /** The words by which threads wake the first thread (outcome-watch.ts). */
  readonly signals: Int32Array
  readonly slots: number
  /** Only the first thread uses these two. */
  readonly #isInUse: Uint8Array
  #tail: number

  constructor(memory: SharedArrayBuffer) {
    this.words = new Int32Array(memory)
    this.signals = this.words.subarray(SIGNALS, HEADER_WORDS)
    this.slots = (this.words.length - HEADER_WORDS) / SLOT_WORDS
    this.#isInUse = new Uint8Array(this.slots)
    this.#tail = this.words[TAIL]!
  }
  /** Makes a ring with at least `jobs` slots. Its sequence numbers overflow early, so that each test meets that. */
  static create(jobs: number): JobRing {
    const slots = 2 ** Math.ceil(Math.log2(jobs))
    const words = new Int32Array(new SharedArrayBuffer((HEADER_WORDS + slots * SLOT_WORDS) * 4))
    words[HEAD] = words[TAIL] = 2 ** 31 - slots
    return new JobRing(words.buffer)
  }

  /** Returns the index in `words` at which the slot's payload starts. */
  payloadAt(slot: number): number {
    return stateAt(slot) + 1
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
  /** Publishes the job in the slot's payload. */
  offer(slot: number): void {
    this.#isInUse[slot] = 1
    this.words[stateAt(slot)] = stateOf(OFFERED, this.#tail)
    Atomics.store(this.words, TAIL, (this.#tail = (this.#tail + 1) | 0))
  }
  /** Uses the slot for a job that one thread gets through its port. */
  post(slot: number, thread: number): void {
    this.#isInUse[slot] = 1
    Atomics.store(this.words, stateAt(slot), stateOf(POSTED, thread))
  }
  /** Takes an offer back. Returns false if a thread has the job. */
  retract(slot: number): boolean {
    const state = this.state(slot)
    if (phaseIn(state) !== OFFERED || !this.#swap(slot, state, FREE)) return false
    this.hasOffer() // advances HEAD, so that no thread has to pass an endless row of retracted offers
    return true
  }
  /** Stops a job that a thread has, and returns its state before. A thread that had CALLED it takes no other job. */
  cancel(slot: number): number {
    for (;;) {
      const state = this.state(slot)
      const phase = phaseIn(state)
      if (phase === RETURNED || phase === DONE) return state
      if (this.advance(slot, threadIn(state), phase, phase === CALLED ? FREE : WITHDRAWN)) return state
    }
  }
  /** Lets later jobs use the slot. */
  release(slot: number): void {
    this.#isInUse[slot] = 0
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
