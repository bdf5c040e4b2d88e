// A FIFO queue in a growing ring buffer, so that `push` and `shift` normally allocate nothing.
//
// Invariants:
// - The buffer's length is 0 or a power of two.
// - Unused slots are undefined, so the queue keeps no removed item alive.

const MIN_SLOTS = 8
const MAX_IDLE_SLOTS = 1024

export class RingQueue<T> {
  #slots: (T | undefined)[]
  readonly #shrinks: boolean
  #first = 0
  count = 0

  /** `capacity` is a power of two, or 0 for a queue that starts without a buffer and frees a large one when it is empty. */
  constructor(capacity: number) {
    this.#shrinks = capacity === 0
    this.#slots = new Array<T | undefined>(capacity).fill(undefined)
  }

  get capacity(): number {
    return this.#slots.length
  }

  push(item: T): void {
    if (this.count === this.#slots.length) this.#grow()
    this.#slots[(this.#first + this.count) & (this.#slots.length - 1)] = item
    this.count++
  }

  /** Adds an item at position `index`. It takes time in proportion to `index`. */
  insert(index: number, item: T): void {
    if (this.count === this.#slots.length) this.#grow()
    const mask = this.#slots.length - 1
    this.#first = (this.#first - 1) & mask
    for (let at = 0; at <= index; at++) this.#slots[(this.#first + at) & mask] = at < index ? this.at(at + 1) : item
    this.count++
  }

  /** Moves the newest item to the front of the queue. The queue must not be empty. */
  rotate(): void {
    const newest = this.at(--this.count)
    this.#slots[(this.#first + this.count) & (this.#slots.length - 1)] = undefined
    this.insert(0, newest)
  }

  /** Takes the oldest item. The queue must not be empty. */
  shift(): T {
    const slots = this.#slots
    const item = slots[this.#first]!
    slots[this.#first] = undefined
    this.#first = (this.#first + 1) & (slots.length - 1)
    if (--this.count === 0 && slots.length > MAX_IDLE_SLOTS && this.#shrinks) this.#slots = []
    return item
  }

  /** Returns the item at position `index`, where 0 is the oldest. */
  at(index: number): T {
    return this.#slots[(this.#first + index) & (this.#slots.length - 1)]!
  }

  replace(index: number, item: T): void {
    this.#slots[(this.#first + index) & (this.#slots.length - 1)] = item
  }

  #grow(): void {
    const grown = new Array<T | undefined>(this.#slots.length * 2 || MIN_SLOTS).fill(undefined)
    for (let index = 0; index < this.count; index++) grown[index] = this.at(index)
    this.#slots = grown
    this.#first = 0
  }
}
