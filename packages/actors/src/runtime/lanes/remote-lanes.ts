// Sends one thread's frames to remote threads, in the wire dialect, through the lane to the hub or on a path. Each
// frame gets a trailer word, counted in its length, with the target thread and flags. On incoming frames, the hub puts
// the sender there (runtime/hub/hub.ts).
//
// Invariants:
// - Frames of one class for one thread leave in the order in which they were posted.
// - While the hub signals backpressure for a thread, its user frames wait here. Beyond the transit limit they are
//   refused.
// - A frame that is too large for a link is refused here, where the sender gets the error. The hub could only fail.
import { bodyAt } from '../../core/frames/body.ts'
import * as frame from '../../core/frames/frame.ts'
import { BOUNCE, HANDOFF_WORDS } from '../../core/frames/move-frame.ts'
import type { ServedThread } from '../../core/thread/platform.ts'
import { NotSendable } from '../../core/errors.ts'
import { SESSION_LIMITS } from '../links/session.ts'
import { FIRST_REMOTE_THREAD, MAX_REMOTE_FRAME_BYTES, type Packed } from '../../core/platform.ts'
import type { MessageBudget } from '../../core/message-budget.ts'
import type { TransitLimit } from '../../core/transit.ts'
import { Backlog, copyFrame } from './backlog.ts'
import type { Codec } from '../codec/codec.ts'
import { WIRE } from '../codec/format.ts'

/**
 * Flags in the last word of a frame between nodes: a system frame, which is never refused; and a frame that comes back
 * to its sender undelivered.
 */
export const SYSTEM_BIT = 1 << 30
export const RETURNED_BIT = 1 << 31
/** Trailer flag of a returned frame that may have been delivered, because the peer had not acknowledged everything. */
export const DOUBT_BIT = 1 << 29
/**
 * Flag in a frame's last word: a sequence number precedes that word, to detect a duplicate that arrives over a direct
 * thread-to-thread connection.
 */
export const NUMBERED_BIT = 1 << 28
/**
 * The size in bytes of a barrier (an ordering marker for a direct connection): length, sequence number, trailer word.
 */
export const BARRIER_BYTES = 12
export const NUMBER_BITS = 0xffff

const SCRATCH_BYTES = 64 * 1024
/** A scratch buffer that a large frame has grown beyond this many bytes is dropped after use. */
const MAX_SCRATCH_BYTES = 1024 * 1024

/** Posts the first `length` bytes of a buffer to the hub (the networking thread). Returns false if they are refused. */
export type PostToHub = (bytes: Uint8Array, length: number, system: boolean, mustDeliver: boolean) => boolean

/** A direct connection to a remote thread (runtime/paths). */
export interface RemotePath {
  /** True if a user frame of `length` bytes can be sent now. */
  takes(length: number): boolean
  /** Sends the frame, including its trailer word, at the start of a scratch buffer. Never refuses it. */
  send(words: Int32Array, bytes: Uint8Array, length: number, system: boolean): void
}
export interface RemotePaths {
  /** Both return the open direct connection to remote thread `to`. `of` also counts a send, as many sends open one. */
  of(to: number): RemotePath | undefined
  at(to: number): RemotePath | undefined
}

export class RemoteLanes {
  /** This thread's direct connections to remote threads, if its node uses paths. */
  paths: RemotePaths | undefined
  readonly #post: PostToHub
  readonly #codec: Codec
  readonly #limit: TransitLimit
  readonly #budget: MessageBudget
  /** One word for each remote thread, nonzero while its user frames must wait. */
  readonly #stops: Int32Array
  /** The user frames that wait for each remote thread, including their trailer words. */
  readonly #waiting = new Map<number, Backlog>()
  /** The number of frames posted to each remote thread, indexed from the first remote id. */
  readonly #sent: number[] = []
  #bytes = new Uint8Array(SCRATCH_BYTES)
  #words = new Int32Array(this.#bytes.buffer)
  /** The buffer from which the last frame was posted, and its word view, cached because it is usually the same one. */
  #source: Uint8Array = this.#bytes
  #sourceWords: Int32Array = this.#words

  constructor(post: PostToHub, codec: Codec, stops: SharedArrayBuffer, limit: TransitLimit, budget: MessageBudget) {
    this.#limit = limit
    this.#budget = budget
    this.#post = post
    this.#codec = codec
    this.#stops = new Int32Array(stops)
  }

