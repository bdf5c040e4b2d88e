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
/** Buffers double between these sizes, since a thread may have very many short queues. */
const MIN_CHUNK_BYTES = 1024
const MAX_CHUNK_BYTES = 64 * 1024
/** The heap that the objects of a chunk take, and that a record's object is assumed to. */
const CHUNK_HEAP_BYTES = 400
const OBJECT_HEAP_BYTES = 64

export interface PackedRecord<T> extends Packed {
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
  recordAt(at: number): PackedRecord<T> {
    const { bytes, words } = this
    const start = 4 * (at + HEADER_WORDS)
    const object = this.objects[words[at + OBJECT]!]
    return { bytes, start, end: start + words[at + LENGTH]!, tag: words[at + TAG]!, size: words[at + SIZE]!, object }
  }
}
const wordsFor = (length: number): number => HEADER_WORDS + ((length + 3) >> 2)

export class PackedQueue<T> {
  count = 0
  readonly #budget: MessageBudget | undefined
  #first: Chunk<T> | undefined = undefined
  #last: Chunk<T> | undefined = undefined
  #read = 0

  constructor(budget: MessageBudget | undefined) {
    this.#budget = budget
  }

  /** The object of the newest record that has one in the current buffer. */
  get lastObject(): T | undefined {
    return this.#last?.objects.at(-1)
  }
  /** Adds a record with a copy of `body`. Its length, `tag` and `size` must fit into 31 bits. */
  push(body: Readonly<Packed> | undefined, object: T | undefined, tag = 0, size = 0): void {
    const length = body === undefined ? 0 : body.end - body.start
    const chunk = this.#chunkFor(wordsFor(length))
    const { bytes, words, objects, written: at } = chunk
    if (object !== undefined && object !== objects.at(-1)) {
      objects.push(object)
      this.#budget?.addHeap(OBJECT_HEAP_BYTES)
    }
    words[at + LENGTH] = length
    words[at + TAG] = tag
    words[at + SIZE] = size
    words[at + OBJECT] = object === undefined ? 0 : objects.length - 1
    const start = 4 * (at + HEADER_WORDS)
    if (length > MAX_LOOP_COPY_BYTES) copyBytes(body!.bytes, body!.start, body!.end, bytes, start)
    else for (let i = 0; i < length; i++) bytes[start + i] = body!.bytes[body!.start + i]!
    chunk.written += wordsFor(length)
    this.#budget?.addPacked(4 * wordsFor(length))
    this.count++
  }
  #chunkFor(words: number): Chunk<T> {
    const last = this.#last
    if (last !== undefined && last.written + words <= last.words.length) return last
    const usual = Math.min(MAX_CHUNK_BYTES, last === undefined ? MIN_CHUNK_BYTES : 2 * last.bytes.length)
    // A whole number of such records fits, so that large ones of one size leave no gap.
    const chunk = new Chunk<T>(4 * words * Math.max(1, Math.floor(usual / (4 * words))))
    this.#budget?.addHeap(CHUNK_HEAP_BYTES)
    if (last === undefined) this.#first = chunk
    else last.next = chunk
    return (this.#last = chunk)
  }

  /** Takes the oldest record. The queue must not be empty. */
  shift(): PackedRecord<T> {
    const chunk = this.#first!
    const record = chunk.recordAt(this.#read)
    const words = wordsFor(record.end - record.start)
    this.#read += words
    this.#budget?.addPacked(-4 * words)
    this.count--
    if (this.#read === chunk.written) {
      this.#read = 0
      this.#first = chunk.next
      if (chunk === this.#last) this.#last = undefined
      this.#budget?.addHeap(-CHUNK_HEAP_BYTES - OBJECT_HEAP_BYTES * (chunk.objects.length - 1))
    }
    return record
  }
  /** Yields the records, the oldest first, even if `shift` takes them meanwhile. */
  *[Symbol.iterator](): Generator<PackedRecord<T>> {
    for (let chunk = this.#first, at = this.#read; chunk !== undefined; chunk = chunk.next, at = 0)
      for (; at < chunk.written; at += wordsFor(chunk.words[at + LENGTH]!)) yield chunk.recordAt(at)
  }
}
