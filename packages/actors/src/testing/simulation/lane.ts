// A simulated lane, which copies frames from one thread to another. Like a real one it has a system and a user queue.
//
// Invariants:
// - Frames of one queue arrive in the order in which they were posted.
// - A system frame may overtake user frames, but no later frame overtakes it.
// - No frame overtakes the frames before a barrier.
// - A user frame that exceeds the limits is refused, unless the user queue is empty.
import type { MessageBudget } from '../../core/message-budget.ts'

export interface SimFrame {
  readonly bytes: Uint8Array
  readonly words: Int32Array
  readonly at: number
}

export interface SimLaneLimits {
  readonly messages?: number
  readonly bytes: number
}

/**
 * The tiny delay that keeps a system message behind the user messages sent before an ordering barrier. At equal arrival
 * times, system messages come first.
 */
const TIE_BREAK_MS = 1e-6

export class SimLane {
  readonly #limits: SimLaneLimits
  protected readonly user: SimFrame[] = []
  protected readonly system: SimFrame[] = []
  /** The sending thread's account of message memory, to which this lane's queued user messages are charged. */
  budget: MessageBudget | undefined
  #userBytes = 0
  #lastUser = 0
  #lastSystem = 0
  /** The number of frames that the receiver has taken. */
  taken = 0
  /**
   * The last message that the sending thread has flushed to the receiver. It and all earlier ones survive the sender's
   * crash.
   */
  #lastPublished: SimFrame | undefined

  constructor(limits: SimLaneLimits) {
    this.#limits = limits
  }

  /**
   * Queues a copy of the frame to arrive at the time `at`, or later if ordering requires it. Returns false if it is
   * refused.
   */
  post(frame: Uint8Array, length: number, system: boolean, at: number, kept = false): boolean {
    const { messages = Infinity, bytes } = this.#limits
    const { user } = this
    if (!system && !kept && user.length > 0 && (user.length >= messages || this.#userBytes + length > bytes))
      return false
    const copy = frame.slice(0, length)
    const words = new Int32Array(copy.buffer)
    if (system) {
      this.#lastSystem = Math.max(at, this.#lastSystem)
      this.system.push({ bytes: copy, words, at: this.#lastSystem })
    } else {
      this.#lastUser = Math.max(at, this.#lastUser, this.#lastSystem)
      this.user.push({ bytes: copy, words, at: this.#lastUser })
      this.#userBytes += length
      this.budget?.addOffHeapBytes(length)
    }
    return true
  }

  /** Makes all later frames arrive after all frames posted so far. */
  barrier(): void {
    this.#lastSystem = Math.max(this.#lastSystem, this.#lastUser + TIE_BREAK_MS)
  }

  /** The arrival time of the next message, or Infinity if this queue between two threads is empty. */
  get next(): number {
    return Math.min(this.system[0]?.at ?? Infinity, this.user[0]?.at ?? Infinity)
  }
  get bytes(): number {
    return this.#userBytes
  }
  get size(): number {
    return this.system.length + this.user.length
  }

  /** Removes and returns the next frame, if it has arrived by `now`. */
  take(now: number): SimFrame | undefined {
    const queue = (this.system[0]?.at ?? Infinity) <= (this.user[0]?.at ?? Infinity) ? this.system : this.user
    if (queue.length === 0 || queue[0]!.at > now) return undefined
    const frame = queue.shift()!
    this.taken++
    if (queue !== this.user) return frame
    this.#userBytes -= frame.bytes.length
    this.budget?.addOffHeapBytes(-frame.bytes.length)
    return frame
  }

  /** Removes and yields all frames, including those that have not arrived yet. */
  *takeAll(): Iterable<SimFrame> {
    for (let frame = this.take(Infinity); frame !== undefined; frame = this.take(Infinity)) yield frame
  }

  /** Marks all posted messages as flushed to the receiver, so that they survive a crash of the sending thread. */
  publish(): void {
    this.#lastPublished = this.#newest
  }
  get #newest(): SimFrame | undefined {
    const [user, system] = [this.user.at(-1), this.system.at(-1)]
    return (system?.at ?? -1) > (user?.at ?? -1) ? system : user
  }

  /** Simulates a crash of the sending thread: drops the newest unflushed messages until at most `kept` remain. */
  cut(kept: number): void {
    while (this.size > kept && this.#newest !== this.#lastPublished) {
      const last = (queue: SimFrame[]): number => queue.at(-1)?.at ?? -1
      if (last(this.system) > last(this.user)) this.system.pop()
      else this.user.pop()
    }
  }
}