  post(to: number, source: Uint8Array, length: number, system: boolean, mustDeliver: boolean): boolean {
    const size = this.#write(source, length)
    if (size + 8 > SESSION_LIMITS.record) {
      this.#resize(SCRATCH_BYTES)
      throw new NotSendable(
        '',
        `too much for another node to take: ${size} bytes at once; at most ${MAX_REMOTE_FRAME_BYTES}`,
      )
    }
    this.#words[size >> 2] = system ? to | SYSTEM_BIT : to
    this.#words[0] = size + 4
    if (to >= FIRST_REMOTE_THREAD) this.#sent[to - FIRST_REMOTE_THREAD] = this.sentTo(to) + 1
    const path = this.paths?.of(to)
    const waiting = this.#waiting.get(to)
    const posted =
      system || (waiting === undefined && this.#isFree(to, path, size + 4))
        ? this.#send(path, size + 4, system, mustDeliver)
        : this.#wait(to, waiting, size + 4, mustDeliver)
    if (this.#bytes.length > MAX_SCRATCH_BYTES) this.#resize(SCRATCH_BYTES)
    return posted
  }
  /** Returns the bytes of the messages that are queued for a thread of another node. */
  bytesQueuedForThread(thread: number): number {
    return this.#waiting.get(thread)?.bytes ?? 0
  }
  sentTo(thread: number): number {
    return this.#sent[thread - FIRST_REMOTE_THREAD] ?? 0
  }
  /** True if a user frame of `length` bytes can be sent to thread `to` now. */
  #isFree(to: number, path: RemotePath | undefined, length: number): boolean {
    return Atomics.load(this.#stops, to - FIRST_REMOTE_THREAD) === 0 && (path === undefined || path.takes(length))
  }
  #send(path: RemotePath | undefined, length: number, system: boolean, mustDeliver: boolean): boolean {
    if (path === undefined) return this.#post(this.#bytes, length, system, mustDeliver)
    path.send(this.#words, this.#bytes, length, system)
    return true
  }
  #wait(to: number, known: Backlog | undefined, length: number, mustDeliver: boolean): boolean {
    const waiting = known ?? new Backlog(this.#budget)
    if (!mustDeliver && waiting.messages > 0 && waiting.bytes + length > this.#limit.bytes) return false
    if (known === undefined) this.#waiting.set(to, waiting)
    waiting.push(this.#words, this.#bytes, length)
    return true
  }

  /** Sends the waiting frames of all threads that accept frames again. */
  flush(): void {
    for (const [to, waiting] of this.#waiting) {
      const path = this.paths?.at(to)
      while (waiting.messages > 0 && this.#isFree(to, path, waiting.frontLength))
        this.#shift(waiting, length => this.#send(path, length, false, true))
      if (waiting.messages === 0) this.#waiting.delete(to)
    }
  }
  /** Removes the frames that wait for a lost thread, and passes each to `report`. */
  reclaim(to: number, report: (bytes: Uint8Array, words: Int32Array, length: number) => void): void {
    const waiting = this.#waiting.get(to)
    this.#waiting.delete(to)
    if (waiting === undefined) return
    while (waiting.messages > 0) {
      this.#shift(waiting, length => {
        this.#words[0] = length - 4 // Strip the trailer word.
        report(this.#bytes, this.#words, length - 4)
      })
    }
  }
  /** Moves the oldest waiting frame into the scratch buffer, and calls `take` with its length. */
  #shift(waiting: Backlog, take: (length: number) => void): void {
    const { frontAt, frontBytes, frontWords, frontLength } = waiting
    this.#reserve(frontLength)
    copyFrame(frontWords, frontBytes, frontAt, this.#words, this.#bytes, 0, frontLength)
    waiting.shift()
    take(frontLength)
  }
  /**
   * Posts a marker that the hub (the networking thread) sends back once it has returned all undelivered earlier frames
   * for the lost thread `to`. Implements `Platform.bounce`.
   */
  bounce(to: number, ticket: number): void {
    const words = new Int32Array(HANDOFF_WORDS + 1)
    words[0] = words.length * 4
    words[1] = frame.headWord(0, frame.HANDOFF, 0, frame.ROUTED, 0, 0)
    words[4] = BOUNCE
    words[5] = ticket
    words[HANDOFF_WORDS] = to | RETURNED_BIT
    this.#post(new Uint8Array(words.buffer), words.length * 4, false, true)
  }
  get stalled(): boolean {
    return this.#waiting.size > 0
  }

  /** Converts a frame to the encoding used between nodes, into the scratch buffer. Returns its length in bytes. */
  #write(source: Uint8Array, length: number): number {
    const words = this.#wordsOf(source)
    const head = words[1]!
    const encoding = head & 3
    const at = bodyAt(words)
    if (encoding === frame.PRIMITIVES && at.state === at.body) return this.#copy(source, length)
    const end = length - frame.unusedIn(head)
    if (encoding === frame.PACKED && at.state === at.body && source[at.body] === WIRE) return this.#copy(source, length)
    this.#reserve(length)
    this.#bytes.set(source.subarray(0, at.state))
    let to = at.state
    if (at.state < at.body) {
      to = this.#append(to, this.#codec.transcode(source, at.state, at.body))
      this.#words[8] = to - at.state
    }
    if (encoding === frame.PRIMITIVES) to = this.#append(to, { bytes: source, start: at.body, end })
    else if (encoding === frame.FLAT) to = this.#append(to, this.#codec.transcodeFlat(source, at.body))
    else to = this.#append(to, this.#codec.transcode(source, at.body, end))
    const size = Math.ceil(to / 4) * 4 // `shared` bytes are copied in here, so this can exceed 32 bits.
    const kept = head & 0x0fff_fffc // Keep all fields but padding, encoding and version. The version is restored below.
    this.#words[1] =
      (head & 0xc000_0000) | ((size - to) << 28) | kept | (encoding === frame.FLAT ? frame.PACKED : encoding)
    return size
  }
  #copy(source: Uint8Array, length: number): number {
    this.#reserve(length)
    copyFrame(this.#sourceWords, source, 0, this.#words, this.#bytes, 0, length)
    return length
  }
  #wordsOf(source: Uint8Array): Int32Array {
    if (source === this.#source) return this.#sourceWords
    this.#source = source
    return (this.#sourceWords = new Int32Array(source.buffer, source.byteOffset, source.byteLength >> 2))
  }
  #append(to: number, { bytes, start, end }: Packed): number {
    this.#reserve(to + end - start)
    this.#bytes.set(bytes.subarray(start, end), to)
    return to + end - start
  }
  /** Grows the scratch buffer to hold `bytes` bytes and the trailer. */
  #reserve(bytes: number): void {
    if (bytes + 8 > this.#bytes.length) this.#resize(2 ** Math.ceil(Math.log2(bytes + 8)))
  }
  #resize(size: number): void {
    const old = this.#bytes
    this.#bytes = new Uint8Array(size)
    this.#words = new Int32Array(this.#bytes.buffer)
    this.#bytes.set(old.subarray(0, Math.min(old.length, size)))
  }

  forgetThreads(threads: ReadonlySet<number>): void {
    for (const thread of threads) if (this.sentTo(thread) > 0) this.#sent[thread - FIRST_REMOTE_THREAD] = 0
  }
}

/** Filters out frames that come through the networking thread but have already arrived over a direct connection. */
export interface DuplicateFilter {
  /** Records the sequence number of a frame that came through the networking thread. Returns false for a duplicate. */
  admits(from: number, system: boolean, number: number): boolean
}

/**
 * Hands a frame from the hub (the networking thread) to this thread's actor runtime. Its last word names the remote
 * sender, or flags it as this thread's own frame, returned undelivered.
 */
export function receiveRemote(
  core: Pick<ServedThread, 'inbound' | 'takeover'>,
  bytes: Uint8Array,
  words: Int32Array,
  start: number,
  length: number,
  paths?: DuplicateFilter,
): void {
  const last = words[(start + length - 4) >> 2]!
  const thread = last & NUMBER_BITS
  if ((last & NUMBERED_BIT) !== 0) {
    length -= 4
    const isNew = paths?.admits(thread, (last & SYSTEM_BIT) !== 0, words[(start + length - 4) >> 2]!) !== false
    if (!isNew || isBarrier(length)) return
  }
  words[start >> 2] = length - 4
  if ((last & RETURNED_BIT) === 0) core.inbound.receive(bytes, words, start, length - 4, thread)
  else core.takeover.returned(bytes, words, start, thread, (last & DOUBT_BIT) !== 0 ? 'doubtful' : 'unread')
}

/** True for a barrier (an ordering marker without content), by its length once its sequence number is removed. */
export function isBarrier(length: number): boolean {
  return length === 8
}
