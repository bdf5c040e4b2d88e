// A seeded random number generator: sfc32, the Small Fast Counter of Chris Doty-Humphrey (PractRand). Its 128 bits of
// state are a counter and three words. Every random choice of a simulation comes from here.
//
// Invariant: a seed gives the same numbers on every machine, because only integers and one exact division are used.
const WARM_UP = 12

export class Random {
  #a: number
  #b: number
  #c = 0
  #counter = 1

  /** `seed` can be any number. Its integer part, up to 2^53, determines the sequence. */
  constructor(seed: number) {
    this.#a = seed | 0
    this.#b = Math.floor(seed / 2 ** 32) | 0
    for (let i = 0; i < WARM_UP; i++) this.word()
  }

  /** 32 random bits, unsigned. */
  word(): number {
    const sum = (this.#a + this.#b + this.#counter) | 0
    this.#counter = (this.#counter + 1) | 0
    this.#a = this.#b ^ (this.#b >>> 9)
    this.#b = (this.#c + (this.#c << 3)) | 0
    this.#c = (((this.#c << 21) | (this.#c >>> 11)) + sum) | 0
    return sum >>> 0
  }
  /** Returns a number in [0, 1). */
  unit(): number {
    return this.word() / 2 ** 32
  }
  /** Returns an integer in [0, end). */
  below(end: number): number {
    return Math.floor(this.unit() * end)
  }
  /**
   * Returns a delay in [0, longest) with a long tail, like real delays: the median is 1.6% and the mean 14% of
   * `longest`.
   */
  delay(longest: number): number {
    const unit = this.unit()
    const cube = unit * unit * unit
    return cube * cube * longest
  }
}
