// A FIFO queue of records in large buffers, so that a long backlog takes next to no heap. A record has some bytes, two
// integers, and optionally an object. Consecutive records with the same object share one slot for it.
//
// Invariants:
// - A buffer is never reused, so the bytes of a record stay valid after it has left the queue.
// - A record's bytes start on a word boundary.
// - The budget counts a record until it has left, and not the unused parts of buffers. So a message that passes from one
//   queue to another needs no further room.
import { copyBytes, MAX_LOOP_COPY_BYTES } from './buffers.ts'
import type { MessageBudget } from './message-budget.ts'
import type { Packed } from './platform.ts'

const [LENGTH, TAG, SIZE, OBJECT, HEADER_WORDS] = [0, 1, 2, 3, 4]
/** Each chunk of a queue doubles in size between these limits, as a thread may have very many short queues. */
const MIN_CHUNK_BYTES = 1024
const MAX_CHUNK_BYTES = 64 * 1024
/** The estimated heap overhead of one chunk, and of one object that a record refers to. */
const CHUNK_HEAP_BYTES = 400
const OBJECT_HEAP_BYTES = 64

export interface OffHeapQueueRecord<T> extends Packed {
  readonly tag: number
  readonly size: number
  readonly object: T | undefined
}

class Chunk<T> {
  readonly bytes: Uint8Array
  readonly words: Int32Array
  readonly objects: (T | undefined)[] = [undefined]
  /** How much of the chunk is written, in 32-bit words, like all positions in a chunk. */
  written = 0
  next: Chunk<T> | undefined = undefined
  constructor(size: number) {
    this.bytes = new Uint8Array(size)
    this.words = new Int32Array(this.bytes.buffer)
  }
  recordAt(at: number): OffHeapQueueRecord<T> {
    const { bytes, words } = this
    const start = 4 * (at + HEADER_WORDS)
    const object = this.objects[words[at + OBJECT]!]
    return { bytes, start, end: start + words[at + LENGTH]!, tag: words[at + TAG]!, size: words[at + SIZE]!, object }
  }
}
const recordWordsFor = (length: number): number => HEADER_WORDS + ((length + 3) >> 2)

export class OffHeapQueue<T> {
  count = 0
  readonly #budget: MessageBudget | undefined
  #firstChunk: Chunk<T> | undefined = undefined
  #lastChunk: Chunk<T> | undefined = undefined
  #readPosition = 0

  constructor(budget: MessageBudget | undefined) {
    this.#budget = budget
  }

  /** The object most recently stored with a record in the queue's last chunk. */
  get lastObject(): T | undefined {
    return this.#lastChunk?.objects.at(-1)
  }
  /** Appends a record with a copy of `body`. The body's length, `tag` and `size` must each fit into 31 bits. */
  push(body: Readonly<Packed> | undefined, object: T | undefined, tag = 0, size = 0): void {
    const length = body === undefined ? 0 : body.end - body.start
    const chunk = this.#chunkWithRoomFor(recordWordsFor(length))
    const { bytes, words, objects, written: at } = chunk
    if (object !== undefined && object !== objects.at(-1)) {
      objects.push(object)
      this.#budget?.addHeapBytes(OBJECT_HEAP_BYTES)
    }
    words[at + LENGTH] = length
    words[at + TAG] = tag
    words[at + SIZE] = size
    words[at + OBJECT] = object === undefined ? 0 : objects.length - 1
    const start = 4 * (at + HEADER_WORDS)
    if (length > MAX_LOOP_COPY_BYTES) copyBytes(body!.bytes, body!.start, body!.end, bytes, start)
    else for (let i = 0; i < length; i++) bytes[start + i] = body!.bytes[body!.start + i]!
    chunk.written += recordWordsFor(length)
    this.#budget?.addOffHeapBytes(4 * recordWordsFor(length))
    this.count++
  }
  #chunkWithRoomFor(words: number): Chunk<T> {
    const last = this.#lastChunk
    if (last !== undefined && last.written + words <= last.words.length) return last
    const usual = Math.min(MAX_CHUNK_BYTES, last === undefined ? MIN_CHUNK_BYTES : 2 * last.bytes.length)
    // Size the chunk as a multiple of this record, so that large records of one size leave no unused space.
    const chunk = new Chunk<T>(4 * words * Math.max(1, Math.floor(usual / (4 * words))))
    this.#budget?.addHeapBytes(CHUNK_HEAP_BYTES)
    if (last === undefined) this.#firstChunk = chunk
    else last.next = chunk
    return (this.#lastChunk = chunk)
  }

  /** Takes the oldest record. The queue must not be empty. */
  shift(): OffHeapQueueRecord<T> {
    const chunk = this.#firstChunk!
    const record = chunk.recordAt(this.#readPosition)
    const words = recordWordsFor(record.end - record.start)
    this.#readPosition += words
    this.#budget?.addOffHeapBytes(-4 * words)
    this.count--
    if (this.#readPosition === chunk.written) {
      this.#readPosition = 0
      this.#firstChunk = chunk.next
      if (chunk === this.#lastChunk) this.#lastChunk = undefined
      this.#budget?.addHeapBytes(-CHUNK_HEAP_BYTES - OBJECT_HEAP_BYTES * (chunk.objects.length - 1))
    }
    return record
  }
  /** Yields the records, the oldest first, even if `shift` takes them meanwhile. */
  *[Symbol.iterator](): Generator<OffHeapQueueRecord<T>> {
    for (let chunk = this.#firstChunk, at = this.#readPosition; chunk !== undefined; chunk = chunk.next, at = 0)
      for (; at < chunk.written; at += recordWordsFor(chunk.words[at + LENGTH]!)) yield chunk.recordAt(at)
  }
}
