// A gauge is a channel's entry in a hash table in shared memory, where the threads of a process find it by its key. It lists
// the channel's ring. While the buffer is at the home instead, it counts the slots, so that `trySend` is exact there too.
//
//   0, 1  the key
//   2     the number of slots that were ever taken, and three flags. Any thread changes this word atomically
//   3     the slots in use at the home, less the taken slots that it knows of. Only the home writes this word
//   4, 5  the address of the ring's seats, and the thread that owns the ring. They are valid while IS_LENT is set
//   6     the thread that has the home or is about to get it, and a flag that another thread has used `tryReceive`
//   7     like word 3, but without credit, so that it counts only values. Only the home writes this word
//
// Invariants:
// - Words 2 and 3, and the values of a listed ring, add up to the slots in use, including those whose values are on their
//   way to the home. A thread seals that ring before it takes a slot.
// - Once a thread has polled, all threads take slots by word 2. Until then, the home only stores word 3.
// - A gauge exists from the moment that the first end leaves the home until no other local thread has one.
import { birthOf, type ChannelKey, serialHigh, serialOf } from '../../frames/channel-frame.ts'

const GAUGE_WORDS = 8
const BUCKET_WORDS = 16 * GAUGE_WORDS
/** The size of a process's table, in words. It has 262,144 gauges, and a channel that finds none free does without. */
export const GAUGE_TABLE_WORDS: number = 2 ** 14 * BUCKET_WORDS

const SERIAL = 1
const TAKEN = 2
const BASE = 3
const RING = 4
const RING_OWNER = 5
const HOME = 6
const VALUES_BASE = 7
const HAS_POLLING_PEER = 1
const HOME_SHIFT = 1
const IS_CLOSED = 1
const IS_POLLED = 2
const IS_LENT = 4
const COUNT_SHIFT = 3
/** The most buffer slots that the shared counter can record as used. A higher count would overflow below zero. */
const MAX_USED_SLOTS = 2 ** (31 - COUNT_SHIFT) - 1
/** The first word of a gauge that a thread is about to fill in. */
const RESERVED = -1

const tagOf = (key: ChannelKey): number => ((birthOf(key) + 1) << 4) | serialHigh(key)
function bucketOf(table: Int32Array, key: ChannelKey): number {
  const hash = Math.imul(serialOf(key) ^ Math.imul(birthOf(key), 0x85eb_ca6b), 0x9e37_79b1) >>> 12
  return (hash % (table.length / BUCKET_WORDS)) * BUCKET_WORDS
}
const hasKey = (table: Int32Array, at: number, key: ChannelKey): boolean =>
  Atomics.load(table, at) === tagOf(key) && Atomics.load(table, at + SERIAL) === (serialOf(key) | 0)
/** Reduces a sum of counts to a small signed number, since counts wrap at 29 bits. */
export const wrapped = (count: number): number => (count << COUNT_SHIFT) >> COUNT_SHIFT

