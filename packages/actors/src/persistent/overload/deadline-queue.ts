// A queue that gives both its oldest entry and the one with the earliest deadline. Of equal deadlines, the older is first.
//
// Invariant: removed entries stay in the heap and the ring until they reach the front, where there is never one.
import { RingQueue } from '../../core/turns/queues/ring-queue.ts'

export interface Place<T> {
  readonly queue: DeadlineQueue<T>
  readonly value: T
  readonly until: number
  readonly number: number
  isRemoved: boolean
}

const isBefore = <T>(a: Place<T>, b: Place<T>): boolean =>
  a.until === b.until ? a.number < b.number : a.until < b.until

export class DeadlineQueue<T> {
  size = 0
  readonly #heap: Place<T>[] = []
  readonly #arrivals = new RingQueue<Place<T>>(1)
  #added = 0

  get earliest(): Place<T> | undefined {
    return this.#heap[0]
  }
  get oldest(): Place<T> | undefined {
    return this.#arrivals.count === 0 ? undefined : this.#arrivals.at(0)
  }

  add(value: T, until: number): Place<T> {
    const place = { queue: this, value, until, number: this.#added++, isRemoved: false }
    const heap = this.#heap
    let at = heap.length
    for (; at > 0 && isBefore(place, heap[(at - 1) >> 1]!); at = (at - 1) >> 1) heap[at] = heap[(at - 1) >> 1]!
    this.#arrivals.push((heap[at] = place))
    this.size++
    return place
  }
  remove(place: Place<T>): void {
    place.isRemoved = true
    this.size--
    while (this.oldest?.isRemoved === true) this.#arrivals.shift()
    while (this.earliest?.isRemoved === true) this.#removeEarliest()
  }

  #removeEarliest(): void {
    const heap = this.#heap
    const last = heap.pop()!
    if (heap.length === 0) return
    let at = 0
    for (let child = 1; child < heap.length; at = child, child = 2 * at + 1) {
      if (child + 1 < heap.length && isBefore(heap[child + 1]!, heap[child]!)) child++
      if (!isBefore(heap[child]!, last)) break
      heap[at] = heap[child]!
    }
    heap[at] = last
  }
}
