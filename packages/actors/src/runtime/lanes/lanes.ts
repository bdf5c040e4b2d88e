// All lanes of one thread: posts and flushes frames to other threads, and polls for theirs. Its API uses thread ids.
//
// Invariants:
// - Each end opens a lane on first use, without coordination.
// - `poll` clears a dirty bit before it reads the lane, and remembers lanes that it did not empty. So no published
//   frame is overlooked.
// - An ended thread's frames are delivered before any frame whose sender knew of that end (`#serve`).
// - No frame is delivered twice, or after its sender's end was reported.
// - Frames that a dead (ended or lost) thread has not read stay in its lanes. Each survivor takes back its own
//   (`reclaim`), and one survivor takes the rest (`salvage`).
// - Until `reclaim`, frames to a dead thread are accepted: their senders would take a refusal for a full queue.

import { HUB } from '../../core/peers/thread-ids.ts'
import type { MessageBudget } from '../../core/message-budget.ts'
import { TransitLimit } from '../../core/transit.ts'
import { Backlog } from './backlog.ts'
import type { Receive } from './lane.ts'
import { clearLane, salvage } from './clearing.ts'
import { LaneReader } from './reader.ts'
import { LaneWriter } from './writer.ts'
import type { LaneLimits } from './writer.ts'
import type { SharedMemory } from './shared-memory.ts'

/** The number of frames read from one sending thread's queue before the next thread's queue is served. */
const FRAMES_PER_READ = 512
const EVERYTHING = 0x3fff_ffff

export class Lanes {
  readonly memory: SharedMemory
  readonly self: number
  readonly slot: number
  /** Called when a backlog that refused a frame is half empty again, so that senders may resume. */
  onRoom: ((to: number) => void) | undefined
  /** Called when another thread has ended or is lost, after all its frames were delivered. Call `reclaim` from here. */
  onGone: ((thread: number, how: 'ended' | 'lost') => void) | undefined
  /** Called after `onGone` with the thread's replacement, or with NO_REPLACEMENT if there will be none. */
  onReplacement: ((lost: number, replacement: number) => void) | undefined
  /** Called when the thread table has changed, after all `onGone` and `onReplacement` calls. */
  onChange: (() => void) | undefined
  readonly #limits: LaneLimits
  readonly #budget: MessageBudget | undefined
  readonly #words: Int32Array
  readonly #dirtyAt: number
  readonly #dirtyWords: number
  /**
   * The writers of the queues to other threads, by thread id. Readers go by slot, which a dead thread's successor
   * reuses.
   */
  readonly #writers: (LaneWriter | undefined)[]
  readonly #readers: (LaneReader | undefined)[]
  /**
   * One bit for each sending thread whose queue still has unread frames, although its shared "has data" bit is cleared.
   */
  readonly #pending: Int32Array
  readonly #touched: LaneWriter[] = []
  /** The last scratch buffer and its word view, cached so that posting a frame allocates no view. */
  #scratch: Uint8Array = new Uint8Array(0)
  #scratchWords: Int32Array = new Int32Array(0)
  /** The thread table's change counter as last seen. A different value means that a thread's state has changed. */
  #changes: number
  #broken = 0
  readonly #reportedGone: boolean[] = []
  readonly #reportedReplacement: boolean[] = []
  readonly #reclaimed: boolean[] = []
  /** Frames for threads that died before a lane to them was opened. Such a lane may belong to another thread by now. */
  readonly #unsent = new Map<number, Backlog>()

  constructor(memory: SharedMemory, self: number, limits: LaneLimits = new TransitLimit(), budget?: MessageBudget) {
    this.memory = memory
    this.self = self
    this.slot = memory.threadTable.enter(self)
    this.#limits = limits
    this.#budget = budget
    this.#words = memory.threadTable.words
    this.#dirtyAt = memory.threadTable.dirtyAt(this.slot)
    this.#dirtyWords = (memory.slots + 31) >> 5
    this.#writers = new Array<LaneWriter | undefined>(HUB + 1).fill(undefined)
    this.#readers = new Array<LaneReader | undefined>(memory.slots).fill(undefined)
    this.#pending = new Int32Array(this.#dirtyWords)
    // A thread that starts later must still be notified of the threads that are already dead.
    this.#changes = memory.threadTable.allGone().length > 0 ? -1 : memory.threadTable.changes(this.slot)
  }

