// One message between threads: a fixed header of six 32-bit words, sections that are there only when used, then the
// arguments as msgpack. The layout stands below.
//
// Invariants: a frame is a multiple of 4 bytes and its arguments begin on a word. Words have the machine's own order,
// and numbers in them are this process's own: what another node sends is translated before any core sees it
// (runtime/codec/wire-frame.ts).
import type { ActorNumbers } from '../platform.ts'

//   word 0  length in bytes, all included
//   word 1  version (2 bits) | unused bytes at the end (2) | kind (4) | the target: serial's high bits (8) | flags (8) |
//           arguments: how many (6), encoding (2)
//   word 2  the target: home (16) | birth (16); 0 in replies, and in calls of a thread
//   word 3  the target: serial's low bits
//   word 4  protocol (16) | method (16), or operation of a call
//   word 5  number of the ask that waits for the reply; -1 when none does
//   ROUTED    2 words: the epoch by which the last sender chose the way, the thread that sent it first; when the target
//             has moved, as far as the sender knows, and in all frames that are passed on
//   SENDER    3 words: home | birth, the serial's low bits, the serial's high bits (16) | protocol (16)
//   DEADLINE  1 word: ms of the system's clock, modulo 2^32; absent when it is more than 2^31 ms away
//   CHAIN     1 word: how many entries; 5 words each: three as of a sender, turn, method
//   TRACE     7 words and a tail, right before the arguments: a W3C trace context (metrics/trace-context.ts). Threads that
//             follow no traces skip it

export const VERSION = 2
export const HEADER_WORDS = 6
export const TELL = 0
export const ASK = 1
export const REPLY = 2
export const FAILURE = 3
export const CALL = 4
/** About a channel: channel-frame.ts. */
export const CHANNEL = 5
/** About an actor that moves: move-frame.ts. */
export const HANDOFF = 6

export const SENDER = 1
export const DEADLINE = 2
export const CHAIN = 4
export const TRACE = 8
export const ROUTED = 16
/** A call for an actor, which is passed on to where it is. */
export const ADDRESSED = 32
export const ROUTED_WORDS = 2
/** Where ROUTED stands: first, so that whoever passes a frame on finds it without reading the rest. */
export const STAMP = 6
export const FIRST_SENDER = 7
/**
 * Instead of an epoch, while it waits: it is of this thread's own stream, though maybe in the name of another one that
 * asks.
 */
export const OWN = -1
export const SENDER_WORDS = 3
export const CHAIN_WORDS = 5
export const TRACE_WORDS = 7
/** Room for the 8,192 bytes of baggage and the 512 of `tracestate` that W3C asks for. */
export const MAX_TRACE_TAIL_BYTES = 12_288

/** The arguments are hot primitives, one after the other. */
export const PRIMITIVES = 0
/** The arguments are one msgpack value: the argument, or an array of several. */
export const PACKED = 1
/** The argument is one flat record: an object of hot primitives. */
export const FLAT = 2

/** How long a call chain in a frame may be; what lies further out ends by deadline instead. */
export const LONGEST_CHAIN = 1_000

const HIGH = 2 ** 32
export function placeWord({ home, birth }: ActorNumbers): number {
  return (home << 16) | birth
}
export function homeOf(word: number): number {
  return word >>> 16
}
export function birthOf(word: number): number {
  return word & 0xffff
}
export function serialHigh(serial: number): number {
  return serial < HIGH ? 0 : Math.floor(serial / HIGH)
}
export function serialOf(high: number, low: number): number {
  return high * HIGH + (low >>> 0)
}
/** An actor's protocol, and what of its serial has no room elsewhere. */
export function protocolWord({ serial, protocol }: ActorNumbers): number {
  return (serialHigh(serial) << 16) | protocol.number
}
export function protocolOf(word: number): number {
  return word & 0xffff
}
export function highOf(protocolWord: number): number {
  return protocolWord >>> 16
}

/** Beyond this a deadline is none. */
export const LONGEST_DEADLINE = 2 ** 31 - 2
/**
 * The deadline that is nearest to `now`, of all that have this word. `now` may be the time of an earlier look, days
 * ago.
 */
export function deadlineOf(word: number, now: number): number {
  const whole = Math.floor(now)
  return whole + ((word - whole) | 0)
}

export function methodWord(protocol: number, method: number): number {
  return (protocol << 16) | method
}

export function headWord(
  unused: number,
  kind: number,
  high: number,
  flags: number,
  count: number,
  encoding: number,
): number {
  return (VERSION << 30) | (unused << 28) | (kind << 24) | (high << 16) | (flags << 8) | (count << 2) | encoding
}
export function unusedIn(head: number): number {
  return (head >>> 28) & 3
}
export function kindIn(head: number): number {
  return (head >>> 24) & 15
}
export function targetHigh(head: number): number {
  return (head >>> 16) & 255
}

