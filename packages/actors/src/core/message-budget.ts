// Counts the memory of all messages that wait in a process: in mailboxes, and on their way to one. Each thread has an
// instance, and publishes its sums in shared memory. core/messaging/backpressure.ts refuses senders by them.
//
// Invariants:
// - A thread writes only its own sums, so those of a thread that has ended can be struck off whole.
// - A published sum lags by less than one step, so a message costs no atomic operation.
// - The budget only counts. No queue drops a message because of it.

/** From this share of the message memory on, sends to actors with a backlog are refused. The rest is for others. */
export const BACKPRESSURE_MEMORY_FRACTION = 0.8
/** Messages that cannot be serialized may take this share of a thread's heap. Reaching it counts as a full budget. */
const MAX_MESSAGE_HEAP_SHARE = 1 / 4
/** Mailboxes serialize their messages once those take this many bytes, or this share of the heap or of the budget. */
const HEAP_USE_BEFORE_SERIALIZING = { bytes: 64 * 2 ** 20, share: 1 / 16 }
const MAX_UNREPORTED_MEMORY_CHANGE = { bytes: 256 * 1024, share: 1 / 512 }

const KIB = 1024
const PER_MILLE = 1000
const MAX_THREAD_IDS = 4096
const BACKLOG_LEVEL_TABLE_SLOTS = 4096
/** The bits of a shared backlog entry that tell apart the actors hashed to its slot. They are 0 if several use it. */
const BACKLOG_ENTRY_ACTOR_MASK = ~0xffff
/** Stored in place of a thread's used KiB once the thread has ended, so that it can publish nothing more. */
const THREAD_ENDED_SENTINEL = -1

/** An actor's backpressure level. FEEDS_BACKLOG: it has sent to an actor that has a backlog, directly or indirectly. */
export const [NO_BACKLOG, FEEDS_BACKLOG, HAS_BACKLOG] = [0, 1, 2]

// Word offsets in the budget's shared memory. A backlog's entry has the actor's hash, its level and the writing thread.
export const NEARLY_FULL_FLAG_INDEX = 0
const THREAD_COUNT_INDEX = 1
const MEMORY_LIMIT_KIB_INDEX = 2
const THREAD_USAGE_OFFSET = 3
const [USED_KIB, HEAP_PER_MILLE, MARK_COUNT, THREAD_WORDS] = [0, 1, 2, 3]
const BACKLOG_LEVEL_TABLE_OFFSET = THREAD_USAGE_OFFSET + MAX_THREAD_IDS * THREAD_WORDS

export class MessageBudget {
  /** The budget's shared memory. A sender reads its nearly-full flag, and does further checks only if that is set. */
  readonly words: Int32Array
  /** This thread's queued messages' heap bytes. Past `high` or `low`, call `reportMemoryUseToOtherThreads`. */
  heap = 0
  high = 0
  low = 0
  /** While queued messages take more heap bytes than this, mailboxes serialize their backlogs outside the heap. */
  serializeAboveHeapBytes = Infinity
  readonly #thread: number
  #offHeapMessageBytes = 0
  #lastReportedOffHeapBytes = 0
  #lastReportedMemoryKib = 0
  #heapLimitBytes = Infinity
  #maxUnreportedMemoryBytes = MAX_UNREPORTED_MEMORY_CHANGE.bytes

  constructor(memory: SharedArrayBuffer = MessageBudget.createMemory(), thread = 0) {
    this.words = new Int32Array(memory)
    this.#thread = thread
  }
  static createMemory(): SharedArrayBuffer {
    return new SharedArrayBuffer(4 * (BACKLOG_LEVEL_TABLE_OFFSET + BACKLOG_LEVEL_TABLE_SLOTS))
  }