  /**
   * Posts the first `length` bytes of a 4-aligned scratch buffer, whose first word is that length. Returns false if the
   * frame is refused: the backlog for that thread is full, or `reclaim` has been called for the thread.
   */
  post(to: number, frame: Uint8Array, length: number, system: boolean, mustDeliver = false): boolean {
    const writer = this.#writers[to] ?? this.#open(to)
    if (frame !== this.#scratch) this.#adopt(frame)
    if (writer === undefined) return this.#holdUnsent(to, length, system || mustDeliver)
    if (!writer.touched) {
      writer.touched = true
      this.#touched.push(writer)
    }
    return writer.post(this.#scratchWords, frame, length, system, mustDeliver)
  }

  /**
   * Posts a frame to thread `to`, and at once makes it visible there, with all frames posted to that thread earlier.
   */
  send(to: number, frame: Uint8Array, length: number, system: boolean): boolean {
    const writer = this.#writers[to] ?? this.#open(to)
    if (frame !== this.#scratch) this.#adopt(frame)
    if (writer === undefined) return this.#holdUnsent(to, length, system)
    const posted = writer.post(this.#scratchWords, frame, length, system, false)
    writer.flush()
    return posted
  }
  /** Makes all later frames to thread `to`, including system frames, arrive after all frames posted so far. */
  barrier(to: number): void {
    if (this.stalledTo(to)) this.#writers[to]!.barrier()
  }
  /** The number of thread ids assigned so far. All ids are below it. */
  get lives(): number {
    return this.memory.threadTable.incarnations
  }
  gone(thread: number): boolean {
    return this.memory.threadTable.gone(thread)
  }
  /** True if a thread has exited, and all others have reclaimed their frames for it. */
  isVacated(thread: number): boolean {
    return this.gone(thread) && !this.#occupiesSlot(thread)
  }
  /** True if frames for thread `to` wait for room in the shared-memory queue to it. */
  stalledTo(to: number): boolean {
    return this.#writers[to]?.stalled === true
  }

  /** Publishes the frames posted since the last flush, and wakes sleeping receivers. */
  flush(): void {
    if (this.#touched.length === 0 || this.fenced) return
    for (const writer of this.#touched) {
      writer.touched = false
      writer.flush()
      if (writer.hasRoomAgain()) this.onRoom?.(writer.to)
    }
    this.#touched.length = 0
  }

  /** Delivers incoming frames, up to `budget` from each thread. Returns true if more remain. */
  poll(receive: Receive, budget = FRAMES_PER_READ): boolean {
    if (this.fenced) return false
    let more = false
    for (let word = 0; word < this.#dirtyWords; word++) {
      let bits = this.#collect(word)
      while (bits !== 0) {
        const index = 31 - Math.clz32(bits & -bits)
        bits &= bits - 1
        if (this.#serve((word << 5) + index, receive, budget))
          this.#pending[word] = this.#pending[word]! & ~(1 << index)
        else more = true
      }
    }
    if (this.memory.threadTable.changes(this.slot) !== this.#changes) this.#handleTableChange(receive)
    return more
  }

  /** True if `poll` would find work. Costs one load for every 32 threads. */
  hasWork(): boolean {
    for (let word = 0; word < this.#dirtyWords; word++) {
      if (this.#pending[word] !== 0 || Atomics.load(this.#words, this.#dirtyAt + word) !== 0) return true
    }
    return this.memory.threadTable.changes(this.slot) !== this.#changes
  }

  /** Returns the size of the backlog that waits for thread `to` because the shared-memory queue to it is full. */
  backlog(to: number): { messages: number; bytes: number } {
    const writer = this.#writers[to]
    return { messages: writer?.messages ?? 0, bytes: writer?.backlogBytes ?? 0 }
  }

  /** Returns thread `to`'s read position in the queue from this thread, or undefined if it has read everything. */
  unread(to: number): number | undefined {
    return this.#writers[to]?.unread
  }

  /** True if frames for any thread wait for room. */
  get stalled(): boolean {
    return this.#writers.some(writer => writer?.stalled === true)
  }

  /** The number of incoming large frames that cannot be reassembled, because their sender or an earlier reader died. */
  get broken(): number {
    return this.#readers.reduce((sum, reader) => sum + (reader?.broken ?? 0), this.#broken)
  }

  /** True if this thread has ended or was declared lost. It must stop, because a replacement may be running. */
  get fenced(): boolean {
    return this.memory.threadTable.fenced(this.slot, this.self)
  }

  /** Changes this thread's state in the thread table. Returns false if the state was no longer `from`. */
  setState(from: number, to: number): boolean {
    return this.memory.threadTable.setState(this.slot, this.self, from, to)
  }

  /** Flushes, and marks this thread as ended. Other threads reclaim the frames that it has not read. */
  end(): void {
    this.flush()
    if (!this.fenced) this.memory.threadTable.end(this.self)
  }

  // --- Dead threads

  /** Holds the frame in the scratch buffer for `reclaim`. Returns false if it is refused. */
  #holdUnsent(to: number, length: number, mustDeliver: boolean): boolean {
    if (this.#reclaimed[to] === true) return false
    const unsent = this.#unsent.get(to) ?? new Backlog(this.#budget)
    if (!mustDeliver && unsent.messages > 0 && unsent.bytes + length > this.#limits.bytes) return false
    this.#unsent.set(to, unsent)
    unsent.push(this.#scratchWords, this.#scratch, length)
    return true
  }

  /**
   * Takes back the frames that this thread sent and the dead thread did not read: first from their shared queue, then
   * from the backlog. Later posts to it are refused. Returns the number of partly read large frames.
   */
  reclaim(gone: number, report: Receive): number {
    this.#assertGone(gone)
    this.#reclaimed[gone] = true
    const writer = this.#writers[gone]
    this.#writers[gone] = undefined
    writer?.publish()
    const broken = this.#occupiesSlot(gone)
      ? (clearLane(this.memory, this.self, this.self, gone, report)?.broken ?? 0)
      : 0
    writer?.abandon(report)
    this.#unsent.get(gone)?.drain(report, this.self)
    this.#unsent.delete(gone)
    return broken
  }

  /** Takes out the unread frames between a dead thread and other dead threads. Only one calling survivor gets them. */
  salvage(gone: number, report: Receive): number {
    this.#assertGone(gone)
    return this.#occupiesSlot(gone) ? salvage(this.memory, this.self, gone, report) : 0
  }

  #assertGone(thread: number): void {
    if (!this.memory.threadTable.gone(thread))
      throw new Error(`thread ${thread} is ${this.memory.threadTable.state(thread)}, not gone`)
  }

  /**
   * True if a dead thread still holds its slot (its share of the shared memory). If not, its queues are already
   * drained.
   */
  #occupiesSlot(gone: number): boolean {
    const { threadTable } = this.memory
    const slot = threadTable.slotOf(gone)
    return threadTable.incarnationIn(slot) === gone && threadTable.stateIn(slot) !== 'empty'
  }

  /**
   * Reports newly dead or replaced threads. First delivers their last frames, even if they died before signalling them.
   */
  #handleTableChange(receive: Receive): void {
    const { threadTable } = this.memory
    this.#changes = threadTable.changes(this.slot)
    for (let thread = 0; thread < threadTable.incarnations; thread++) {
      if (thread === this.self || !threadTable.gone(thread)) continue
      if (this.#reportedGone[thread] !== true) this.#reportGone(thread, receive)
      const replacement = this.#reportedReplacement[thread] === true ? 0 : threadTable.replacementOf(thread)
      if (replacement === 0) continue
      this.#reportedReplacement[thread] = true
      this.onReplacement?.(thread, replacement)
    }
    this.onChange?.()
  }

  #reportGone(thread: number, receive: Receive): void {
    const { threadTable } = this.memory
    const slot = threadTable.slotOf(thread)
    if (this.#occupiesSlot(thread)) {
      const reader = (this.#readers[slot] ??= new LaneReader(this.memory, thread, this.self))
      while (!reader.read(receive, EVERYTHING));
      reader.dropParts()
      this.#broken += reader.broken
      this.#readers[slot] = undefined
    }
    this.#reportedGone[thread] = true
    this.onGone?.(thread, threadTable.state(thread) === 'ended' ? 'ended' : 'lost')
  }

  // --- One lane

  /**
   * Returns a bit mask of 32 sending threads that may have unread frames, and clears their shared bits before reading.
   */
  #collect(word: number): number {
    const remembered = this.#pending[word] as number
    if (Atomics.load(this.#words, this.#dirtyAt + word) === 0) return remembered
    return (this.#pending[word] = remembered | Atomics.exchange(this.#words, this.#dirtyAt + word, 0))
  }

  /**
   * Reads the queue from the thread in `slot`, and resumes stalled writes to it. Returns true if the queue is drained.
   * It loads the queue's tail before it checks for dead threads. So a frame whose sender knew of a thread's end is read
   * only after that thread's last frames.
   */
  #serve(slot: number, receive: Receive, budget: number): boolean {
    const reader = this.#readers[slot] ?? this.#reader(slot)
    if (reader === undefined) return true
    const published = reader.loadTail()
    if (this.memory.threadTable.changes(this.slot) !== this.#changes) {
      this.#handleTableChange(receive)
      if (this.#readers[slot] !== reader) return true
    }
    const writer = this.#writers[reader.from]
    if (writer?.stalled === true) {
      writer.flush()
      if (writer.hasRoomAgain()) this.onRoom?.(reader.from)
    }
    return reader.read(receive, budget, published)
  }

  /**
   * Opens the queue from the thread in shared-memory slot `slot`. Undefined if there is none, or it was reported dead.
   */
  #reader(slot: number): LaneReader | undefined {
    const { threadTable } = this.memory
    const incarnation = threadTable.incarnationIn(slot)
    if (threadTable.stateIn(slot) === 'empty' || this.#reportedGone[incarnation] === true) return undefined
    return (this.#readers[slot] = new LaneReader(this.memory, incarnation, this.self))
  }

  #open(to: number): LaneWriter | undefined {
    const { threadTable } = this.memory
    if (to === this.self || !((to >= 0 && to < threadTable.incarnations) || to === HUB))
      throw new Error(`no lane from thread ${this.self} to ${to}`)
    if (threadTable.gone(to)) return undefined
    if (threadTable.state(to) === 'starting') threadTable.demand(to)
    return (this.#writers[to] = new LaneWriter(this.memory, this.self, to, this.#limits, this.#budget))
  }

  #adopt(frame: Uint8Array): void {
    if (((frame.byteOffset | frame.byteLength) & 3) !== 0) throw new Error('a scratch buffer must be 4-aligned')
    this.#scratchWords = new Int32Array(frame.buffer, frame.byteOffset, frame.byteLength >> 2)
    this.#scratch = frame
  }
}
