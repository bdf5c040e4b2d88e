// Translates frames between processes. On the way out, a deadline becomes the remaining time. On the way in, every word
// is validated, the sender's ids are replaced in place by local ids, and the arguments are scanned.
//
// Invariants:
// - `Inbound` can read an accepted frame without going beyond its end or meeting an unknown id, and the core need not
//   check the types of what it decodes.
// - Any other frame throws BadFrame, which closes the link. A refused frame may be partly translated.
// - Accepting a message or a reply allocates nothing.
import { snapshotSchema, errorSchema, type CallSchema, subscribersSchema } from '../../core/thread/call-schemas.ts'
import * as channel from '../../core/frames/channel-frame.ts'
import * as frame from '../../core/frames/frame.ts'
import * as handoff from '../../core/frames/move-frame.ts'
import type { Serializer } from '../../core/values/sendable.ts'
import { BadFrame } from './wire-bytes.ts'
import { SchemaValidator } from './wire-schemas.ts'
import { WireScan } from './wire-scan.ts'
import type { PeerTables } from './wire-tables.ts'

const MESSAGE_FLAGS = frame.ROUTED | frame.SENDER | frame.TRACE
const ASK_FLAGS = MESSAGE_FLAGS | frame.DEADLINE | frame.CHAIN
const LAST_OPERATION = handoff.FORWARDED
const CHANNEL_SERIAL_HIGH = 15

/** Subtracts `now` from a frame's deadline, if it has one, because the clocks of two processes are unrelated. */
export function makeDeadlineRelative(words: Int32Array, base: number, now: number): void {
  if (!hasDeadline(words, base)) return
  const at = base + deadlineAt(words[base + 1]! >>> 8)
  words[at] = words[at]! - Math.floor(now)
}
export function hasDeadline(words: Int32Array, base: number): boolean {
  const head = words[base + 1]!
  const kind = frame.kindIn(head)
  return ((head >>> 8) & frame.DEADLINE) !== 0 && (kind === frame.ASK || kind === frame.TELL)
}
function deadlineAt(flags: number): number {
  const routed = (flags & frame.ROUTED) === 0 ? 0 : frame.ROUTED_WORDS
  return frame.HEADER_WORDS + routed + ((flags & frame.SENDER) === 0 ? 0 : frame.SENDER_WORDS)
}

/** The kinds of arguments that a frame may be required to have. */
type Arguments = 'none' | 'some' | 'one' | 'list' | 'object' | 'packed'
/** The argument schemas of the operations that move an actor to another thread, for those that have arguments. */
const HANDOFF_SCHEMAS: Readonly<Record<number, CallSchema>> = {
  [handoff.OFFER]: snapshotSchema,
  [handoff.COMMIT]: subscribersSchema,
  [handoff.REFUSED]: errorSchema,
}

export class FrameValidator {
  readonly #scan: WireScan
  readonly #schemas: SchemaValidator
  /** The argument schema of each call, by call number. Undefined for calls that other nodes may not make. */
  readonly #calls: readonly (CallSchema | undefined)[]
  #bytes: Uint8Array = new Uint8Array(0)
  #words: Int32Array = new Int32Array(0)
  #base = 0
  /** The word index at which the current frame ends. `#end` is the byte offset at which its arguments end. */
  #last = 0
  #end = 0
  #peer!: PeerTables

  /**
   * `kinds`: the system's serializers, in the codec's order. `calls`: the argument schema of each system call
   * (core/thread/call-table.ts).
   */
  constructor(kinds: readonly Serializer<unknown>[], calls: readonly (CallSchema | undefined)[]) {
    this.#scan = new WireScan(kinds)
    this.#schemas = new SchemaValidator(kinds)
    this.#calls = calls
  }

