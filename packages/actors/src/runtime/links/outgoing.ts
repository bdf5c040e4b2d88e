// The sending side of a link. Records are collected in blocks, and stay there until the peer acknowledges them, so that
// they can be resent over another connection.
//
// Invariants:
// - Three cursors move through the chain of blocks: retained ≤ acknowledged ≤ written. The retained cursor is always at
//   a record boundary, so undelivered data can be returned as whole records.
// - A block is changed only after the write cursor, or once it is fully acknowledged. So a connection may keep the
//   bytes that it was given until they are acknowledged, or until it is destroyed.
// - At most `window` bytes are in flight, plus the rest of one block.
import { LinkFailed } from './errors.ts'
import {
  BLOCK_BYTES,
  copyBytes,
  headWord,
  HEADER_BYTES,
  LAST,
  MORE,
  MAX_PAYLOAD_BYTES,
  segmentSize,
} from './segment.ts'

/** The destination of a link's bytes. `write` returns false when the caller should wait for a drain. */
export interface Sink {
  write(bytes: Uint8Array): boolean
  /** Writes between `cork` and `uncork` are sent together. */
  cork(): void
  uncork(): void
}

/** Receives a record: `bytes` from `start` to `end`. The bytes are valid only during the call. */
export type TakeRecord = (kind: number, bytes: Uint8Array, start: number, end: number) => void
/**
 * Receives a record that was never acknowledged. `written`: all of it was written to a connection, so it may have
 * arrived.
 */
export type TakeBack = (kind: number, bytes: Uint8Array, start: number, end: number, written: boolean) => void

interface Block {
  readonly bytes: Uint8Array
  readonly words: Int32Array
  filled: number
  /** The sequence number of the last segment in the block. */
  last: number
  next: Block | undefined
}

interface Cursor {
  block: Block
  at: number
}

/** The maximum size of a record into which `join` batches several small messages. */
const MAX_JOINED_BYTES = 32 * 1024

export class LinkOutgoing {
  /** The sequence numbers of the last segments that were appended, written and acknowledged. */
  #appended = 0
  #written = 0
  #acknowledged = 0
  /**
   * The sequence number of the last segment ever written to any connection, which the peer may have received. The next
   * field is that of the segment before the first record not yet fully acknowledged.
   */
  #highestWritten = 0
  #beforeRetained = 0
  /** The number of unacknowledged bytes, and how many of them have been written. */
  #pending = 0
  #inFlight = 0
  /** The last block in the linked list of send buffers; undefined until one is needed. */
  #last: Block | undefined
  #retained: Cursor | undefined
  #ack: Cursor | undefined
  #write: Cursor | undefined
  /** The offset of the last record's header while more messages may be batched into that record; otherwise -1. */
  #open = -1
  #openKind = 0

  /** Bytes, with their headers, that the peer has not acknowledged. */
  get pending(): number {
    return this.#pending
  }
  /** True if some bytes have not been written yet. */
  get waits(): boolean {
    return this.#pending > this.#inFlight
  }
  /** Bytes written and not acknowledged. */
  get inFlight(): number {
    return this.#inFlight
  }

  append(kind: number, bytes: Uint8Array, start: number, end: number): void {
    while (end - start > MAX_PAYLOAD_BYTES) {
      this.#segment(MORE, kind, bytes, start, start + MAX_PAYLOAD_BYTES)
      start += MAX_PAYLOAD_BYTES
    }
    this.#segment(LAST, kind, bytes, start, end)
  }

