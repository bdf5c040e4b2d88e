// Counts the memory of all messages that wait in a process: in mailboxes, and on their way to one. Each thread has an
// instance, and publishes its sums in shared memory. core/messaging/backpressure.ts refuses senders by them.
//
// Invariants:
// - A thread writes only its own sums, so those of a thread that has ended can be struck off whole.
// - A published sum lags by less than one step, so a message costs no atomic operation.
// - The budget only counts. No queue drops a message because of it.

/** From this share of the budget on, actors with a backlog get no further messages. The rest is kept for all others. */
export const BACKPRESSURE_BUDGET_SHARE = 0.8
/** Messages that cannot be packed may take this share of a thread's heap. That counts as the whole budget. */
const MAX_MESSAGE_HEAP_SHARE = 1 / 4
/** Messages are packed once they take this many bytes of a thread's heap, or this share of it or of the budget. */
const HEAP_USE_BEFORE_PACKING = { bytes: 64 * 2 ** 20, share: 1 / 16 }
const MAX_UNPUBLISHED_USAGE = { bytes: 256 * 1024, share: 1 / 512 }

const KIB = 1024
const PER_MILLE = 1000
const MAX_THREAD_IDS = 4096
const BACKLOG_MARK_SLOTS = 4096
/** The bits of a backlog mark that identify its actor among those with the same slot. 0 if several share the slot. */
const MARK_ACTOR_TAG_MASK = ~0xffff
/** Stored in place of a thread's used KiB once the thread has ended, so that it can publish nothing more. */
const THREAD_ENDED_SENTINEL = -1

/** The levels of an actor's backpressure. It feeds a backlog if it has called an actor that has or feeds one. */
export const [NO_BACKLOG, FEEDS_BACKLOG, HAS_BACKLOG] = [0, 1, 2]

// The shared words. A mark holds a tag, a pressure times MAX_THREAD_IDS, and the id of the thread that has set it.
export const NEARLY_FULL_FLAG_INDEX = 0
const THREAD_COUNT_INDEX = 1
const LIMIT_KIB_INDEX = 2
const THREAD_USAGE_OFFSET = 3
const [USED_KIB, HEAP_PER_MILLE, MARK_COUNT, THREAD_WORDS] = [0, 1, 2, 3]
const BACKLOG_MARKS_OFFSET = THREAD_USAGE_OFFSET + MAX_THREAD_IDS * THREAD_WORDS

export class MessageBudget {
  /** A sender reads `words[NEARLY_FULL_FLAG_INDEX]`, and looks further only if that is set. */
  readonly words: Int32Array
  /** This thread's bytes on the heap. Whoever takes them above `high` or below `low` must call `publish`. */
  heap = 0
  high = 0
  low = 0
  /** Mailboxes pack their backlogs while `heap` is above this. */
  packAboveHeapBytes = Infinity
  readonly #thread: number
  #packedBytes = 0
  #publishedPackedBytes = 0
  #publishedKib = 0
  #heapLimitBytes = Infinity
  #publishStepBytes = MAX_UNPUBLISHED_USAGE.bytes

  constructor(memory: SharedArrayBuffer = MessageBudget.createMemory(), thread = 0) {
    this.words = new Int32Array(memory)
    this.#thread = thread
  }
  static createMemory(): SharedArrayBuffer {
    return new SharedArrayBuffer(4 * (BACKLOG_MARKS_OFFSET + BACKLOG_MARK_SLOTS))
  }

  /** Sets the budget of the process, and the size of this thread's heap. */
  open(bytes: number, heapBytes = Infinity): void {
    Atomics.store(this.words, LIMIT_KIB_INDEX, Math.min(Math.ceil(bytes / KIB), 2 ** 31 - 1))
    this.#heapLimitBytes = MAX_MESSAGE_HEAP_SHARE * heapBytes
    this.#publishStepBytes = Math.min(MAX_UNPUBLISHED_USAGE.bytes, MAX_UNPUBLISHED_USAGE.share * bytes)
    this.packAboveHeapBytes = Math.min(
      HEAP_USE_BEFORE_PACKING.bytes,
      HEAP_USE_BEFORE_PACKING.share * Math.min(bytes, heapBytes),
    )
  }