export interface RingSealer {
  /** Returns the number of values in the ring, or Infinity if it is closed. */
  sealRing(): number
}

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
      if (Atomics.compareExchange(table, at, 0, RESERVED) !== 0) continue
      Atomics.store(table, at + SERIAL, serialOf(key))
      Atomics.store(table, at + TAKEN, 0)
      Atomics.store(table, at + BASE, used)
      Atomics.store(table, at + HOME, 0)
      Atomics.store(table, at + VALUES_BASE, used)
      Atomics.store(table, at, tagOf(key))
      return new Gauge(table, at)
    }
    return undefined
  }
  static find(table: Int32Array | undefined, key: ChannelKey): Gauge | undefined {
    if (table === undefined) return undefined
    for (let at = bucketOf(table, key), end = at + BUCKET_WORDS; at < end; at += GAUGE_WORDS)
      if (hasKey(table, at, key)) return new Gauge(table, at)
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
  /** Without a ring, `tryReceive` may have to wait for the home. So a channel that a peer polls keeps its ring if it can. */
  get hasPollingPeer(): boolean {
    return (Atomics.load(this.#words, this.#at + HOME) & HAS_POLLING_PEER) !== 0
  }
  notePollingPeer(): void {
    if (!this.hasPollingPeer) Atomics.or(this.#words, this.#at + HOME, HAS_POLLING_PEER)
  }
  /** Unlike a thread's own record of the home, this is up to date while that thread reads no frames. */
  get homeThread(): number {
    return Atomics.load(this.#words, this.#at + HOME) >> HOME_SHIFT
  }
  set homeThread(thread: number) {
    Atomics.add(this.#words, this.#at + HOME, (thread - this.homeThread) << HOME_SHIFT)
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
  setBase(values: number, credit: number): void {
    this.#words[this.#at + BASE] = values + credit
    this.#words[this.#at + VALUES_BASE] = values
  }
  /** The values at the home, and those that are on their way to a slot from this gauge. A listed ring's do not count. */
  get values(): number {
    return wrapped(Atomics.load(this.#words, this.#at + VALUES_BASE) + this.taken)
  }
  /** False if the gauge has been released, as when the home has gone to another node. */
  belongsTo(key: ChannelKey): boolean {
    return hasKey(this.#words, this.#at, key)
  }

  /**
   * Takes `count` slots unless more than `limit` would then be in use. The home passes the `base` that it will store. Any
   * other thread passes an object that can seal the listed ring.
   */
  take(count: number, limit: number, base: number | RingSealer): boolean {
    const words = this.#words
    const at = this.#at
    for (;;) {
      const word = Atomics.load(words, at + TAKEN)
      const inRing = (word & IS_LENT) === 0 ? 0 : (base as RingSealer).sealRing()
      const used = wrapped((typeof base === 'number' ? base : Atomics.load(words, at + BASE)) + (word >> COUNT_SHIFT))
      const isRefused = (word & IS_CLOSED) !== 0 || inRing + used + count > Math.min(limit, MAX_USED_SLOTS)
      const next = isRefused ? word : word + (count << COUNT_SHIFT)
      if (Atomics.compareExchange(words, at + TAKEN, word, next) === word) return !isRefused
    }
  }
  /** Gives back a slot whose value could not be sent. */
  giveBack(): void {
    Atomics.sub(this.#words, this.#at + TAKEN, 1 << COUNT_SHIFT)
  }

  /**
   * Lists a ring in the gauge, unless more than `taken` slots have been taken. Takes one more, so that concurrent takes
   * fail.
   */
  lend(address: number, owner: number, taken: number): boolean {
    const words = this.#words
    const at = this.#at
    Atomics.store(words, at + RING, address)
    Atomics.store(words, at + RING_OWNER, owner)
    const word = Atomics.load(words, at + TAKEN)
    if (word >> COUNT_SHIFT !== taken) return false
    return Atomics.compareExchange(words, at + TAKEN, word, word + (1 << COUNT_SHIFT) + IS_LENT) === word
  }
  /** Unlists the ring, and takes a slot for each of its values in the same step. */
  takeBack(count: number): void {
    Atomics.add(this.#words, this.#at + TAKEN, (count << COUNT_SHIFT) - IS_LENT)
  }
  /** Unlists a ring whose home is lost. Several threads may do that. */
  unlist(): void {
    Atomics.and(this.#words, this.#at + TAKEN, ~IS_LENT)
  }
  get isLent(): boolean {
    return (Atomics.load(this.#words, this.#at + TAKEN) & IS_LENT) !== 0
  }
  /** Returns the address of the ring's seats, or 0. The gauge may belong to another channel by now. */
  ringOf(key: ChannelKey): number {
    return this.isLent && this.belongsTo(key) ? Atomics.load(this.#words, this.#at + RING) : 0
  }
  get ringOwner(): number {
    return Atomics.load(this.#words, this.#at + RING_OWNER)
  }
}
