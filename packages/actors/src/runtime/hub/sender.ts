// Writes frames from the hub to the threads of its process: frames of other nodes, and the hub's own calls.
//
// Invariants:
// - Each frame has a trailing word, which names its sender or marks it as returned (runtime/lanes/remote-lanes.ts).
// - No frame is refused. Flow control is up to the caller (hub.ts).
// - The notice that a thread or node is lost follows all frames that were forwarded from it.
import { type CallName, callNames } from '../../core/thread/call-table.ts'
import * as frame from '../../core/frames/frame.ts'
import { HUB } from '../../core/peers/thread-ids.ts'
import { FIRST_REMOTE_THREAD, type Packed } from '../../core/platform.ts'
import type { Codec } from '../codec/codec.ts'
import { SYSTEM_BIT } from '../lanes/remote-lanes.ts'
import type { Receive } from '../lanes/lane.ts'
import type { HubLanes } from './hub.ts'

const INITIAL_BUFFER_BYTES = 64 * 1024
/** The calls that report a loss. No frame from the lost thread or node may be read after them. */
const LOSS_NOTICES = new Set<CallName>(['nodeDown', 'farLost'])

export class HubSender {
  readonly #lanes: HubLanes
  readonly #codec: Codec
  #bytes = new Uint8Array(INITIAL_BUFFER_BYTES)
  #words = new Int32Array(this.#bytes.buffer)

  constructor(lanes: HubLanes, codec: Codec) {
    this.#lanes = lanes
    this.#codec = codec
  }

  /**
   * Posts a frame of `length` bytes to a thread, and replaces its trailing word, which `length` includes, by `last`.
   */
  pass(thread: number, bytes: Uint8Array, at: number, length: number, last: number, system: boolean): void {
    this.#reserve(length)
    this.#bytes.set(bytes.subarray(at, at + length))
    this.#words[0] = length
    this.#words[(length - 4) >> 2] = last
    this.#lanes.post(thread, this.#bytes, length, system, true)
    this.#shrink()
  }

  /** Sends all local threads a system call, such as `nodeDown`, that only the hub (the networking thread) may make. */
  tellAll(operation: CallName, args: unknown): void {
    const lanes = this.#lanes
    for (let thread = 0; thread < lanes.lives; thread++) if (!lanes.gone(thread)) this.tell(thread, operation, args)
  }
  /** Sends a system call to one local thread. Its sender is `as`, by default the hub (the networking thread). */
  tell(thread: number, operation: CallName, args: unknown, as = HUB): void {
    const length = this.#write(operation, this.#codec.pack(args), as)
    if (LOSS_NOTICES.has(operation)) this.#lanes.barrier(thread)
    this.#lanes.post(thread, this.#bytes, length, true)
    this.#shrink()
  }
  /**
   * Sends a call to `thread`, with the local thread `as` as its sender. `send` carries the frame if the target is
   * remote.
   */
  tellAs(as: number, thread: number, operation: CallName, args: unknown, send: Receive, ask = -1): void {
    if (thread < FIRST_REMOTE_THREAD) return this.tell(thread, operation, args, as)
    const length = this.#write(operation, this.#codec.packWire(args), thread | SYSTEM_BIT)
    this.#words[5] = ask
    send(this.#bytes, this.#words, 0, length, as)
    this.#shrink()
  }
  /** Encodes a call into the buffer. Returns the frame's length, including its trailing word. */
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
  /** Releases the buffer if a large frame has grown it. */
  #shrink(): void {
    if (this.#bytes.length > INITIAL_BUFFER_BYTES) this.#resize(INITIAL_BUFFER_BYTES)
  }
  #resize(size: number): void {
    this.#bytes = new Uint8Array(size)
    this.#words = new Int32Array(this.#bytes.buffer)
  }
}
