// What one thread sends to threads of other nodes: in the wire dialect, by way of the lane to the hub.
//
// Behind each frame, and counted in its length, is one word more: which thread it is for, and flags. The hub puts there
// who it is from when it hands on what other nodes have sent (runtime/hub/hub.ts).
// Invariants: frames of one class for one thread leave in the order in which they were posted. While the hub has said
// that no more user frames are to be sent to a thread, they wait here, up to the limits that lanes have, and then are
// refused. What is too much for a link is refused here, where somebody hears of it: the hub could only fail.
import { CHANNEL_WORDS, CLAIM, CLAIM_WORDS } from '../../core/frames/channel-frame.ts'
import * as frame from '../../core/frames/frame.ts'
import { BOUNCE, HANDOFF_WORDS, OFFER } from '../../core/frames/move-frame.ts'
import type { ServedThread } from '../../core/thread/platform.ts'
import { NotSendable } from '../../core/errors.ts'
import { SESSION_LIMITS } from '../../core/links/session.ts'
import { FIRST_FAR, MOST_AT_ONCE, type Packed } from '../../core/platform.ts'
import { Backlog, copyFrame } from './backlog.ts'
import type { Codec } from '../codec/codec.ts'
import { WIRE } from '../codec/wire-scan.ts'

/** In the last word: nobody refuses it; and, from the hub: it could not be delivered. */
export const SYSTEM_BIT = 1 << 30
export const RETURNED_BIT = 1 << 31
/** In that of what could not be delivered: it may have been, as its node has not acknowledged all that it had. */
export const DOUBT_BIT = 1 << 29
/** One word more stands before the last: the frame's number, as it may come by a path, too (runtime/paths). */
export const NUMBERED_BIT = 1 << 28
/** Bytes of a mark, which stands for a frame that goes by a path: its length, its number, and the last word. */
export const MARK = 12
export const NUMBER_BITS = 0xffff

const SCRATCH = 64 * 1024
/** One that a large frame made larger than this is not kept for the small ones. */
const KEPT = 1024 * 1024
const MOST_MESSAGES = 65_536
const MOST_BYTES = 16 * 1024 * 1024

/** Sends the first bytes of a scratch buffer to the hub; false where they are refused. */
export type PostToHub = (bytes: Uint8Array, length: number, system: boolean, kept: boolean) => boolean

/** A connection of its own to a thread of another node (runtime/paths). */
export interface FarPath {
  /** Whether a user frame can go now. */
  takes(length: number): boolean
  /** Whether a frame goes by the hubs all the same. */
  isLarge(length: number): boolean
  /** Takes a frame with its last word, which it never refuses, from the start of a scratch buffer. */
  send(words: Int32Array, bytes: Uint8Array, length: number, system: boolean): void
}
export interface FarPaths {
  /** That for a frame which is about to be sent to a thread; and that which there is. */
  of(to: number): FarPath | undefined
  at(to: number): FarPath | undefined
}

export class FarLanes {
  /** Threads with which this one speaks by connections of their own. */
  paths: FarPaths | undefined
  /** Whether the node of a thread is known to read the tail of a trace context. Release 8 would end the link. */
  readsTraceTail: (thread: number) => boolean = () => true
  readonly #post: PostToHub
  readonly #codec: Codec
  /** By thread: whether to wait. */
  readonly #stops: Int32Array
  /** User frames, with their last words. */
  readonly #waiting = new Map<number, Backlog>()
  /** By thread, from FIRST_FAR on: how many frames were for it. */
  readonly #sent: number[] = []
  #bytes = new Uint8Array(SCRATCH)
  #words = new Int32Array(this.#bytes.buffer)
  /** What was posted last, and its words: mostly a core's one scratch buffer, so a frame makes no view. */
  #own: Uint8Array = this.#bytes
  #ownWords: Int32Array = this.#words

  constructor(post: PostToHub, codec: Codec, stops: SharedArrayBuffer) {
    this.#post = post
    this.#codec = codec
    this.#stops = new Int32Array(stops)
  }

