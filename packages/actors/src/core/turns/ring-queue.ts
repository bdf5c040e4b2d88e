// A FIFO queue in a growing ring buffer, so that `push` and `shift` normally allocate nothing.
//
// Invariants:
// - The buffer's length is a power of two.
// - Unused slots are undefined, so the queue keeps no removed item alive.

export class RingQueue<T> {
  #slots: (T | undefined)[]
  #first = 0
  count = 0

  /** `capacity` must be a power of two. */
  constructor(capacity: number) {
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

  /** Takes the oldest item. The queue must not be empty. */
  shift(): T {
    const slots = this.#slots
    const item = slots[this.#first]!
    slots[this.#first] = undefined
    this.#first = (this.#first + 1) & (slots.length - 1)
    this.count--
    return item
  }

  /** Returns the item at position `index`, where 0 is the oldest. */
  at(index: number): T {
    return this.#slots[(this.#first + index) & (this.#slots.length - 1)]!
  }

  #grow(): void {
    const grown = new Array<T | undefined>(this.#slots.length * 2).fill(undefined)
    for (let index = 0; index < this.count; index++) grown[index] = this.at(index)
    this.#slots = grown
    this.#first = 0
  }
}
