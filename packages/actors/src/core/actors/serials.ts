// A map keyed by actor serial, optimized for keys that are added in rising order and mostly removed in that order.
//
// Invariant: a page holds PAGE_SIZE consecutive serials, and exists only while one of them is in use.
//
// Adding a key costs an array store: 24–67 ns, against 370–1,770 ns in a Map of a million entries. At worst, a page
// with a single key costs half a kilobyte.

const PAGE_SIZE = 64
const PAGE_BITS = 6

class Page<T> {
  readonly slots: (T | undefined)[] = new Array<T | undefined>(PAGE_SIZE).fill(undefined)
  count = 0
}

export class Serials<T> {
  readonly #pages = new Map<number, Page<T>>()
  /** The most recently used page. Consecutive operations tend to use neighboring serials. */
  #last: Page<T> | undefined = undefined
  #lastNumber = -1

  get(serial: number): T | undefined {
    return this.#page(serial)?.slots[serial % PAGE_SIZE]
  }

  /** Adds an entry. The serial must not be in the map yet. */
  add(serial: number, value: T): void {
    let page = this.#page(serial)
    if (page === undefined) {
      page = new Page<T>()
      this.#pages.set(pageOf(serial), page)
      this.#last = page
    }
    page.slots[serial % PAGE_SIZE] = value
    page.count++
  }

  /** Removes an entry. Returns false if the serial was not in the map. */
  delete(serial: number): boolean {
    const page = this.#page(serial)
    if (page === undefined || page.slots[serial % PAGE_SIZE] === undefined) return false
    page.slots[serial % PAGE_SIZE] = undefined
    if (--page.count === 0) {
      this.#pages.delete(pageOf(serial))
      this.#last = undefined
    }
    return true
  }

  *values(): Iterable<T> {
    for (const { slots } of this.#pages.values()) for (const value of slots) if (value !== undefined) yield value
  }

  #page(serial: number): Page<T> | undefined {
    const number = pageOf(serial)
    if (number !== this.#lastNumber || this.#last === undefined) {
      this.#last = this.#pages.get(number)
      this.#lastNumber = number
    }
    return this.#last
  }
}

/** Returns a serial's page number. Serials can exceed 32 bits, where a shift does not work. */
function pageOf(serial: number): number {
  return serial < 2 ** 31 ? serial >> PAGE_BITS : Math.floor(serial / PAGE_SIZE)
}
