// Caches the first rows of a sorted range, and reads ahead as they are used up. So a backlog needs little memory, and
// no turn waits for a read.
//
// Invariant: `rows` has exactly the rows of the range up to `#bound`, including changes that are not stored yet.

/** How many rows one read fetches. The window holds up to twice as many. */
export const PAGE_ROWS = 256

export type NamedRow<T> = readonly [name: string, value: T]
/** Reads up to `limit` rows after a name, with all changes so far, and calls `done` later. */
export type ReadRows<T> = (after: string, limit: number, done: (rows: NamedRow<T>[]) => void) => void

export class RowWindow<T> {
  readonly rows: NamedRow<T>[] = []
  readonly #read: ReadRows<T>
  /** The name after which the store may have more rows. Undefined if it has none. */
  #bound: string | undefined
  /** While a read is under way: the changes that it may not see. */
  #unseen: Map<string, T | null> | undefined

  /** The range starts after the name `after`. Pass undefined if it is known to be empty. */
  constructor(read: ReadRows<T>, after: string | undefined) {
    this.#read = read
    this.#bound = after
  }

  /** True if the range's first row is not known yet. */
  get isLoading(): boolean {
    return this.rows.length === 0 && this.#bound !== undefined
  }

  /** True if `rows` has the whole range. */
  get isComplete(): boolean {
    return this.#bound === undefined
  }

  /** Notes that a row has been written, or with null that it has left the range. */
  set(name: string, value: T | null): void {
    const { rows } = this
    if (this.#bound !== undefined && name > this.#bound) return void this.#unseen?.set(name, value)
    const at = this.#positionOf(name)
    rows.splice(at, Number(rows[at]?.[0] === name), ...(value === null ? [] : [[name, value] as const]))
    // a read under way continues from the bound, so that must not move
    if (rows.length <= 2 * PAGE_ROWS || this.#unseen !== undefined) return
    rows.length = 2 * PAGE_ROWS
    this.#bound = rows.at(-1)![0]
  }

  /** Starts a read if less than a page is left. */
  fill(): void {
    if (this.#bound === undefined || this.#unseen !== undefined || this.rows.length >= PAGE_ROWS) return
    const unseen = (this.#unseen = new Map<string, T | null>())
    this.#read(this.#bound, PAGE_ROWS, page => {
      this.#unseen = undefined
      this.#bound = page[PAGE_ROWS - 1]?.[0]
      this.rows.push(...page)
      for (const [name, value] of unseen) this.set(name, value)
    })
  }

  #positionOf(name: string): number {
    let [low, high] = [0, this.rows.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.rows[middle]![0] < name) low = middle + 1
      else high = middle
    }
    return low
  }
}
