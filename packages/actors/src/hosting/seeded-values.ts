// The time, random numbers and ids of one turn of code that runs more than once.
//
// Invariants:
// - They depend only on the time, the seed, and how many of their kind the turn has read. Stored runs rely on how.
// - No value tells anything about the seed or another value.
import type { DeterministicGlobals, DeterministicTimeAndRandom } from '../core/platform.ts'

/** A turn's deterministic clock gains 1 ms per this many reads, so a loop that waits for the next millisecond ends. */
const CLOCK_READS_BEFORE_1_MS_ADVANCE = 10_000
/** The number of hexadecimal digits that fill the 52 bits of a double's fraction. */
const DOUBLE_MANTISSA_HEX_DIGITS = 13

export class SeededTimeAndRandom implements DeterministicTimeAndRandom {
  readonly #globals: DeterministicGlobals
  readonly #time: number
  readonly #seed: () => string
  #clockReadCount = 0
  #randomNumberCount = 0
  #uuidCount = 0

  /** Creates a turn's repeatable time and random values. `seed` is called only if it draws a number or a UUID. */
  constructor(globals: DeterministicGlobals, time: number, seed: () => string) {
    this.#globals = globals
    this.#time = time
    this.#seed = seed
  }

  now(): number {
    return Math.floor(this.#time) + Math.floor(this.#clockReadCount++ / CLOCK_READS_BEFORE_1_MS_ADVANCE)
  }

  random(): number {
    const digits = this.#globals.hash(`${this.#seed()} number ${this.#randomNumberCount++}`)
    return Number.parseInt(digits.slice(0, DOUBLE_MANTISSA_HEX_DIGITS), 16) / 16 ** DOUBLE_MANTISSA_HEX_DIGITS
  }

  /** Returns a version 4 UUID that follows from the seed, and so is the same in each replay. */
  uuid(): string {
    const digits = this.#globals.hash(`${this.#seed()} id ${this.#uuidCount++}`)
    const variant = '89ab'[Number.parseInt(digits.at(-1)!, 16) % 4]!
    return digits.replace(/^(.{8})(.{4})(.{3})(.{3})(.{12}).*/, `$1-$2-4$3-${variant}$4-$5`)
  }
}
