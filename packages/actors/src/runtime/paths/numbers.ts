// The last sequence numbers that a thread has received from each remote thread that has, or had, a path to it. A frame
// that may arrive by both routes is numbered within its sender, receiver and class (user or system).
//
// Invariants:
// - The next frame is accepted from whichever route brings it first. Duplicates are dropped, and an early frame waits
//   in its path.
// - Sequence numbers wrap at 2^32.
// - A number is stored before its frame is delivered. So after this thread's loss, the hub never forwards a frame that
//   may have been handled.
import { type PathMemory, ROW_WORDS } from './memory.ts'

export class SequenceNumbers {
  readonly #rows: Int32Array
  /** Maps each remote thread to the index of its row in the table of last received sequence numbers. */
  readonly #at = new Map<number, number>()
  readonly #free: number[] = []

  constructor({ rows }: PathMemory) {
    this.#rows = rows
    for (let at = rows.length - ROW_WORDS; at >= 0; at -= ROW_WORDS) this.#free.push(at)
  }

  /** Starts tracking the sequence numbers of a remote thread that is about to connect. False if the table is full. */
  register(from: number): boolean {
    if (this.#at.has(from)) return true
    const at = this.#free.pop()
    if (at === undefined) return false
    this.#at.set(from, at)
    this.#rows.set([from, 0, 0], at)
    return true
  }
  knows(from: number): boolean {
    return this.#at.has(from)
  }
  /** Stops tracking the sequence numbers of a remote thread whose node is down. */
  forget(from: number): void {
    const at = this.#at.get(from)
    if (at === undefined) return
    this.#at.delete(from)
    this.#rows[at] = 0
    this.#free.push(at)
  }

  /** Returns a frame's distance from the last accepted frame: 1 for the next frame, less for a duplicate. */
  ahead(from: number, system: boolean, number: number): number {
    const at = this.#at.get(from)
    return at === undefined ? 1 : (number - this.#rows[at + (system ? 2 : 1)]!) | 0
  }
  take(from: number, system: boolean, number: number): void {
    const at = this.#at.get(from)
    if (at !== undefined) this.#rows[at + (system ? 2 : 1)] = number
  }
}

/**
 * The last sequence numbers that a dead thread had accepted from each remote thread. Only later frames are rerouted.
 */
export class LastSequenceNumbers {
  readonly #taken = new Map<number, readonly [user: number, system: number]>()

  constructor({ rows }: PathMemory) {
    for (let at = 0; at < rows.length; at += ROW_WORDS) {
      if (rows[at] !== 0) this.#taken.set(rows[at]!, [rows[at + 1]!, rows[at + 2]!])
    }
  }
  has(from: number, system: boolean, number: number): boolean {
    const last = this.#taken.get(from)?.[system ? 1 : 0]
    return last !== undefined && ((number - last) | 0) <= 0
  }

  forgetThreads(threads: ReadonlySet<number>): void {
    for (const thread of this.#taken.keys()) if (threads.has(thread)) this.#taken.delete(thread)
  }
}
