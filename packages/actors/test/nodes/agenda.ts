// What is due in virtual time, as a binary heap: a start of 1,000 nodes has a million things on their way.
//
// Invariant: of two that are due at one time, the one that was added first comes first.
export interface Due {
  readonly at: number
  readonly order: number
  readonly run: () => void
}
const isBefore = (a: Due, b: Due): boolean => a.at < b.at || (a.at === b.at && a.order < b.order)

export class Agenda {
  readonly #heap: Due[] = []
  #order = 0

  add(at: number, run: () => void): void {
    const heap = this.#heap
    const due = { at, order: ++this.#order, run }
    let place = heap.length
    for (; place > 0 && isBefore(due, heap[(place - 1) >> 1]!); place = (place - 1) >> 1)
      heap[place] = heap[(place - 1) >> 1]!
    heap[place] = due
  }
  /** Takes out the next one, if it is due by then. */
  take(until: number): Due | undefined {
    const heap = this.#heap
    const next = heap[0]
    if (next === undefined || next.at > until) return undefined
    const last = heap.pop()!
    let place = 0
    for (let child = 1; child < heap.length; child = 2 * place + 1) {
      if (child + 1 < heap.length && isBefore(heap[child + 1]!, heap[child]!)) child++
      if (isBefore(last, heap[child]!)) break
      heap[place] = heap[child]!
      place = child
    }
    if (last !== next) heap[place] = last
    return next
  }
}
