// A FIFO queue of frames that a move holds back. The oldest are objects of their own, and any further ones are packed.
//
// Invariant: `front` is empty only if the whole queue is.
import type { MessageBudget } from '../message-budget.ts'
import { PackedQueue, type PackedRecord } from '../packed-queue.ts'
import { SHARES } from '../platform.ts'
import { bodyAt } from './body.ts'
import { type HeldFrame, wordsOf } from './frame.ts'

const MAX_UNPACKED_FRAMES = 256
/** The heap overhead of a frame that is kept as an object of its own. */
const FRAME_HEAP_BYTES = 200

export class FrameQueue {
  readonly front: HeldFrame[]
  /** The total length of the frames. */
  bytes = 0
  readonly #budget: MessageBudget | undefined
  #packedFrames: PackedQueue<HeldFrame> | undefined = undefined

  /** Creates a queue whose frames count against the memory `budget`, if given. Then empty it before dropping it. */
  constructor(budget?: MessageBudget, front: HeldFrame[] = []) {
    this.#budget = budget
    this.front = front
  }

  get count(): number {
    return this.front.length + (this.#packedFrames?.count ?? 0)
  }
  push(frame: HeldFrame): void {
    this.bytes += frame.length
    if (this.front.length < MAX_UNPACKED_FRAMES) return this.#pushUnpacked(frame)
    this.#packedFrames ??= new PackedQueue(this.#budget)
    // A frame that refers to `shared` buffers is queued as an object, as a copy of its bytes would not keep them alive.
    if (frame[bodyAt(wordsOf(frame)).body] === SHARES) this.#packedFrames.push(undefined, frame)
    else this.#packedFrames.push({ bytes: frame, start: 0, end: frame.length }, undefined)
  }
  #pushUnpacked(frame: HeldFrame): void {
    this.front.push(frame)
    this.#budget?.addHeapBytes(FRAME_HEAP_BYTES)
    this.#budget?.addPackedBytes(frame.length)
  }

  /** Removes and returns up to `count` of the oldest frames, but only from the unpacked ones in `front`. */
  take(count: number): HeldFrame[] {
    const frames = this.front.splice(0, count)
    const length = frames.reduce((sum, frame) => sum + frame.length, 0)
    this.bytes -= length
    this.#budget?.addHeapBytes(-FRAME_HEAP_BYTES * frames.length)
    this.#budget?.addPackedBytes(-length)
    while (this.#packedFrames?.count && this.front.length < MAX_UNPACKED_FRAMES)
      this.#pushUnpacked(frameOf(this.#packedFrames.shift()))
    return frames
  }
  /** Removes and yields the oldest `count` frames, or else all, including those that are added meanwhile. */
  *drain(count = Infinity): Generator<HeldFrame> {
    while (count > 0 && this.front.length > 0) {
      const frames = this.take(count)
      count -= frames.length
      yield* frames
    }
  }
  *values(): Generator<HeldFrame> {
    yield* this.front
    for (const record of this.#packedFrames ?? []) yield frameOf(record)
  }
}

const frameOf = ({ bytes, start, end, object }: PackedRecord<HeldFrame>): HeldFrame =>
  object ?? bytes.subarray(start, end)
