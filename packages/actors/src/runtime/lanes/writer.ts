// The producer's end of a lane, with a backlog for the frames that do not fit into the ring.
//
// Invariants:
// - Frames of one class (user or system) leave in the order in which they were posted.
// - System frames, such as replies, overtake waiting user frames and are never refused.
// - User frames are refused beyond the limits, except with an empty backlog, so that a frame of any size can be sent.
// - Frames that wait at a `barrier` leave before all later frames of either class.
// - Written frames are published by `flush` at the latest, or once a batch has accumulated. The first batch after a
//   flush is small, so that the consumer works while the producer goes on. Later ones double, up to BATCH_BYTES.
//   While both ends share a core, all batches are full ones: each wake-up would only interrupt the producer.
// - After `flush`, either no frame waits or WANT is set, so that the consumer signals when it has made room.

import { Backlog, copyFrame, padded } from './backlog.ts'
import { FIRST, FRAGMENT_HEADER, HEAD, LAST, SKIP, SYSTEM, TAIL, WANT, maxUnfragmentedBytes } from './lane.ts'
import type { Receive } from './lane.ts'
import type { SharedMemory } from './shared-memory.ts'
import type { ThreadTable } from './thread-table.ts'
import { copyBytes } from '../../core/buffers.ts'
import type { MessageBudget } from '../../core/message-budget.ts'
import { BLOCK_BYTES, type Blocks } from './blocks.ts'
import { HUB } from '../../core/peers/thread-ids.ts'

/** The limits on the backlog of user frames for one thread. */
export interface LaneLimits {
  readonly bytes: number
  readonly messages?: number
}

const BATCH_BYTES = 8 * 1024
/** Some 25 small asks. */
const FIRST_BATCH_BYTES = 1024
/** For so many flushes, a consumer that has run on the producer's core gets only full batches. */
const FLUSHES_ON_ONE_CORE = 64
/** Only such a frame ends a batch early. So an error stays with the `fault` event behind it, which listeners get first. */
const SMALL_FRAME_BYTES = 256
/**
 * While frames are backlogged, the ring buffer is checked for room only once in this many posts, because the check
 * contends for the consumer's cache line.
 */
const POSTS_PER_ROOM_CHECK = 32

export class LaneWriter {
  readonly from: number
  readonly to: number
  /** True while this writer is on its thread's list of writers to flush. */
  touched = false
  /** True if any frame waits in a backlog. The hot path checks only this flag. */
  stalled = false
  readonly #fromSlot: number
  readonly #toSlot: number
  readonly #threadTable: ThreadTable
  readonly #limits: LaneLimits
  readonly #header: Int32Array
  readonly #words: Int32Array
  readonly #bytes: Uint8Array
  readonly #blocks: Blocks | undefined
  readonly #ring: number
  readonly #mask: number
  readonly #maxUnfragmented: number
  readonly #maxBatch: number
  #batch = FIRST_BATCH_BYTES
  #flushesOnOneCore = 0
  readonly #budget: MessageBudget | undefined
  #system: Backlog
  #user: Backlog
  /**
   * Backlogs from before a `barrier()` call, in sending order. They drain before any later frame, even a system frame.
   */
  #ahead: { readonly queue: Backlog; readonly flag: number }[] = []
  /** The ring position of the next record. `#published` is TAIL as last stored, and `#head` is HEAD as last read. */
  #tail: number
  #published: number
  #head: number
  #posts = 0
  #refused = false

