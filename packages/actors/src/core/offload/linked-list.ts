// A doubly linked list whose entries hold their own links. Unlike a Set, which would cost a sixth of a small run, it
// allocates nothing.

/** An entry is in one list at most. */
export interface Linked<T> {
  previous: T | undefined
  next: T | undefined
}

export class LinkedList<T extends Linked<T>> {
  first: T | undefined = undefined
  last: T | undefined = undefined
  size = 0

  push(entry: T): void {
    this.#link(entry, this.last, undefined)
  }
  unshift(entry: T): void {
    this.#link(entry, undefined, this.first)
  }
  #link(entry: T, previous: T | undefined, next: T | undefined): void {
    entry.previous = previous
    entry.next = next
    if (previous === undefined) this.first = entry
    else previous.next = entry
    if (next === undefined) this.last = entry
    else next.previous = entry
    this.size++
  }
  remove(entry: T): void {
    const { previous, next } = entry
    if (previous === undefined) this.first = next
    else previous.next = next
    if (next === undefined) this.last = previous
    else next.previous = previous
    entry.previous = entry.next = undefined
    this.size--
  }
  toArray(): T[] {
    const entries: T[] = []
    for (let entry = this.first; entry !== undefined; entry = entry.next) entries.push(entry)
    return entries
  }
}