  /** Sets the process's memory limit for waiting messages, and the size of this thread's heap. */
  open(bytes: number, heapBytes = Infinity): void {
    Atomics.store(this.words, MEMORY_LIMIT_KIB_INDEX, Math.min(Math.ceil(bytes / KIB), 2 ** 31 - 1))
    this.#heapLimitBytes = MAX_MESSAGE_HEAP_SHARE * heapBytes
    this.#maxUnreportedMemoryBytes = Math.min(
      MAX_UNREPORTED_MEMORY_CHANGE.bytes,
      MAX_UNREPORTED_MEMORY_CHANGE.share * bytes,
    )
    this.serializeAboveHeapBytes = Math.min(
      HEAP_USE_BEFORE_SERIALIZING.bytes,
      HEAP_USE_BEFORE_SERIALIZING.share * Math.min(bytes, heapBytes),
    )
  }

  addHeapBytes(bytes: number): void {
    this.heap += bytes
    if (this.heap > this.high || this.heap < this.low) this.reportMemoryUseToOtherThreads()
  }
  addOffHeapBytes(bytes: number): void {
    this.#offHeapMessageBytes += bytes
    if (Math.abs(this.#offHeapMessageBytes - this.#lastReportedOffHeapBytes) > this.#maxUnreportedMemoryBytes)
      this.reportMemoryUseToOtherThreads()
  }
  reportMemoryUseToOtherThreads(): void {
    const { words, heap } = this
    this.high = heap + this.#maxUnreportedMemoryBytes
    this.low = heap - this.#maxUnreportedMemoryBytes
    this.#lastReportedOffHeapBytes = this.#offHeapMessageBytes
    const at = THREAD_USAGE_OFFSET + this.#thread * THREAD_WORDS
    const kib = Math.floor((heap + this.#offHeapMessageBytes) / KIB)
    if (Atomics.compareExchange(words, at + USED_KIB, this.#lastReportedMemoryKib, kib) === THREAD_ENDED_SENTINEL)
      return
    this.#lastReportedMemoryKib = kib
    Atomics.store(words, at + HEAP_PER_MILLE, (PER_MILLE * heap) / this.#heapLimitBytes)
    for (let seen = 0; seen <= this.#thread;)
      seen = Atomics.compareExchange(words, THREAD_COUNT_INDEX, seen, this.#thread + 1)
    this.refreshUsedMemoryFraction()
  }
  /** Frees the share of the memory budget that an ended or lost thread of this process has held. */
  release(thread: number): void {
    Atomics.store(this.words, THREAD_USAGE_OFFSET + thread * THREAD_WORDS + USED_KIB, THREAD_ENDED_SENTINEL)
    this.refreshUsedMemoryFraction()
  }

  /** Returns the used share of the message memory, and corrects the nearly-full flag, which threads race to write. */
  refreshUsedMemoryFraction(): number {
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
    const share = Math.max(kib / (words[MEMORY_LIMIT_KIB_INDEX]! || Infinity), heap / PER_MILLE)
    const isTight = share >= BACKPRESSURE_MEMORY_FRACTION ? 1 : 0
    if (words[NEARLY_FULL_FLAG_INDEX] !== isTight) Atomics.store(words, NEARLY_FULL_FLAG_INDEX, isTight)
    return share
  }

  /** Publishes the backpressure level of a local actor, or of a key it routes, to all threads. `id` is their hash. */
  markBacklogLevel(id: number, pressure: number): void {
    const at = backlogTableIndexOf(id)
    const mark = Atomics.load(this.words, at)
    const tag = mark === 0 || ((mark ^ id) & BACKLOG_ENTRY_ACTOR_MASK) === 0 ? id & BACKLOG_ENTRY_ACTOR_MASK : 0
    if (pressure !== NO_BACKLOG) Atomics.store(this.words, at, tag | (pressure * MAX_THREAD_IDS + this.#thread))
    else if ((mark & ~BACKLOG_ENTRY_ACTOR_MASK) % MAX_THREAD_IDS === this.#thread)
      Atomics.compareExchange(this.words, at, mark, 0)
  }
  publishBackloggedActorCount(count: number): void {
    Atomics.store(this.words, THREAD_USAGE_OFFSET + this.#thread * THREAD_WORDS + MARK_COUNT, count)
  }
  backlogLevelOf(id: number): number {
    const word = Atomics.load(this.words, backlogTableIndexOf(id))
    const mark =
      (word & BACKLOG_ENTRY_ACTOR_MASK) === 0 || ((word ^ id) & BACKLOG_ENTRY_ACTOR_MASK) === 0
        ? word & ~BACKLOG_ENTRY_ACTOR_MASK
        : 0
    const hasEnded =
      Atomics.load(this.words, THREAD_USAGE_OFFSET + (mark % MAX_THREAD_IDS) * THREAD_WORDS + USED_KIB) ===
      THREAD_ENDED_SENTINEL
    return hasEnded ? NO_BACKLOG : Math.floor(mark / MAX_THREAD_IDS)
  }
  /**
   * True if other nodes must pause all messages to a thread of this process. They cannot see which actors are behind.
   */
  mustPauseRemoteSendsTo(thread: number): boolean {
    if (this.words[NEARLY_FULL_FLAG_INDEX] === 0) return false
    const share = this.refreshUsedMemoryFraction()
    const hasMarks = Atomics.load(this.words, THREAD_USAGE_OFFSET + thread * THREAD_WORDS + MARK_COUNT) > 0
    return share >= (hasMarks ? BACKPRESSURE_MEMORY_FRACTION : 1)
  }
}

const backlogTableIndexOf = (id: number): number => BACKLOG_LEVEL_TABLE_OFFSET + (id & (BACKLOG_LEVEL_TABLE_SLOTS - 1))
