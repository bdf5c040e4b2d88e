// A gauge shows the threads of one process how full a channel is, so that `trySend` needs no answer from the home. It is
// four words in a hash table in shared memory, where a thread finds it by the channel's key:
//
//   0, 1  the key
//   2     the number of slots that were ever taken, and two flags. Any thread changes this word atomically
//   3     the slots in use at the home, less the taken slots that it knows of. Only the home writes this word
//
// Invariants:
// - Words 2 and 3 add up to the slots in use, including those whose values are on their way to the home.
// - Once a thread has polled, all threads take slots by word 2. Until then, the home only stores word 3.
// - A gauge exists from the moment that the first end leaves the home until no other local thread has one.
import { birthOf, type ChannelKey, serialHigh, serialOf } from '../../frames/channel-frame.ts'

const GAUGE_WORDS = 4
const BUCKET_WORDS = 16 * GAUGE_WORDS
/** The size of a process's table, in words. It has 262,144 gauges, and a channel that finds none free does without. */
export const GAUGE_TABLE_WORDS: number = 2 ** 14 * BUCKET_WORDS

const SERIAL = 1
const TAKEN = 2
const BASE = 3
const IS_CLOSED = 1
const IS_POLLED = 2
const COUNT_SHIFT = 2
/** The first word of a gauge that a thread is about to fill in. */
const RESERVED = -1

const tagOf = (key: ChannelKey): number => ((birthOf(key) + 1) << 4) | serialHigh(key)
function bucketOf(table: Int32Array, key: ChannelKey): number {
  const hash = Math.imul(serialOf(key) ^ Math.imul(birthOf(key), 0x85eb_ca6b), 0x9e37_79b1) >>> 12
  return (hash % (table.length / BUCKET_WORDS)) * BUCKET_WORDS
}
/** Reduces a sum of counts to a small signed number, since counts wrap at 30 bits. */
export const wrapped = (count: number): number => (count << COUNT_SHIFT) >> COUNT_SHIFT

export class Gauge {
  readonly #words: Int32Array
  readonly #at: number
  constructor(words: Int32Array, at: number) {
    this.#words = words
    this.#at = at
  }

  static open(table: Int32Array | undefined, key: ChannelKey, used: number): Gauge | undefined {
    if (table === undefined) return undefined
    for (let at = bucketOf(table, key), end = at + BUCKET_WORDS; at < end; at += GAUGE_WORDS) {
      if (table[at] !== 0 || Atomics.compareExchange(table, at, 0, RESERVED) !== 0) continue
      table[at + SERIAL] = serialOf(key)
      table[at + TAKEN] = 0
      table[at + BASE] = used
      Atomics.store(table, at, tagOf(key))
      return new Gauge(table, at)
    }
    return undefined
  }
  static find(table: Int32Array | undefined, key: ChannelKey): Gauge | undefined {
    if (table === undefined) return undefined
    for (let at = bucketOf(table, key), end = at + BUCKET_WORDS; at < end; at += GAUGE_WORDS)
      if (Atomics.load(table, at) === tagOf(key) && table[at + SERIAL] === (serialOf(key) | 0))
        return new Gauge(table, at)
    return undefined
  }
  release(): void {
    Atomics.store(this.#words, this.#at, 0)
  }

  get isPolled(): boolean {
    return (this.#words[this.#at + TAKEN]! & IS_POLLED) !== 0
  }
  markPolled(): void {
    if (!this.isPolled) Atomics.or(this.#words, this.#at + TAKEN, IS_POLLED)
  }
  get isClosed(): boolean {
    return (Atomics.load(this.#words, this.#at + TAKEN) & IS_CLOSED) !== 0
  }
  /** From now on no thread can take a slot. */
  close(): void {
    Atomics.or(this.#words, this.#at + TAKEN, IS_CLOSED)
  }
  get taken(): number {
    return Atomics.load(this.#words, this.#at + TAKEN) >> COUNT_SHIFT
  }
  setBase(base: number): void {
    this.#words[this.#at + BASE] = base
  }

  /** Takes `count` slots unless more than `limit` would then be in use. The home passes the `base` that it will store. */
  take(count: number, limit: number, base?: number): boolean {
    const words = this.#words
    const at = this.#at
    for (;;) {
      const word = Atomics.load(words, at + TAKEN)
      const used = wrapped((base ?? Atomics.load(words, at + BASE)) + (word >> COUNT_SHIFT))
      if ((word & IS_CLOSED) !== 0 || used + count > limit) return false
      if (Atomics.compareExchange(words, at + TAKEN, word, word + (count << COUNT_SHIFT)) === word) return true
    }
  }
  /** Gives back a slot whose value could not be sent. */
  giveBack(): void {
    Atomics.sub(this.#words, this.#at + TAKEN, 1 << COUNT_SHIFT)
  }
}