  post(to: number, own: Uint8Array, length: number, system: boolean, kept: boolean): boolean {
    let size = this.#write(own, length)
    const trace = frame.traceAt(this.#words, 0)
    if (trace >= 0 && !this.readsTraceTail(to)) size = this.#dropTraceTail(trace, size)
    if (size + 8 > SESSION_LIMITS.record) {
      this.#resize(SCRATCH)
      throw new NotSendable('', `too much for another node to take: ${size} bytes at once; at most ${MOST_AT_ONCE}`)
    }
    this.#words[size >> 2] = system ? to | SYSTEM_BIT : to
    this.#words[0] = size + 4
    if (to >= FIRST_FAR) this.#sent[to - FIRST_FAR] = this.sentTo(to) + 1
    const path = this.paths?.of(to)
    const waiting = this.#waiting.get(to)
    const posted =
      system || (waiting === undefined && this.#isFree(to, path, size + 4))
        ? this.#send(path, size + 4, system, kept)
        : this.#wait(to, waiting, size + 4, kept)
    if (this.#bytes.length > KEPT) this.#resize(SCRATCH)
    return posted
  }
  sentTo(thread: number): number {
    return this.#sent[thread - FIRST_FAR] ?? 0
  }
  /** Whether a user frame of that length can leave. */
  #isFree(to: number, path: FarPath | undefined, length: number): boolean {
    if (path !== undefined && !path.isLarge(length)) return path.takes(length)
    return Atomics.load(this.#stops, to - FIRST_FAR) === 0 && (path === undefined || path.takes(length))
  }
  #send(path: FarPath | undefined, length: number, system: boolean, kept: boolean): boolean {
    if (path === undefined) return this.#post(this.#bytes, length, system, kept)
    path.send(this.#words, this.#bytes, length, system)
    return true
  }
  #wait(to: number, known: Backlog | undefined, length: number, kept: boolean): boolean {
    const waiting = known ?? new Backlog()
    if (!kept && (waiting.messages >= MOST_MESSAGES || waiting.bytes + length > MOST_BYTES)) return false
    this.#waiting.set(to, waiting)
    waiting.push(this.#words, this.#bytes, length)
    return true
  }

  /** Sends what waits for threads that take it again; and what is for one that is `lost` comes back. */
  flush(): void {
    for (const [to, waiting] of this.#waiting) {
      const path = this.paths?.at(to)
      while (waiting.messages > 0 && this.#isFree(to, path, waiting.frontLength))
        this.#shift(waiting, length => this.#send(path, length, false, true))
      if (waiting.messages === 0) this.#waiting.delete(to)
    }
  }
  /** A thread is lost: what waits for it. */
  forsake(to: number, report: (bytes: Uint8Array, words: Int32Array, length: number) => void): void {
    const waiting = this.#waiting.get(to)
    this.#waiting.delete(to)
    if (waiting === undefined) return
    while (waiting.messages > 0) {
      this.#shift(waiting, length => {
        this.#words[0] = length - 4 // without its last word
        report(this.#bytes, this.#words, length - 4)
      })
    }
  }
  /** Hands on the frame that has waited longest. */
  #shift(waiting: Backlog, take: (length: number) => void): void {
    const { frontAt, frontBytes, frontWords, frontLength } = waiting
    this.#reserve(frontLength)
    copyFrame(frontWords, frontBytes, frontAt, this.#words, this.#bytes, 0, frontLength)
    waiting.shift()
    take(frontLength)
  }
  /** As `Platform.bounce` has it. */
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

  /** The frame as other nodes can read it, in the scratch buffer; gives its length. */
  #write(own: Uint8Array, length: number): number {
    const words = this.#wordsOf(own)
    const head = words[1]!
    const encoding = head & 3
    const at = bodyAt(words)
    if (encoding === frame.PRIMITIVES && at.state === at.body) return this.#copy(own, length)
    const end = length - frame.unusedIn(head)
    if (encoding === frame.PACKED && at.state === at.body && own[at.body] === WIRE) return this.#copy(own, length)
    this.#reserve(length)
    this.#bytes.set(own.subarray(0, at.state))
    let to = at.state
    if (at.state < at.body) {
      to = this.#append(to, this.#codec.transcode(own, at.state, at.body))
      this.#words[8] = to - at.state
    }
    if (encoding === frame.PRIMITIVES) to = this.#append(to, { bytes: own, start: at.body, end })
    else if (encoding === frame.FLAT) to = this.#append(to, this.#codec.transcodeFlat(own, at.body))
    else to = this.#append(to, this.#codec.transcode(own, at.body, end))
    const size = (to + 3) & ~3
    const kept = head & 0x0fff_fffc // all but the unused bytes and the encoding; the version is put back below
    this.#words[1] =
      (head & 0xc000_0000) | ((size - to) << 28) | kept | (encoding === frame.FLAT ? frame.PACKED : encoding)
    return size
  }
  /** Gives the frame's new length. */
  #dropTraceTail(at: number, size: number): number {
    const words = this.#words
    const [tail, body] = [at + frame.TRACE_WORDS, at + frame.traceWords(words, at)]
    words[tail - 1] = words[tail - 1]! & 255
    words.copyWithin(tail, body, size >> 2)
    return size - (body - tail) * 4
  }
  #copy(own: Uint8Array, length: number): number {
    this.#reserve(length)
    copyFrame(this.#ownWords, own, 0, this.#words, this.#bytes, 0, length)
    return length
  }
  #wordsOf(own: Uint8Array): Int32Array {
    if (own === this.#own) return this.#ownWords
    this.#own = own
    return (this.#ownWords = new Int32Array(own.buffer, own.byteOffset, own.byteLength >> 2))
  }
  #append(to: number, { bytes, start, end }: Packed): number {
    this.#reserve(to + end - start)
    this.#bytes.set(bytes.subarray(start, end), to)
    return to + end - start
  }
  /** Room for so many bytes, and the last word. */
  #reserve(bytes: number): void {
    if (bytes + 8 > this.#bytes.length) this.#resize(2 ** Math.ceil(Math.log2(bytes + 8)))
  }
  #resize(size: number): void {
    const old = this.#bytes
    this.#bytes = new Uint8Array(size)
    this.#words = new Int32Array(this.#bytes.buffer)
    this.#bytes.set(old.subarray(0, Math.min(old.length, size)))
  }
}

