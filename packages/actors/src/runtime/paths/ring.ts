// The frames that a thread has sent on one path and that are not acknowledged yet. They lie in shared memory, so that
// the hub can resend them if the thread is lost.
//
// Invariants:
// - TAIL and HEAD are byte counters modulo 2^32, as in a lane (runtime/lanes/lane.ts).
// - TAIL is stored after its frames are complete and before they go to a socket. So the ring holds every unacknowledged
//   frame that may have arrived.
// - Only the owning thread writes. The hub reads after that thread has ended or is lost.
// - Bytes that were passed to a socket stay unchanged until they are acknowledged.
import { padded } from '../lanes/backlog.ts'
import { SKIP } from '../lanes/lane.ts'

/** Indices of the header words, which lie on separate cache lines. */
const TAIL = 0
const HEAD = 32
export const RING_HEADER_BYTES = 256

export class PathRing {
  readonly words: Int32Array<SharedArrayBuffer>
  readonly bytes: Uint8Array<SharedArrayBuffer>
  /** The size in bytes of the largest frame that the ring accepts. */
  readonly maxFrameBytes: number
  /** The positions of the next frame to write, and of the oldest unacknowledged frame. */
  tail: number
  head: number
  readonly #header: Int32Array<SharedArrayBuffer>
  readonly #mask: number
  /** The offset at which the last frame before the wrap-around ends. */
  #edge: number

  constructor(memory: SharedArrayBuffer, at: number, size: number) {
    this.#header = new Int32Array(memory, at, RING_HEADER_BYTES >> 2)
    this.words = new Int32Array(memory, at + RING_HEADER_BYTES, size >> 2)
    this.bytes = new Uint8Array(memory, at + RING_HEADER_BYTES, size)
    this.maxFrameBytes = size >> 2
    this.#mask = size - 1
    this.#edge = size
    this.tail = Atomics.load(this.#header, TAIL)
    this.head = Atomics.load(this.#header, HEAD)
  }

  /** True if the ring has room for a frame of `length` bytes. */
  fits(length: number): boolean {
    return this.#need(padded(length)) <= this.#free
  }
  /** Reserves room for a frame and returns its offset in `bytes`, or -1 if the ring is full. */
  reserve(length: number): number {
    const size = padded(length)
    const need = this.#need(size)
    if (need > this.#free) return -1
    const at = this.tail & this.#mask
    this.tail = (this.tail + need) | 0
    if (at + size >= this.bytes.length) this.#edge = need === size ? this.bytes.length : at
    if (need === size) return at
    this.words[at >> 2] = SKIP
    return 0
  }
  #need(size: number): number {
    const rest = this.bytes.length - (this.tail & this.#mask)
    return size <= rest ? size : rest + size
  }
  get #free(): number {
    return this.bytes.length - ((this.tail - this.head) | 0)
  }

  /** Returns the byte offset of the frame at `position`. That is 0 if the frame has wrapped around. */
  at(position: number): number {
    const at = position & this.#mask
    return this.words[at >> 2] === SKIP ? 0 : at
  }
  /** Returns the position that follows the frame at `position`. */
  after(position: number): number {
    const at = position & this.#mask
    const gap = this.words[at >> 2] === SKIP ? this.bytes.length - at : 0
    return (position + gap + padded(this.words[((at + gap) & this.#mask) >> 2]!)) | 0
  }

  /** Returns the bytes of all frames from `position` on, in one piece or two. */
  from(position: number): Uint8Array[] {
    if (position === this.tail) return []
    const [at, end] = [position & this.#mask, this.tail & this.#mask]
    if (at < end) return [this.bytes.subarray(at, end)]
    return [this.bytes.subarray(at, this.#edge), this.bytes.subarray(0, end)].filter(({ length }) => length > 0)
  }

  /** Makes the frames written so far visible to the networking thread, which resends them if this thread is lost. */
  publish(): void {
    Atomics.store(this.#header, TAIL, this.tail)
  }
  /** Frees the frames before `position`, which were acknowledged or have been resent through the networking thread. */
  release(position: number): void {
    this.head = position
    Atomics.store(this.#header, HEAD, position)
  }
  /** Frees all frames, including unpublished ones, after they have been resent through the networking thread. */
  empty(): void {
    this.publish() // Store TAIL first, so that HEAD never passes it: the networking thread reads from HEAD to TAIL.
    this.release(this.tail)
  }
  get isEmpty(): boolean {
    return Atomics.load(this.#header, TAIL) === Atomics.load(this.#header, HEAD)
  }
}
