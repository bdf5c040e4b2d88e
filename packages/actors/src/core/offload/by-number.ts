// A table of entries whose numbers count up, and which leave soon.
//
// A Map in such use is rebuilt all the time, and each of its old tables points to the next. So the garbage collector
// moves all their entries to the old generation, which costs more than a small run.

/** Beyond this many entries, they stay long anyway. */
const MAX_SLOTS = 1024

export class ByNumber<T extends { readonly number: number }> {
  size = 0
  /** The latest entries, each at its number modulo the length, which is a power of two. */
  #slots: (T | undefined)[] = [undefined]
  /** The entries that have stayed until their slot was needed. */
  #older: Map<number, T> | undefined = undefined

  /** The entry's number must be new. */
  add(entry: T): void {
    const slots = this.#slots
    if (++this.size > slots.length && slots.length < MAX_SLOTS) {
      this.#slots = Array.from({ length: 4 * slots.length })
      for (const kept of slots) if (kept !== undefined) this.#slots[kept.number & (this.#slots.length - 1)] = kept
    }
    const at = entry.number & (this.#slots.length - 1)
    const older = this.#slots[at]
    if (older !== undefined) (this.#older ??= new Map()).set(older.number, older)
    this.#slots[at] = entry
  }
  get(number: number): T | undefined {
    const entry = this.#slots[number & (this.#slots.length - 1)]
    return entry?.number === number ? entry : this.#older?.get(number)
  }
  delete(number: number): void {
    const at = number & (this.#slots.length - 1)
    if (this.#slots[at]?.number === number) this.#slots[at] = undefined
    else if (this.#older?.delete(number) !== true) return
    this.size--
  }
  /** Yields the oldest entry first, and skips those that are deleted meanwhile. */
  *[Symbol.iterator](): Iterator<T> {
    const entries = [...(this.#older?.values() ?? []), ...this.#slots.filter(entry => entry !== undefined)]
    for (const entry of entries.sort((a, b) => a.number - b.number)) if (this.get(entry.number) === entry) yield entry
  }
}
