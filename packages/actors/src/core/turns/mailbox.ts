// The messages that wait for one actor: a growing ring of slots, four to a message (head, from, argument, bytes), so
// that a message costs no object of its own. An idle actor has no mailbox: they are pooled by the thread.
//
// Invariants: slots outside [head, head + count) are undefined, so nothing is kept alive; `bytes` is the sum of the
// waiting messages' bytes. The bounds are the cell's to check, before `push`.
import type { From } from '../actors/ask.ts'

/** A message taken out of a mailbox: whoever takes it gives the object that it is written to. */
export interface Taken {
  head: number
  from: From
  argument: unknown
}

const STRIDE = 4
const SMALLEST = 4 * STRIDE

export class Mailbox {
  #slots: unknown[] = new Array<unknown>(SMALLEST).fill(undefined)
  #first = 0
  #mask = SMALLEST - 1
  count = 0
  bytes = 0

  push(head: number, from: From, argument: unknown, bytes: number): void {
    if (this.count * STRIDE > this.#mask) this.#grow()
    const slots = this.#slots
    const at = (this.#first + this.count * STRIDE) & this.#mask
    slots[at] = head
    slots[at + 1] = from
    slots[at + 2] = argument
    slots[at + 3] = bytes
    this.count++
    this.bytes += bytes
  }

  /** Takes the oldest message into `into`; there must be one. */
  take(into: Taken): void {
    const slots = this.#slots
    const at = this.#first
    into.head = slots[at] as number
    into.from = slots[at + 1] as From
    into.argument = slots[at + 2]
    this.bytes -= slots[at + 3] as number
    slots[at + 1] = undefined
    slots[at + 2] = undefined
    this.#first = (at + STRIDE) & this.#mask
    this.count--
  }

  /** The head of the oldest message; there must be one. */
  peek(): number {
    return this.#slots[this.#first] as number
  }
  /** The sender of the oldest message; there must be one. */
  peekFrom(): From {
    return this.#slots[this.#first + 1] as From
  }

  /** Whether the test holds for any message. `index` counts the messages ahead of it. */
  some(test: (argument: unknown, from: From, index: number) => boolean): boolean {
    for (let index = 0; index < this.count; index++) {
      const at = (this.#first + index * STRIDE) & this.#mask
      if (test(this.#slots[at + 2], this.#slots[at + 1] as From, index)) return true
    }
    return false
  }

  /** Whether it is small enough to be kept in a pool. */
  get small(): boolean {
    return this.#mask < 64 * SMALLEST
  }

  #grow(): void {
    const old = this.#slots
    const size = old.length
    const first = this.#first
    const grown = new Array<unknown>(size * 2).fill(undefined)
    for (let i = 0; i < size; i++) grown[i] = old[(first + i) & (size - 1)]
    this.#slots = grown
    this.#first = 0
    this.#mask = size * 2 - 1
  }
}