/** Where the section TRACE of a tell or an ask is, or its arguments if it has none. */
export function behindChain(words: Int32Array, base: number): number {
  const flags = words[base + 1]! >>> 8
  let at = base + HEADER_WORDS
  if ((flags & ROUTED) !== 0) at += ROUTED_WORDS
  if ((flags & SENDER) !== 0) at += SENDER_WORDS
  if ((flags & DEADLINE) !== 0) at++
  return (flags & CHAIN) === 0 ? at : at + 1 + words[at]! * CHAIN_WORDS
}
/** Where the section TRACE of any frame is; -1 if it has none. */
export function traceAt(words: Int32Array, base: number): number {
  const head = words[base + 1]!
  return (head & (TRACE << 8)) !== 0 && kindIn(head) <= ASK ? behindChain(words, base) : -1
}
export function traceTailBytes(words: Int32Array, at: number): number {
  return words[at + TRACE_WORDS - 1]! >>> 8
}
/** The length of the section TRACE at word `at`. */
export function traceWords(words: Int32Array, at: number): number {
  return TRACE_WORDS + ((traceTailBytes(words, at) + 3) >> 2)
}

// ── frames that wait ─────────────────────────────────────────────────────────────────────────────────────────
// A frame that waits, or is passed on: a copy that lasts, and that says in words 6 and 7 how it has come (ROUTED).
//
// Invariant: its bytes begin at a buffer of their own, so they can be seen as words.
export type HeldFrame = Uint8Array

export function wordsOf(own: Uint8Array): Int32Array {
  return new Int32Array(own.buffer, own.byteOffset, own.byteLength >> 2)
}

/** A copy of a frame that lasts, with the section ROUTED. `from`: who sent it, where it does not say so itself. */
export function routedCopy(bytes: Uint8Array, words: Int32Array, start: number, from: number): HeldFrame {
  const base = start >> 2
  const length = words[base]!
  if ((words[base + 1]! & (ROUTED << 8)) !== 0) {
    const copy = new Uint8Array(length)
    copy.set(bytes.subarray(start, start + length))
    return copy
  }
  const copy = new Uint8Array(length + ROUTED_WORDS * 4)
  const at = HEADER_WORDS * 4
  copy.set(bytes.subarray(start, start + at))
  copy.set(bytes.subarray(start + at, start + length), at + ROUTED_WORDS * 4)
  const own = wordsOf(copy)
  own[0] = length + ROUTED_WORDS * 4
  own[1] = own[1]! | (ROUTED << 8)
  own[FIRST_SENDER] = from
  return copy
}

/** Whether it is a tell or an ask, not what cores say to each other. */
export function isMessage(own: HeldFrame): boolean {
  const kind = kindIn(wordsOf(own)[1]!)
  return kind === TELL || kind === ASK
}

// ── arguments that wait ──────────────────────────────────────────────────────────────────────────────────────
// Arguments that have come in a frame and wait: copied out of it, many of them into one chunk of memory.
//
// Invariant: a chunk lives as long as the longest-waiting message in it, so a parcel above a quarter of a chunk gets
// memory of its own.
/** Arguments that came in a frame and are decoded when their turn comes, so that they can be passed on as they are. */
export class Parcel {
  readonly bytes: Uint8Array
  readonly start: number
  readonly end: number
  constructor(bytes: Uint8Array, start: number, end: number) {
    this.bytes = bytes
    this.start = start
    this.end = end
  }
}
/** A Parcel with channel ends in it: dropped unread, they must be let go. */
export class EndsParcel extends Parcel {}

const CHUNK = 16 * 1024
/** Below this a loop beats a call to copy. */
const BY_HAND = 64

export class Parcels {
  #chunk = new Uint8Array(CHUNK)
  #used = 0

  of(bytes: Uint8Array, start: number, end: number): Parcel {
    const length = end - start
    if (length > CHUNK / 4) return new Parcel(bytes.slice(start, end), 0, length)
    if (this.#used + length > CHUNK) {
      this.#chunk = new Uint8Array(CHUNK)
      this.#used = 0
    }
    const at = this.#used
    const chunk = this.#chunk
    if (length < BY_HAND) for (let i = 0; i < length; i++) chunk[at + i] = bytes[start + i]!
    else chunk.set(bytes.subarray(start, end), at)
    this.#used += length
    return new Parcel(chunk, at, at + length)
  }
}