  /**
   * Appends a part, 8-aligned, to the last record if that is of this kind, has room and is unwritten. Else starts a
   * record.
   */
  join(kind: number, bytes: Uint8Array, start: number, end: number): void {
    const block = this.#last
    const size = (end - start + 7) & ~7
    if (block !== undefined && this.#open >= 0 && this.#openKind === kind && block.filled + size <= BLOCK_BYTES) {
      const length = block.filled - this.#open - HEADER_BYTES + end - start
      if (length <= MAX_JOINED_BYTES) {
        copyBytes(bytes, start, end, block.bytes, block.filled)
        block.words[this.#open >> 2] = length
        block.filled += size
        this.#pending += size
        return
      }
    }
    this.append(kind, bytes, start, end)
    this.#open = this.#last!.filled - segmentSize(end - start)
    this.#openKind = kind
    if (end - start > MAX_JOINED_BYTES) this.#open = -1
  }

  /** Writes as much as the window and the sink allow. Returns false if the sink is full. */
  writeTo(sink: Sink, window: number): boolean {
    const cursor = this.#write
    if (cursor === undefined) return true
    while (this.#inFlight < window) {
      const { block } = cursor
      if (cursor.at === block.filled) {
        if (block.next === undefined) break
        cursor.block = block.next
        cursor.at = 0
        continue
      }
      const bytes = block.bytes.subarray(cursor.at, block.filled)
      cursor.at = block.filled
      this.#written = block.last
      this.#highestWritten = Math.max(this.#highestWritten, block.last)
      this.#inFlight += bytes.length
      this.#open = -1
      if (!sink.write(bytes)) return false
    }
    return true
  }

  /** Handles the peer's acknowledgement of all segments up to `number`. */
  acknowledge(number: number): void {
    if (!(number >= this.#acknowledged && number <= this.#written)) {
      const range = `${this.#acknowledged} to ${this.#written}`
      throw new LinkFailed('malformed', `the peer acknowledges segment ${number}; possible are ${range}`)
    }
    const cursor = this.#ack
    if (cursor === undefined || number === this.#acknowledged) return
    const retained = this.#retained!
    for (; this.#acknowledged < number; this.#acknowledged++) {
      while (cursor.at === cursor.block.filled) {
        cursor.block = cursor.block.next!
        cursor.at = 0
      }
      const word = cursor.at >> 2
      const size = segmentSize(cursor.block.words[word]!)
      cursor.at += size
      this.#pending -= size
      this.#inFlight -= size
      if ((cursor.block.words[word + 1]! & 255) === LAST) {
        retained.block = cursor.block
        retained.at = cursor.at
        this.#beforeRetained = this.#acknowledged + 1
      }
    }
    if (this.#pending === 0) this.#rewind()
  }

  /** Prepares for a new connection, on which all unacknowledged segments are written again. */
  restart(): void {
    this.#inFlight = 0
    this.#written = this.#acknowledged
    this.#open = -1
    if (this.#ack !== undefined) this.#write = { ...this.#ack }
  }

  /** Releases the blocks if everything has been acknowledged. */
  shrink(): void {
    if (this.#pending === 0) this.#last = this.#retained = this.#ack = this.#write = undefined
  }
  /** Discards all unacknowledged data. */
  forget(): void {
    this.#pending = this.#inFlight = 0
    this.shrink()
  }

  /** Passes to `take`, in order, every record that the peer has not fully acknowledged. */
  unacknowledged(take: TakeBack): void {
    let number = this.#beforeRetained
    let block = this.#retained?.block
    let at = this.#retained?.at ?? 0
    let parts: Uint8Array[] = []
    for (; block !== undefined; block = block.next, at = 0) {
      while (at < block.filled) {
        const length = block.words[at >> 2]!
        const head = block.words[(at >> 2) + 1]!
        parts.push(block.bytes.subarray(at + HEADER_BYTES, at + HEADER_BYTES + length))
        at += segmentSize(length)
        number++
        if ((head & 255) !== LAST) continue
        const record = parts.length === 1 ? parts[0]! : concat(parts)
        parts = []
        take((head >>> 8) & 255, record, 0, record.length, number <= this.#highestWritten)
      }
    }
  }

  #segment(class_: number, kind: number, bytes: Uint8Array, start: number, end: number): void {
    const size = segmentSize(end - start)
    let block = this.#last
    if (block === undefined || block.filled + size > BLOCK_BYTES) block = this.#grow()
    const at = block.filled
    block.words[at >> 2] = end - start
    block.words[(at >> 2) + 1] = headWord(class_, kind, ++this.#appended)
    copyBytes(bytes, start, end, block.bytes, at + HEADER_BYTES)
    block.filled = at + size
    block.last = this.#appended
    this.#pending += size
    this.#open = -1
  }

  #grow(): Block {
    const bytes = new Uint8Array(BLOCK_BYTES)
    const block: Block = {
      bytes,
      words: new Int32Array(bytes.buffer),
      filled: 0,
      last: this.#appended,
      next: undefined,
    }
    if (this.#last === undefined) {
      this.#beforeRetained = this.#acknowledged
      this.#retained = { block, at: 0 }
      this.#ack = { block, at: 0 }
      this.#write = { block, at: 0 }
    } else this.#last.next = block
    return (this.#last = block)
  }

  /** Reuses the last block from its start, once everything has been acknowledged. */
  #rewind(): void {
    const block = this.#last!
    block.filled = 0
    this.#open = -1
    for (const cursor of [this.#retained!, this.#ack!, this.#write!]) {
      cursor.block = block
      cursor.at = 0
    }
  }
}

function concat(parts: readonly Uint8Array[]): Uint8Array {
  const record = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0))
  let at = 0
  for (const part of parts) {
    record.set(part, at)
    at += part.length
  }
  return record
}