  addHeapBytes(bytes: number): void {
    this.heap += bytes
    if (this.heap > this.high || this.heap < this.low) this.publish()
  }
  addPackedBytes(bytes: number): void {
    this.#packedBytes += bytes
    if (Math.abs(this.#packedBytes - this.#publishedPackedBytes) > this.#publishStepBytes) this.publish()
  }
  publish(): void {
    const { words, heap } = this
    this.high = heap + this.#publishStepBytes
    this.low = heap - this.#publishStepBytes
    this.#publishedPackedBytes = this.#packedBytes
    const at = THREAD_USAGE_OFFSET + this.#thread * THREAD_WORDS
    const kib = Math.floor((heap + this.#packedBytes) / KIB)
    if (Atomics.compareExchange(words, at + USED_KIB, this.#publishedKib, kib) === THREAD_ENDED_SENTINEL) return
    this.#publishedKib = kib
    Atomics.store(words, at + HEAP_PER_MILLE, (PER_MILLE * heap) / this.#heapLimitBytes)
    for (let seen = 0; seen <= this.#thread;)
      seen = Atomics.compareExchange(words, THREAD_COUNT_INDEX, seen, this.#thread + 1)
    this.updateUsedShare()
  }
  /** Frees the share of the memory budget that an ended or lost thread of this process has held. */
  release(thread: number): void {
    Atomics.store(this.words, THREAD_USAGE_OFFSET + thread * THREAD_WORDS + USED_KIB, THREAD_ENDED_SENTINEL)
    this.updateUsedShare()
  }

  /** Returns the used share of the budget. It also corrects NEARLY_FULL_FLAG_INDEX, which threads may write in any order. */
  updateUsedShare(): number {
    const { words } = this
    let kib = 0
    let heap = 0
    for (let thread = Atomics.load(words, THREAD_COUNT_INDEX) - 1; thread >= 0; thread--) {
      const at = THREAD_USAGE_OFFSET + thread * THREAD_WORDS
      const used = Atomics.load(words, at + USED_KIB)
      if (used === THREAD_ENDED_SENTINEL) continue
      kib += used
      heap = Math.max(heap, Atomics.load(words, at + HEAP_PER_MILLE))
    }
    const share = Math.max(kib / (words[LIMIT_KIB_INDEX]! || Infinity), heap / PER_MILLE)
    const isTight = share >= BACKPRESSURE_BUDGET_SHARE ? 1 : 0
    if (words[NEARLY_FULL_FLAG_INDEX] !== isTight) Atomics.store(words, NEARLY_FULL_FLAG_INDEX, isTight)
    return share
  }

  /** Shows all threads the pressure of an actor of this one, or of a key that it routes. `id` is a hash of these. */
  mark(id: number, pressure: number): void {
    const at = backlogMarkIndexOf(id)
    const mark = Atomics.load(this.words, at)
    const tag = mark === 0 || ((mark ^ id) & MARK_ACTOR_TAG_MASK) === 0 ? id & MARK_ACTOR_TAG_MASK : 0
    if (pressure !== NO_BACKLOG) Atomics.store(this.words, at, tag | (pressure * MAX_THREAD_IDS + this.#thread))
    else if ((mark & ~MARK_ACTOR_TAG_MASK) % MAX_THREAD_IDS === this.#thread)
      Atomics.compareExchange(this.words, at, mark, 0)
  }
  publishBacklogMarkCount(count: number): void {
    Atomics.store(this.words, THREAD_USAGE_OFFSET + this.#thread * THREAD_WORDS + MARK_COUNT, count)
  }
  pressureOf(id: number): number {
    const word = Atomics.load(this.words, backlogMarkIndexOf(id))
    const mark =
      (word & MARK_ACTOR_TAG_MASK) === 0 || ((word ^ id) & MARK_ACTOR_TAG_MASK) === 0 ? word & ~MARK_ACTOR_TAG_MASK : 0
    const hasEnded =
      Atomics.load(this.words, THREAD_USAGE_OFFSET + (mark % MAX_THREAD_IDS) * THREAD_WORDS + USED_KIB) ===
      THREAD_ENDED_SENTINEL
    return hasEnded ? NO_BACKLOG : Math.floor(mark / MAX_THREAD_IDS)
  }
  /**
   * True if other nodes must hold back their messages for a thread of this process. They cannot see single actors'
   * backlogs.
   */
  mustPauseRemoteSendsTo(thread: number): boolean {
    if (this.words[NEARLY_FULL_FLAG_INDEX] === 0) return false
    const share = this.updateUsedShare()
    const hasMarks = Atomics.load(this.words, THREAD_USAGE_OFFSET + thread * THREAD_WORDS + MARK_COUNT) > 0
    return share >= (hasMarks ? BACKPRESSURE_BUDGET_SHARE : 1)
  }
}

const backlogMarkIndexOf = (id: number): number => BACKLOG_MARKS_OFFSET + (id & (BACKLOG_MARK_SLOTS - 1))
