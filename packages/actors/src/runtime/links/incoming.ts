// The receiving side of a link: reassembles records from a byte stream that may be split anywhere.
//
// Invariants:
// - Bytes are copied once, into a buffer that starts at a segment. So each delivered payload is 8-aligned in a buffer
//   with offset 0. It is valid only during the callback.
// - A segment counts as `received` just before it is delivered. Each is delivered once and in order; any other sequence
//   number is a protocol error.
// - Memory grows with the bytes that have arrived, not with the length that a header announces.
import { LinkFailed } from './errors.ts'
import type { TakeRecord } from './outgoing.ts'
import { ACK, BEAT, BLOCK_BYTES, HEADER_BYTES, LAST, MORE, MAX_PAYLOAD_BYTES, segmentSize } from './segment.ts'

/** Room for one partial segment, plus the largest chunk that a socket delivers. */
const MAX_BUFFER_BYTES = 2 * BLOCK_BYTES
const MIN_BUFFER_BYTES = 4 * 1024
/** A reassembly buffer larger than this is released after use. */
const MAX_RETAINED_ASSEMBLY_BYTES = 4 * BLOCK_BYTES

export interface IncomingEvents {
  record: TakeRecord
  /** Receives a heartbeat datagram from the peer. The bytes are valid only during the call. */
  beat(bytes: Uint8Array, start: number, end: number): void
  acknowledged(number: number): void
}

export class LinkIncoming {
  /** The sequence number of the last segment received. */
  received = 0
  readonly #events: IncomingEvents
  readonly #maxRecord: number
  #bytes = new Uint8Array(0)
  #words = new Int32Array(0)
  #filled = 0
  /** Counts resets, so that the parse loop stops if a callback closes the connection. */
  #resets = 0
  /** The partly received record: its buffer, its length so far, and its kind (-1 if there is none). */
  #assembly = new Uint8Array(0)
  #assembled = 0
  #kind = -1

  constructor(events: IncomingEvents, maxRecord: number) {
    this.#events = events
    this.#maxRecord = maxRecord
  }

  /** Processes bytes from the current connection. Throws LinkFailed if they are malformed. */
  take(chunk: Uint8Array): void {
    const resets = this.#resets
    let from = 0
    while (from < chunk.length) {
      const count = Math.min(chunk.length - from, MAX_BUFFER_BYTES - this.#filled)
      this.#reserve(this.#filled + count)
      this.#bytes.set(count === chunk.length ? chunk : chunk.subarray(from, from + count), this.#filled)
      this.#filled += count
      from += count
      this.#parse()
      if (resets !== this.#resets) return
    }
  }

  /** Discards a partial segment after the connection has closed. The peer will resend it. */
  reset(): void {
    this.#resets++
    this.#filled = 0
  }

  /** Releases the buffers that hold no partial data. */
  shrink(): void {
    if (this.#filled === 0) this.#resize(0)
    if (this.#kind < 0) this.#assembly = new Uint8Array(0)
  }

  #parse(): void {
    const resets = this.#resets
    let at = 0
    while (this.#filled - at >= HEADER_BYTES) {
      const length = this.#words[at >> 2]!
      const head = this.#words[(at >> 2) + 1]!
      if (length < 0 || length > MAX_PAYLOAD_BYTES) {
        throw malformed(`a segment of ${length >>> 0} bytes; the longest has ${MAX_PAYLOAD_BYTES}`)
      }
      const size = segmentSize(length)
      if (this.#filled - at < size) break
      this.#onSegment(head, at + HEADER_BYTES, length)
      if (resets !== this.#resets) return
      at += size
    }
    if (at === 0) return
    this.#bytes.copyWithin(0, at, this.#filled)
    this.#filled -= at
  }

  #onSegment(head: number, start: number, length: number): void {
    const class_ = head & 255
    const kind = (head >>> 8) & 255
    if (class_ === LAST || class_ === MORE) {
      const number = this.received + 1
      if (head >>> 16 !== (number & 0xffff)) {
        throw malformed(`segment ${head >>> 16} (modulo 65536), and not ${number & 0xffff}`)
      }
      this.received = number
      if (class_ === LAST && this.#kind < 0) return this.#deliver(kind, this.#bytes, start, start + length)
      return this.#appendPart(class_, kind, start, length)
    }
    if (class_ === ACK && length === 8) {
      const high = this.#words[(start >> 2) + 1]! >>> 0
      return this.#events.acknowledged((this.#words[start >> 2]! >>> 0) + high * 2 ** 32)
    }
    if (class_ === BEAT) return this.#events.beat(this.#bytes, start, start + length)
    throw malformed(`a segment of class ${class_} with ${length} bytes`)
  }

  #appendPart(class_: number, kind: number, start: number, length: number): void {
    if (this.#kind >= 0 && kind !== this.#kind) throw malformed(`a record of kind ${this.#kind} goes on as ${kind}`)
    const total = this.#assembled + length
    this.#checkSize(total)
    if (length === 0 && class_ === MORE) throw malformed('an empty segment that is not the last of its record')
    if (total > this.#assembly.length) {
      const larger = new Uint8Array(Math.min(this.#maxRecord, Math.max(total, 2 * this.#assembly.length)))
      larger.set(this.#assembly.subarray(0, this.#assembled))
      this.#assembly = larger
    }
    this.#assembly.set(this.#bytes.subarray(start, start + length), this.#assembled)
    this.#assembled = total
    this.#kind = kind
    if (class_ === MORE) return
    const record = this.#assembly
    this.#kind = -1
    this.#assembled = 0
    // The record's handler may cause more data to arrive before it returns, so detach the buffer.
    this.#assembly = new Uint8Array(0)
    this.#deliver(kind, record, 0, total)
    if (record.length <= MAX_RETAINED_ASSEMBLY_BYTES && this.#assembly.length === 0) this.#assembly = record
  }

  #deliver(kind: number, bytes: Uint8Array, start: number, end: number): void {
    this.#checkSize(end - start)
    this.#events.record(kind, bytes, start, end)
  }

  #checkSize(length: number): void {
    if (length <= this.#maxRecord) return
    throw new LinkFailed('too-large', `the peer sends a record of more than ${this.#maxRecord} bytes`)
  }

  #reserve(size: number): void {
    if (size <= this.#bytes.length) return
    let capacity = Math.max(MIN_BUFFER_BYTES, this.#bytes.length)
    while (capacity < size) capacity *= 2
    this.#resize(capacity)
  }

  #resize(capacity: number): void {
    const old = this.#bytes
    this.#bytes = new Uint8Array(capacity)
    this.#words = new Int32Array(this.#bytes.buffer)
    if (this.#filled > 0) this.#bytes.set(old.subarray(0, this.#filled))
  }
}

function malformed(what: string): LinkFailed {
  return new LinkFailed('malformed', `the peer has sent invalid data: ${what}`)
}
