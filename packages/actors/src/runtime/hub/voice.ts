// What the hub gives to the threads of its process: frames of other nodes, and calls of its own.
//
// Invariants: behind each frame is one word more, which says who it is from, or that it could not be delivered
// (runtime/lanes/far-lanes.ts). None is refused: how much may wait is seen to by who sends (hub.ts). That a thread or
// node is lost comes behind all that was passed on of it.
import { type CallName, callNames } from '../../core/thread/actor-calls.ts'
import * as frame from '../../core/frames/frame.ts'
import { HUB } from '../../core/peers/places.ts'
import { FIRST_FAR, type Packed } from '../../core/platform.ts'
import type { Codec } from '../codec/codec.ts'
import { SYSTEM_BIT } from '../lanes/far-lanes.ts'
import type { Receive } from '../lanes/lane.ts'
import type { HubLanes } from './hub.ts'

const SCRATCH = 64 * 1024
/** What is said of others that are gone: nothing of theirs may come later. */
const LAST_WORDS = new Set<CallName>(['nodeDown', 'farLost'])

export class HubVoice {
  readonly #lanes: HubLanes
  readonly #codec: Codec
  #bytes = new Uint8Array(SCRATCH)
  #words = new Int32Array(this.#bytes.buffer)

  constructor(lanes: HubLanes, codec: Codec) {
    this.#lanes = lanes
    this.#codec = codec
  }

  /** A frame of `length` bytes, the last word among them, which becomes `last`. */
  pass(thread: number, bytes: Uint8Array, at: number, length: number, last: number, system: boolean): void {
    this.#reserve(length)
    this.#bytes.set(bytes.subarray(at, at + length))
    this.#words[0] = length
    this.#words[(length - 4) >> 2] = last
    this.#lanes.post(thread, this.#bytes, length, system, true)
    this.#shrink()
  }

  /** A call (core/thread/thread-calls.ts) that no other thread may make, to all threads. */
  tellAll(operation: CallName, args: unknown): void {
    const lanes = this.#lanes
    for (let thread = 0; thread < lanes.lives; thread++) if (!lanes.gone(thread)) this.tell(thread, operation, args)
  }
  /** The same to one. */
  tell(thread: number, operation: CallName, args: unknown, as = HUB): void {
    const length = this.#write(operation, this.#codec.pack(args), as)
    if (LAST_WORDS.has(operation)) this.#lanes.barrier(thread)
    this.#lanes.post(thread, this.#bytes, length, true)
    this.#shrink()
  }
  /** The same in the name of a thread here, to one other; `send`: where that is of another node. */
  tellAs(as: number, thread: number, operation: CallName, args: unknown, send: Receive, ask = -1): void {
    if (thread < FIRST_FAR) return this.tell(thread, operation, args, as)
    const length = this.#write(operation, this.#codec.packWire(args), thread | SYSTEM_BIT)
    this.#words[5] = ask
    send(this.#bytes, this.#words, 0, length, as)
    this.#shrink()
  }
  /** Gives the length of the frame, its last word included. */
  #write(operation: CallName, { bytes, start, end }: Packed, last: number): number {
    const at = frame.HEADER_WORDS * 4
    const length = (at + end - start + 3) & ~3
    this.#reserve(length + 4)
    const words = this.#words
    words[0] = length + 4
    words[1] = frame.headWord(length - at - end + start, frame.CALL, 0, 0, 1, frame.PACKED)
    words[2] = words[3] = 0
    words[4] = callNames.indexOf(operation)
    words[5] = -1
    this.#bytes.set(bytes.subarray(start, end), at)
    words[length >> 2] = last
    return length + 4
  }

  #reserve(bytes: number): void {
    if (bytes > this.#bytes.length) this.#resize(2 ** Math.ceil(Math.log2(bytes)))
  }
  /** One large frame must not keep its memory. */
  #shrink(): void {
    if (this.#bytes.length > SCRATCH) this.#resize(SCRATCH)
  }
  #resize(size: number): void {
    this.#bytes = new Uint8Array(size)
    this.#words = new Int32Array(this.#bytes.buffer)
  }
}