  /** Opens the writing end of the shared-memory queue from thread `from` to thread `to`. */
  constructor(memory: SharedMemory, from: number, to: number, limits: LaneLimits, budget?: MessageBudget) {
    const { threadTable } = memory
    this.from = from
    this.to = to
    this.#fromSlot = threadTable.slotOf(from)
    this.#toSlot = threadTable.slotOf(to)
    this.#threadTable = threadTable
    const { header, words, bytes } = memory.lane(this.#fromSlot, this.#toSlot)
    this.#limits = limits
    this.#budget = budget
    this.#system = new Backlog(budget)
    this.#user = new Backlog(budget)
    // A link is slower than a ring, and its backpressure should reach the sender soon.
    this.#blocks = from === HUB || to === HUB ? undefined : memory.blocks
    this.#header = header
    this.#words = words
    this.#bytes = bytes
    this.#ring = bytes.length
    this.#mask = bytes.length - 1
    this.#maxUnfragmented = maxUnfragmentedBytes(bytes.length)
    this.#maxBatch = Math.min(BATCH_BYTES, this.#maxUnfragmented)
    this.#tail = this.#published = Atomics.load(header, TAIL)
    this.#head = Atomics.load(header, HEAD)
  }

  get messages(): number {
    return this.#ahead.reduce((sum, { queue }) => sum + queue.messages, this.#system.messages + this.#user.messages)
  }
  get backlogBytes(): number {
    return this.#ahead.reduce((sum, { queue }) => sum + queue.bytes, this.#system.bytes + this.#user.bytes)
  }

  /** The consumer's read position in bytes, or undefined if it has read everything. */
  get unread(): number | undefined {
    const head = Atomics.load(this.#header, HEAD)
    return this.stalled || head !== this.#tail ? head : undefined
  }

  /** Posts the frame at the start of a scratch buffer. Returns false if the frame is refused. */
  post(words: Int32Array, bytes: Uint8Array, length: number, system: boolean, mustDeliver: boolean): boolean {
    const free = !this.stalled || (system && this.#system.messages === 0 && this.#ahead.length === 0)
    if (free && length <= this.#maxUnfragmented && this.#write(words, bytes, 0, length)) {
      const batch = length <= SMALL_FRAME_BYTES ? this.#batch : this.#maxBatch
      if (((this.#tail - this.#published) | 0) >= batch) this.#publishBatch()
      return true
    }
    return this.#queue(words, bytes, length, system, mustDeliver)
  }
  #publishBatch(): void {
    this.#batch = Math.min(2 * this.#batch, this.#maxBatch)
    this.publish()
    // A consumer that has read the batch before the wake-up returns has taken this core, so nothing can overlap.
    if (Atomics.load(this.#header, HEAD) === this.#tail) this.#flushesOnOneCore = FLUSHES_ON_ONE_CORE
  }

  /** Makes all later frames, including system frames, leave after all frames posted so far. */
  barrier(): void {
    if (this.#system.messages > 0) this.#ahead.push({ queue: this.#system, flag: SYSTEM })
    if (this.#user.messages > 0) this.#ahead.push({ queue: this.#user, flag: 0 })
    this.#system = new Backlog(this.#budget)
    this.#user = new Backlog(this.#budget)
  }

  /** Publishes the written frames and wakes the consumer. Does nothing if this thread was declared lost. */
  publish(): void {
    if (this.#tail === this.#published || this.#threadTable.fenced(this.#fromSlot, this.from)) return
    Atomics.store(this.#header, TAIL, this.#tail)
    this.#published = this.#tail
    this.#threadTable.signal(this.#toSlot, this.#fromSlot)
  }

  flush(): void {
    if (this.#flushesOnOneCore > 0) this.#flushesOnOneCore--
    this.#batch = this.#flushesOnOneCore > 0 ? this.#maxBatch : FIRST_BATCH_BYTES
    if (this.stalled && !this.pump()) {
      Atomics.store(this.#header, WANT, 1)
      this.pump()
    }
    this.publish()
  }

  /** Moves waiting frames into the ring while there is room. Returns true if no frame waits any more. */
  pump(): boolean {
    while (this.#ahead.length > 0 && this.#drain(this.#ahead[0]!.queue, this.#ahead[0]!.flag)) this.#ahead.shift()
    this.stalled = !(this.#ahead.length === 0 && this.#drain(this.#system, SYSTEM) && this.#drain(this.#user, 0))
    this.publish()
    return !this.stalled
  }

  /**
   * True if refused senders may resume, because the backlog has fallen to half of its limits. True once per refusal.
   */
  hasRoomAgain(): boolean {
    if (!this.#refused) return false
    if (this.#ahead.length > 0) return false
    const { messages, bytes } = this.#user
    if (messages * 2 > (this.#limits.messages ?? Infinity) || bytes * 2 > this.#limits.bytes) return false
    this.#refused = false
    return true
  }

  /** Removes all waiting frames and passes each, unfragmented, to `report`, in the order in which they would leave. */
  abandon(report: Receive): void {
    for (const queue of [...this.#ahead.splice(0).map(entry => entry.queue), this.#system, this.#user])
      queue.drain(report, this.from)
    this.stalled = false
  }

  #queue(words: Int32Array, bytes: Uint8Array, length: number, system: boolean, mustDeliver: boolean): boolean {
    const queue = system ? this.#system : this.#user
    if (!system && !mustDeliver && this.#exceeds(length)) {
      this.pump()
      if (this.#exceeds(length)) {
        this.#refused = true
        return false
      }
    }
    queue.push(words, bytes, length)
    if (!this.stalled || (++this.#posts & (POSTS_PER_ROOM_CHECK - 1)) === 0) this.pump()
    return true
  }

  #exceeds(length: number): boolean {
    // Frames queued before a barrier count towards the limit too. Otherwise the backlog could reach twice its limit.
    const messages = this.#ahead.length === 0 ? this.#user.messages : this.messages
    const bytes = this.#ahead.length === 0 ? this.#user.bytes : this.backlogBytes
    return (
      messages > 0 && (messages >= (this.#limits.messages ?? Infinity) || bytes + padded(length) > this.#limits.bytes)
    )
  }

  #drain(queue: Backlog, flag: number): boolean {
    while (queue.messages > 0) {
      const length = queue.frontLength
      const sent =
        length <= this.#maxUnfragmented
          ? this.#write(queue.frontWords, queue.frontBytes, queue.frontAt, length)
          : this.#writeFragments(queue, length, flag)
      if (!sent) return false
      queue.shift()
    }
    return true
  }

  #write(words: Int32Array, bytes: Uint8Array, from: number, length: number): boolean {
    const at = this.#reserve(padded(length))
    if (at < 0) return false
    copyFrame(words, bytes, from, this.#words, this.#bytes, at, length)
    this.#words[at >> 2] = length
    return true
  }

  #writeFragments(queue: Backlog, length: number, flag: number): boolean {
    while (queue.sent < length) {
      const from = queue.frontAt + queue.sent
      const rest = length - queue.sent
      const ticket = length > BLOCK_BYTES ? (this.#blocks?.borrow() ?? 0) : 0
      const part = Math.min(rest, ticket === 0 ? this.#maxUnfragmented - FRAGMENT_HEADER : BLOCK_BYTES)
      const size = FRAGMENT_HEADER + (ticket === 0 ? part : 0)
      const at = this.#reserve(padded(size))
      if (at < 0) {
        if (ticket !== 0) this.#blocks!.free(ticket)
        return false
      }
      const flags = flag | (queue.sent === 0 ? FIRST : 0) | (queue.sent + part === length ? LAST : 0)
      this.#words[at >> 2] = -size
      this.#words[(at >> 2) + 1] = flags
      this.#words[(at >> 2) + 2] = length
      this.#words[(at >> 2) + 3] = ticket
      if (ticket !== 0) this.#blocks!.fill(ticket, queue.frontBytes, from, from + part)
      else copyBytes(queue.frontBytes, from, from + part, this.#bytes, at + FRAGMENT_HEADER)
      queue.sent += part
    }
    return true
  }

  /** Reserves `size` contiguous bytes in the ring. Returns their offset, or -1 if there is no room. */
  #reserve(size: number): number {
    const at = this.#tail & this.#mask
    const rest = this.#ring - at
    const need = size <= rest ? size : rest + size
    if (need > this.#free()) {
      this.#head = Atomics.load(this.#header, HEAD)
      if (need > this.#free()) return -1
    }
    this.#tail = (this.#tail + need) | 0
    if (size <= rest) return at
    this.#words[at >> 2] = SKIP
    return 0
  }

  #free(): number {
    return this.#ring - ((this.#tail - this.#head) | 0)
  }
}