  /**
   * Validates a frame from another node, `length` bytes at word `base`, and replaces the sender's ids in it by local
   * ids. Returns its kind. Throws BadFrame.
   */
  enter(bytes: Uint8Array, words: Int32Array, base: number, length: number, peer: PeerTables, now: number): number {
    this.#bytes = bytes
    this.#words = words
    this.#base = base
    this.#peer = peer
    if ((length & 3) !== 0 || length < frame.HEADER_WORDS * 4 || words[base] !== length) this.#bad('length', 0)
    this.#last = base + (length >> 2)
    if (this.#last > words.length) this.#bad('length', 0)
    const head = words[base + 1]!
    this.#end = base * 4 + length - frame.unusedIn(head)
    if (head >>> 30 !== frame.VERSION) this.#bad('version', 1)
    const kind = frame.kindIn(head)
    switch (kind) {
      case frame.TELL:
      case frame.ASK:
        this.#message(head, kind === frame.ASK, now)
        break
      case frame.REPLY:
      case frame.FAILURE:
        this.#answer(head, kind === frame.FAILURE)
        break
      case frame.CALL:
        this.#call(head)
        break
      case frame.CHANNEL:
        this.#channel(head)
        break
      case frame.HANDOFF:
        this.#handoff(head)
        break
      default:
        this.#bad('kind', 1)
    }
    return kind
  }

  // ── the kinds of frames ─────────────────────────────────────────────────────────────────────────────────────

  #message(head: number, asked: boolean, now: number): void {
    const flags = this.#flags(head, asked ? ASK_FLAGS : MESSAGE_FLAGS)
    const words = this.#words
    const number = words[this.#base + 5]!
    // An ask that had already ended when its message was forwarded has the number -1, like a tell.
    if (asked ? number < -1 : number !== -1) this.#bad('number of an ask', 5)
    this.#target(head)
    const method = this.#peer.method(words[this.#base + 4]! & 0xffff)
    if (method < 0) this.#bad('method', 4)
    words[this.#base + 4] = (words[this.#base + 4]! & 0xffff_0000) | method
    let at = frame.HEADER_WORDS + this.#routed(flags)
    if ((flags & frame.SENDER) !== 0) at = this.#actor(at)
    if ((flags & frame.DEADLINE) !== 0) {
      this.#need(at + 1)
      words[this.#base + at] = words[this.#base + at]! + Math.floor(now)
      at++
    }
    if ((flags & frame.CHAIN) !== 0) at = this.#chain(at)
    if ((flags & frame.TRACE) !== 0) at = this.#trace(at)
    this.#arguments(head, at, 'some')
  }

  #answer(head: number, failed: boolean): void {
    this.#flags(head, 0)
    const words = this.#words
    const base = this.#base
    const target = words[base + 2]! | words[base + 3]! | words[base + 4]! | frame.targetHigh(head)
    if (target !== 0) this.#bad('target of an answer', 2)
    if (words[base + 5]! < -1) this.#bad('number of an ask', 5)
    this.#arguments(head, frame.HEADER_WORDS, failed ? 'object' : 'one', failed ? errorSchema : undefined)
  }

  #call(head: number): void {
    const flags = this.#flags(head, frame.ADDRESSED | frame.ROUTED)
    const words = this.#words
    if ((flags & frame.ADDRESSED) !== 0) this.#target(head)
    else this.#noTarget(head)
    const schema = this.#calls[words[this.#base + 4]! & 0xffff]
    if (schema === undefined) this.#bad('operation', 4)
    if (words[this.#base + 5]! < -1) this.#bad('number of an ask', 5)
    this.#arguments(head, frame.HEADER_WORDS + this.#routed(flags), 'packed', schema)
  }

  /**
   * Validates another node's frame for a Go-style channel. A claim (the shared word by which one case of a `select`
   * wins) may be of a local thread, if a leaving node forwards the frame. So each one is marked as untrusted.
   */
  #channel(head: number): void {
    const claims = (this.#flags(head, channel.ENDS | channel.CLAIM) & channel.CLAIM) !== 0
    const words = this.#words
    const base = this.#base
    this.#need(channel.CHANNEL_WORDS)
    const operationWord = words[base + 4]!
    const op = operationWord >>> 24
    if (frame.targetHigh(head) !== 0 || (operationWord & 0xffff) !== 0) this.#bad('channel', 4)
    const high = (operationWord >>> 16) & 255
    if (high > CHANNEL_SERIAL_HIGH || (high === 0 && words[base + 3] === 0)) this.#bad('channel', 3)
    const place = words[base + 2]!
    const origin = this.#thread(place & 0xffff, 2)
    words[base + 2] = (this.#thread(place >>> 16, 2) << 16) | origin
    if (op === channel.GREET || op === channel.MOVED) words[base + 7] = this.#thread(words[base + 7]!, 7)
    if (op === channel.BROKEN) words[base + 5] = this.#thread(words[base + 5]!, 5)
    const waits = op === channel.SEND || op === channel.RECEIVE
    if (claims && !(waits && words[base + 8]! >= 0)) this.#bad('claim', 8)
    this.#arguments(head, channel.CHANNEL_WORDS + (claims ? channel.CLAIM_WORDS : 0), this.#valueOf(op))
    if (claims) words[base + 9] = channel.UNTRUSTED_CLAIM
  }
  #valueOf(op: number): Arguments {
    if (channel.isPut(op) || op === channel.SEND || op === channel.VALUE) return 'one'
    if (op === channel.FAILED || op === channel.NOTICE) return 'object'
    const known =
      (op >= channel.GREET && op <= channel.BUSY) ||
      (op >= channel.TAKEN && op <= channel.ROOM) ||
      (op >= channel.FLUSHED && op <= channel.DEPART)
    return known ? 'none' : this.#bad('operation of a channel', 4)
  }

  #handoff(head: number): void {
    if (this.#flags(head, frame.ROUTED) === 0) this.#bad('flags', 1)
    this.#need(handoff.HANDOFF_WORDS)
    const words = this.#words
    const base = this.#base
    const op = words[base + 4]! & 0xffff
    if (op < handoff.OFFER || op > LAST_OPERATION) this.#bad('operation of a move', 4)
    if (op === handoff.FLUSH || op === handoff.FLUSHED) this.#noTarget(head)
    else this.#target(head)
    if (words[base + frame.STAMP]! < 0) this.#bad('epoch', frame.STAMP)
    words[base + frame.FIRST_SENDER] = this.#thread(words[base + frame.FIRST_SENDER]!, frame.FIRST_SENDER)
    const last = words[base + 8]!
    let at = handoff.HANDOFF_WORDS * 4
    if (op === handoff.OFFER) at = this.#state(at, last)
    else if (last < 0 || last >= (op === handoff.FENCE ? 3 : op === handoff.FENCED ? 4 : 1)) this.#bad('fence', 8)
    this.#body(
      head,
      at,
      op === handoff.REFUSED ? 'object' : op === handoff.OFFER || op === handoff.COMMIT ? 'list' : 'none',
      HANDOFF_SCHEMAS[op],
    )
  }
  /**
   * Validates the state of a moving actor, which precedes the arguments of an OFFER frame. Returns the offset after it.
   */
  #state(at: number, size: number): number {
    const start = this.#base * 4 + at
    if (size < 1 || size > this.#end - start) this.#bad('size of a state', 8)
    this.#scan.body(this.#bytes, start, start + size, this.#peer)
    return at + size
  }

  // ── frame sections ──────────────────────────────────────────────────────────────────────────────────────────

  #flags(head: number, allowed: number): number {
    const flags = (head >>> 8) & 255
    return (flags & ~allowed) === 0 ? flags : this.#bad('flags', 1)
  }
  #need(words: number): void {
    if (this.#base + words > this.#last) this.#bad('length, as its sections are longer', 0)
  }
  #thread(number: number, word: number): number {
    const localId = number >>> 16 === 0 ? this.#peer.thread(number) : -1
    return localId >= 0 ? localId : this.#bad('thread', word)
  }
  #protocol(word: number, at: number): number {
    const localId = this.#peer.protocolNumber(word)
    return localId >= 0 ? localId : this.#bad('protocol', at)
  }

  #target(head: number): void {
    const words = this.#words
    const base = this.#base
    if (words[base + 3] === 0 && frame.targetHigh(head) === 0) this.#bad('target', 3)
    this.#threadPair(2)
    words[base + 4] = (this.#protocol(words[base + 4]! >>> 16, 4) << 16) | (words[base + 4]! & 0xffff)
  }
  #noTarget(head: number): void {
    const { [this.#base + 2]: place, [this.#base + 3]: low, [this.#base + 4]: method } = this.#words
    if (place !== 0 || low !== 0 || method! >>> 16 !== 0 || frame.targetHigh(head) !== 0) this.#bad('target', 2)
  }
  /**
   * Replaces the peer's ids by local ids in the word of an actor's address that names two threads: the one on which the
   * actor was first placed, and the one that spawned it.
   */
  #threadPair(at: number): void {
    const place = this.#words[this.#base + at]!
    this.#words[this.#base + at] = (this.#thread(place >>> 16, at) << 16) | this.#thread(place & 0xffff, at)
  }
  /** Replaces the peer's ids by local ids in the three-word actor address at word `at`. Returns the index after it. */
  #actor(at: number): number {
    this.#need(at + frame.SENDER_WORDS)
    const words = this.#words
    const last = this.#base + at + 2
    this.#threadPair(at)
    const high = frame.highOf(words[last]!)
    if (high > 255 || (high === 0 && words[last - 1] === 0)) this.#bad('actor', at)
    words[last] = (high << 16) | this.#protocol(frame.protocolOf(words[last]!), at + 2)
    return at + frame.SENDER_WORDS
  }
  /**
   * Replaces the peer's id of the original sender by the local id, if the frame has that section. Returns its words.
   */
  #routed(flags: number): number {
    if ((flags & frame.ROUTED) === 0) return 0
    this.#need(frame.HEADER_WORDS + frame.ROUTED_WORDS)
    const at = this.#base + frame.FIRST_SENDER
    this.#words[at] = this.#thread(this.#words[at]!, frame.FIRST_SENDER)
    return frame.ROUTED_WORDS
  }
  #trace(at: number): number {
    this.#need(at + frame.TRACE_WORDS)
    if (frame.traceTailBytes(this.#words, this.#base + at) > frame.MAX_TRACE_TAIL_BYTES) this.#bad('trace context', at)
    return at + frame.traceWords(this.#words, this.#base + at)
  }
  #chain(at: number): number {
    this.#need(at + 1)
    const words = this.#words
    const count = words[this.#base + at]!
    if (count < 1 || count > frame.MAX_CHAIN_ENTRIES) this.#bad('call chain', at)
    const end = at + 1 + count * frame.CHAIN_WORDS
    this.#need(end)
    for (let entry = at + 1; entry < end; entry += frame.CHAIN_WORDS) {
      this.#actor(entry)
      const last = this.#base + entry + frame.CHAIN_WORDS - 1
      const method = words[last]! >>> 16 === 0 ? this.#peer.method(words[last]!) : -1
      words[last] = method >= 0 ? method : this.#bad('method', entry)
    }
    return end
  }

  #arguments(head: number, at: number, allowed: Arguments, schema?: CallSchema): void {
    this.#need(at)
    this.#body(head, at * 4, allowed, schema)
  }
  /** Validates the arguments, which start at byte `at` of the frame. */
  #body(head: number, at: number, allowed: Arguments, schema?: CallSchema): void {
    const start = this.#base * 4 + at
    const count = (head >>> 2) & 63
    if (start > this.#end) this.#bad('length, as its sections are longer', 0)
    if ((head & 3) === frame.PRIMITIVES) {
      const max = allowed === 'one' ? 1 : allowed === 'some' || allowed === 'list' ? 63 : 0
      if (count > max || allowed === 'object' || allowed === 'packed') this.#bad('arguments', 1)
      // Of all arguments with a schema, only these may be primitives. The core checks a key's against its header.
      const bareCount = schema === snapshotSchema ? handoff.BARE_KEY_ITEMS : schema === subscribersSchema ? 0 : -1
      if (schema !== undefined && count !== bareCount) this.#bad('arguments', 1)
      return this.#scan.primitives(this.#bytes, start, this.#end, count)
    }
    if ((head & 3) !== frame.PACKED || allowed === 'none') this.#bad('arguments', 1)
    const several = count === 2
    if (count < 1 || count > 2 || (several && allowed !== 'some' && allowed !== 'list')) this.#bad('arguments', 1)
    const shape = this.#scan.body(this.#bytes, start, this.#end, this.#peer)
    if (allowed === 'object' ? shape !== 'object' : (several || allowed === 'list') && shape !== 'array')
      this.#bad('arguments', 1)
    if (schema !== undefined) this.#schemas.check(schema, this.#bytes, start, this.#end, this.#peer, at)
  }

  #bad(what: string, word: number): never {
    throw new BadFrame(`its ${what} is invalid`, word * 4)
  }
}