/** Knows which frames have come by paths. */
export interface Admits {
  /** Whether a frame that the hubs have brought is to be taken in. */
  admits(from: number, system: boolean, number: number): boolean
}

/**
 * Takes in what has come from the hub, on a thread; its last word says from whom, or that it could not be delivered.
 */
export function receiveFar(
  core: Pick<ServedThread, 'inbound' | 'takeover'>,
  bytes: Uint8Array,
  words: Int32Array,
  start: number,
  length: number,
  paths?: Admits,
): void {
  const last = words[(start + length - 4) >> 2]!
  const thread = last & NUMBER_BITS
  if ((last & NUMBERED_BIT) !== 0) {
    length -= 4
    const isNew = paths?.admits(thread, (last & SYSTEM_BIT) !== 0, words[(start + length - 4) >> 2]!) !== false
    if (!isNew || isMark(length)) return
  }
  words[start >> 2] = length - 4
  if ((last & RETURNED_BIT) === 0) core.inbound.receive(bytes, words, start, length - 4, thread)
  else core.takeover.returned(bytes, words, start, thread, (last & DOUBT_BIT) !== 0 ? 'doubtful' : 'unread')
}

/** Whether nothing of a frame is left beside its length and its last word: it stands for what comes behind it. */
export function isMark(length: number): boolean {
  return length === 8
}

/** Where the arguments of a frame begin, in bytes; in an offer, the state stands before them. */
function bodyAt(words: Int32Array): { state: number; body: number } {
  const head = words[1]!
  const flags = (head >>> 8) & 255
  let at = frame.HEADER_WORDS
  switch (frame.kindIn(head)) {
    case frame.CHANNEL:
      at = CHANNEL_WORDS + ((flags & CLAIM) !== 0 ? CLAIM_WORDS : 0)
      break
    case frame.HANDOFF: {
      const state = HANDOFF_WORDS * 4
      return { state, body: (words[4]! & 0xffff) === OFFER ? state + words[8]! : state }
    }
    case frame.TELL:
    case frame.ASK:
    case frame.CALL:
      if ((flags & frame.ROUTED) !== 0) at += frame.ROUTED_WORDS
      if ((flags & frame.SENDER) !== 0) at += frame.SENDER_WORDS
      if ((flags & frame.DEADLINE) !== 0) at++
      if ((flags & frame.CHAIN) !== 0) at += 1 + words[at]! * frame.CHAIN_WORDS
      if ((flags & frame.TRACE) !== 0) at += frame.traceWords(words, at)
  }
  return { state: at * 4, body: at * 4 }
}
