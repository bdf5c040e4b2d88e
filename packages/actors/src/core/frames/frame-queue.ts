// A FIFO queue of frames that a move holds back. The oldest are objects of their own, and any further ones are packed.
//
// Invariant: `front` is empty only if the whole queue is.
import type { MessageBudget } from '../message-budget.ts'
import { OffHeapQueue, type OffHeapQueueRecord } from '../packed-queue.ts'
import { SHARES } from '../platform.ts'
import { bodyAt } from './body.ts'
import { type HeldFrame, wordsOf } from './frame.ts'

const MAX_FRAMES_KEPT_AS_OBJECTS = 256
/** The heap overhead of a frame that is kept as an object of its own. */
const FRAME_HEAP_BYTES = 200

export class FrameQueue {
  readonly front: HeldFrame[]
  /** The total length of the frames. */
  bytes = 0
  readonly #budget: MessageBudget | undefined
  #overflowFramesInBuffers: OffHeapQueue<HeldFrame> | undefined = undefined

  /** Creates a queue whose frames count against the memory `budget`, if given. Then empty it before dropping it. */
  constructor(budget?: MessageBudget, front: HeldFrame[] = []) {
    this.#budget = budget
    this.front = front
  }

  get count(): number {
    return this.front.length + (this.#overflowFramesInBuffers?.count ?? 0)
  }
  push(frame: HeldFrame): void {
    this.bytes += frame.length
    if (this.front.length < MAX_FRAMES_KEPT_AS_OBJECTS) return this.#pushFrameAsObject(frame)
    this.#overflowFramesInBuffers ??= new OffHeapQueue(this.#budget)
    // A frame that refers to `shared` buffers is queued as an object, as a copy of its bytes would not keep them alive.
    if (frame[bodyAt(wordsOf(frame)).body] === SHARES) this.#overflowFramesInBuffers.push(undefined, frame)
    else this.#overflowFramesInBuffers.push({ bytes: frame, start: 0, end: frame.length }, undefined)
  }
  #pushFrameAsObject(frame: HeldFrame): void {
    this.front.push(frame)
    this.#budget?.addHeapBytes(FRAME_HEAP_BYTES)
    this.#budget?.addOffHeapBytes(frame.length)
  }

  /** Removes and returns up to `count` of the oldest frames, but only from the unpacked ones in `front`. */
  take(count: number): HeldFrame[] {
    const frames = this.front.splice(0, count)
    const length = frames.reduce((sum, frame) => sum + frame.length, 0)
    this.bytes -= length
    this.#budget?.addHeapBytes(-FRAME_HEAP_BYTES * frames.length)
    this.#budget?.addOffHeapBytes(-length)
    while (this.#overflowFramesInBuffers?.count && this.front.length < MAX_FRAMES_KEPT_AS_OBJECTS)
      this.#pushFrameAsObject(frameOf(this.#overflowFramesInBuffers.shift()))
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
    for (const record of this.#overflowFramesInBuffers ?? []) yield frameOf(record)
  }
}

const frameOf = ({ bytes, start, end, object }: OffHeapQueueRecord<HeldFrame>): HeldFrame =>
  object ?? bytes.subarray(start, end)
