// Finds the heaviest actors or actor pairs in bounded memory, with the Space-Saving algorithm (Metwally, Agrawal & El
// Abbadi, ICDT 2005) and decaying weights.
//
// Invariants:
// - At most `size` entries are kept. Every item with more than 1/`size` of the total weight is among them.
// - A new item replaces the lightest entry, and takes its weight as `excess`. Unless entries are dropped, the true
//   weight lies between `weight - excess` and `weight`.
// - Adding allocates nothing: entries are rows of parallel arrays in a chained hash table.
import type { Address } from '../actors/address.ts'

const NONE = -1
/** The prime multipliers for Fibonacci hashing, one for each address of a pair. */
const FIRST_MULTIPLIER = 0x9e3779b1
const SECOND_MULTIPLIER = 0x85ebca6b

export class HeavyHitters {
  readonly #size: number
  readonly #mask: number
  /** The first row of each hash bucket's chain. `#next` has each row's successor. */
  readonly #first: Int16Array
  readonly #next: Int16Array
  readonly #firstAddresses: (Address | undefined)[]
  readonly #secondAddresses: (Address | undefined)[]
  readonly #weights: Float64Array
  readonly #excess: Float64Array
  count = 0
  /** The decayed total weight of all added items, including evicted ones. */
  total = 0

  /** `size` is the maximum number of tracked entries: a power of two, at most 16,384. */
  constructor(size: number) {
    this.#size = size
    this.#mask = size * 2 - 1
    this.#first = new Int16Array(size * 2).fill(NONE)
    this.#next = new Int16Array(size).fill(NONE)
    this.#firstAddresses = new Array<Address | undefined>(size).fill(undefined)
    this.#secondAddresses = new Array<Address | undefined>(size).fill(undefined)
    this.#weights = new Float64Array(size)
    this.#excess = new Float64Array(size)
  }

  add(first: Address, second: Address | undefined, weight: number): void {
    this.total += weight
    const hash = this.#hash(first, second)
    for (let row = this.#first[hash]!; row !== NONE; row = this.#next[row]!) {
      if (!this.#firstAddresses[row]!.equals(first) || !same(this.#secondAddresses[row], second)) continue
      this.#weights[row]! += weight
      // Store the newest Address object, since it has the most recent location of its actor.
      this.#firstAddresses[row] = first
      this.#secondAddresses[row] = second
      return
    }
    const full = this.count === this.#size
    const row = full ? this.#lightest() : this.count++
    const inherited = full ? this.#weights[row]! : 0
    if (full) this.#unchain(row)
    this.#firstAddresses[row] = first
    this.#secondAddresses[row] = second
    this.#weights[row] = inherited + weight
    this.#excess[row] = inherited
    this.#next[row] = this.#first[hash]!
    this.#first[hash] = row
  }

  /** Multiplies all weights by `share`. */
  decay(share: number): void {
    this.total *= share
    for (let row = 0; row < this.count; row++) {
      this.#weights[row]! *= share
      this.#excess[row]! *= share
    }
  }

  /**
   * Calls `predicate` with each tracked actor or pair and a lower bound of its weight (load or message count), and
   * drops the entries for which it returns false.
   */
  keep(predicate: (first: Address, second: Address | undefined, weight: number) => boolean): void {
    for (let row = this.count - 1; row >= 0; row--) {
      if (predicate(this.#firstAddresses[row]!, this.#secondAddresses[row], this.#weights[row]! - this.#excess[row]!))
        continue
      this.#unchain(row)
      const last = --this.count
      if (row !== last) this.#shift(last, row)
      this.#firstAddresses[last] = this.#secondAddresses[last] = undefined
    }
  }

  #lightest(): number {
    const weights = this.#weights
    let lightest = 0
    for (let row = 1; row < this.#size; row++) if (weights[row]! < weights[lightest]!) lightest = row
    return lightest
  }

  #shift(from: number, to: number): void {
    this.#unchain(from)
    this.#firstAddresses[to] = this.#firstAddresses[from]
    this.#secondAddresses[to] = this.#secondAddresses[from]
    this.#weights[to] = this.#weights[from]!
    this.#excess[to] = this.#excess[from]!
    const hash = this.#hash(this.#firstAddresses[to]!, this.#secondAddresses[to])
    this.#next[to] = this.#first[hash]!
    this.#first[hash] = to
  }
  #unchain(row: number): void {
    const hash = this.#hash(this.#firstAddresses[row]!, this.#secondAddresses[row])
    if (this.#first[hash] === row) {
      this.#first[hash] = this.#next[row]!
      return
    }
    let before = this.#first[hash]!
    while (this.#next[before] !== row) before = this.#next[before]!
    this.#next[before] = this.#next[row]!
  }
  #hash(first: Address, second: Address | undefined): number {
    let hash = Math.imul(first.serial + (first.birth << 20), FIRST_MULTIPLIER)
    if (second !== undefined) hash ^= Math.imul(second.serial + (second.birth << 20), SECOND_MULTIPLIER)
    return (hash ^ (hash >>> 15)) & this.#mask
  }
}

function same(a: Address | undefined, b: Address | undefined): boolean {
  return a === undefined || b === undefined ? a === b : a.equals(b)
}
