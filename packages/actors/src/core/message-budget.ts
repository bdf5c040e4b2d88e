// Counts the memory of all messages that wait in a process: in mailboxes, and on their way to one. Each thread has an
// instance, and publishes its sums in shared memory. core/messaging/backpressure.ts refuses senders by them.
//
// Invariants:
// - A thread writes only its own sums, so those of a thread that has ended can be struck off whole.
// - A published sum lags by less than one step, so a message costs no atomic operation.
// - The budget only counts. No queue drops a message because of it.

/** From this share of the budget on, actors with a backlog get no further messages. The rest is kept for all others. */
export const TIGHT_SHARE = 0.8
/** Messages that cannot be packed may take this share of a thread's heap. That counts as the whole budget. */
const HEAP_SHARE = 1 / 4
/** Messages are packed once they take this many bytes of a thread's heap, or this share of it or of the budget. */
const MAX_UNPACKED = { bytes: 64 * 2 ** 20, share: 1 / 16 }
const MAX_STEP = { bytes: 256 * 1024, share: 1 / 512 }

const KIB = 1024
const PER_MILLE = 1000
const THREAD_IDS = 4096
const MARKS = 4096
/** The bits of a backlog mark that identify its actor among those with the same slot. 0 if several share the slot. */
const TAG = ~0xffff
/** Stored in place of a thread's used KiB once the thread has ended, so that it can publish nothing more. */
const ENDED = -1

/** The levels of an actor's backpressure. It feeds a backlog if it has called an actor that has or feeds one. */
export const [NO_BACKLOG, FEEDS_BACKLOG, HAS_BACKLOG] = [0, 1, 2]

// The shared words. A mark holds a tag, a pressure times THREAD_IDS, and the id of the thread that has set it.
export const IS_TIGHT = 0
const THREAD_COUNT = 1
const LIMIT_KIB = 2
const THREADS_AT = 3
const [USED_KIB, HEAP_PER_MILLE, MARK_COUNT, THREAD_WORDS] = [0, 1, 2, 3]
const MARKS_AT = THREADS_AT + THREAD_IDS * THREAD_WORDS

export class MessageBudget {
  /** A sender reads `words[IS_TIGHT]`, and looks further only if that is set. */
  readonly words: Int32Array
  /** This thread's bytes on the heap. Whoever takes them above `high` or below `low` must call `publish`. */
  heap = 0
  high = 0
  low = 0
  /** Mailboxes pack their backlogs while `heap` is above this. */
  packsAbove = Infinity
  readonly #thread: number
  #packed = 0
  #publishedPacked = 0
  #publishedKib = 0
  #heapLimit = Infinity
  #step = MAX_STEP.bytes

  constructor(memory: SharedArrayBuffer = MessageBudget.createMemory(), thread = 0) {
    this.words = new Int32Array(memory)
    this.#thread = thread
  }
  static createMemory(): SharedArrayBuffer {
    return new SharedArrayBuffer(4 * (MARKS_AT + MARKS))
  }

  /** Sets the budget of the process, and the size of this thread's heap. */
  open(bytes: number, heapBytes = Infinity): void {
    Atomics.store(this.words, LIMIT_KIB, Math.min(Math.ceil(bytes / KIB), 2 ** 31 - 1))
    this.#heapLimit = HEAP_SHARE * heapBytes
    this.#step = Math.min(MAX_STEP.bytes, MAX_STEP.share * bytes)
    this.packsAbove = Math.min(MAX_UNPACKED.bytes, MAX_UNPACKED.share * Math.min(bytes, heapBytes))
  }

  addHeap(bytes: number): void {
    this.heap += bytes
    if (this.heap > this.high || this.heap < this.low) this.publish()
  }
  addPacked(bytes: number): void {
    this.#packed += bytes
    if (Math.abs(this.#packed - this.#publishedPacked) > this.#step) this.publish()
  }
  publish(): void {
    const { words, heap } = this
    this.high = heap + this.#step
    this.low = heap - this.#step
    this.#publishedPacked = this.#packed
    const at = THREADS_AT + this.#thread * THREAD_WORDS
    const kib = Math.floor((heap + this.#packed) / KIB)
    if (Atomics.compareExchange(words, at + USED_KIB, this.#publishedKib, kib) === ENDED) return
    this.#publishedKib = kib
    Atomics.store(words, at + HEAP_PER_MILLE, (PER_MILLE * heap) / this.#heapLimit)
    for (let seen = 0; seen <= this.#thread;)
      seen = Atomics.compareExchange(words, THREAD_COUNT, seen, this.#thread + 1)
    this.measure()
  }
  /** Frees the share of the memory budget that an ended or lost thread of this process has held. */
  release(thread: number): void {
    Atomics.store(this.words, THREADS_AT + thread * THREAD_WORDS + USED_KIB, ENDED)
    this.measure()
  }

  /** Returns the used share of the budget. It also corrects IS_TIGHT, which threads may write in any order. */
  measure(): number {
    const { words } = this
    let kib = 0
    let heap = 0
    for (let thread = Atomics.load(words, THREAD_COUNT) - 1; thread >= 0; thread--) {
      const at = THREADS_AT + thread * THREAD_WORDS
      const used = Atomics.load(words, at + USED_KIB)
      if (used === ENDED) continue
      kib += used
      heap = Math.max(heap, Atomics.load(words, at + HEAP_PER_MILLE))
    }
    const share = Math.max(kib / (words[LIMIT_KIB]! || Infinity), heap / PER_MILLE)
    const isTight = share >= TIGHT_SHARE ? 1 : 0
    if (words[IS_TIGHT] !== isTight) Atomics.store(words, IS_TIGHT, isTight)
    return share
  }

  /** Shows all threads the pressure of an actor of this one, or of a key that it routes. `id` is a hash of these. */
  mark(id: number, pressure: number): void {
    const at = markAt(id)
    const mark = Atomics.load(this.words, at)
    const tag = mark === 0 || ((mark ^ id) & TAG) === 0 ? id & TAG : 0
    if (pressure !== NO_BACKLOG) Atomics.store(this.words, at, tag | (pressure * THREAD_IDS + this.#thread))
    else if ((mark & ~TAG) % THREAD_IDS === this.#thread) Atomics.compareExchange(this.words, at, mark, 0)
  }
  publishMarkCount(count: number): void {
    Atomics.store(this.words, THREADS_AT + this.#thread * THREAD_WORDS + MARK_COUNT, count)
  }
  pressureOf(id: number): number {
    const word = Atomics.load(this.words, markAt(id))
    const mark = (word & TAG) === 0 || ((word ^ id) & TAG) === 0 ? word & ~TAG : 0
    const hasEnded = Atomics.load(this.words, THREADS_AT + (mark % THREAD_IDS) * THREAD_WORDS + USED_KIB) === ENDED
    return hasEnded ? NO_BACKLOG : Math.floor(mark / THREAD_IDS)
  }
  /**
   * True if other nodes must hold back their messages for a thread of this process. They cannot see single actors'
   * backlogs.
   */
  isClosedTo(thread: number): boolean {
    if (this.words[IS_TIGHT] === 0) return false
    const share = this.measure()
    const hasMarks = Atomics.load(this.words, THREADS_AT + thread * THREAD_WORDS + MARK_COUNT) > 0
    return share >= (hasMarks ? TIGHT_SHARE : 1)
  }
}

const markAt = (id: number): number => MARKS_AT + (id & (MARKS - 1))
