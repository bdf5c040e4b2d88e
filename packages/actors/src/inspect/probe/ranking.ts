// Keeps the items with the highest scores out of many, in memory that is bounded by their number.

export class Ranking<T> {
  readonly #limit: number
  #entries: (readonly [score: number, item: T])[] = []
  /** The score that an item must exceed, once `#limit` better ones are known. */
  #floor = -Infinity

  constructor(limit: number) {
    this.#limit = limit
  }

  add(score: number, item: T): void {
    if (score > this.#floor && this.#entries.push([score, item]) >= 2 * this.#limit) this.#trim()
  }
  /** The best items, the highest score first. Among equals, the first that was added. */
  get items(): T[] {
    this.#trim()
    return this.#entries.map(([, item]) => item)
  }
  #trim(): void {
    this.#entries = this.#entries.toSorted((a, b) => b[0] - a[0]).slice(0, this.#limit)
    if (this.#entries.length === this.#limit) this.#floor = this.#entries.at(-1)![0]
  }
}
