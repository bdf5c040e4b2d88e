// Remembers which keys were used in the last minutes. It keeps only a hash of each, in 16 to 32 bytes per key.
//
// Invariants:
// - A key is remembered for at least `ttlMs` after it was added, and for at most 10% longer.
// - Two keys collide with a probability of 2^-53. A new key is then taken for a used one, never the reverse.
// - The same calls produce the same content, so replicas agree.

/** The number of time buckets that span the TTL. Keys expire a whole bucket at a time. */
const BUCKETS_PER_TTL = 10
const INITIAL_SLOTS = 64

/** The stored form of `RecentKeys`: the number of each bucket and the hashes of its keys. */
export type StoredRecentKeys = readonly (readonly [bucket: number, hashes: Uint8Array])[]

/** Remembers the idempotency keys of the last minutes, in 16 to 32 bytes each: `new RecentKeys(ttlMs)`. */
export class RecentKeys {
  readonly #bucketMs: number
  readonly #buckets = new Map<number, HashSet>()
  #size = 0

  constructor(ttlMs: number) {
    this.#bucketMs = ttlMs / BUCKETS_PER_TTL
  }
  get size(): number {
    return this.#size
  }
  has(key: string): boolean {
    if (this.#size === 0) return false
    const hash = hashOf(key)
    for (const hashes of this.#buckets.values()) if (hashes.has(hash)) return true
    return false
  }
  add(key: string, time: number): void {
    this.#add(Math.floor(time / this.#bucketMs), hashOf(key))
  }
  #add(bucket: number, hash: number): void {
    let hashes = this.#buckets.get(bucket)
    if (hashes === undefined) this.#buckets.set(bucket, (hashes = new HashSet()))
    if (hashes.add(hash)) this.#size++
  }
  expire(now: number): void {
    if (this.#size === 0) return
    const oldest = Math.floor(now / this.#bucketMs) - BUCKETS_PER_TTL
    for (const [bucket, { size }] of this.#buckets) {
      if (bucket >= oldest) continue
      this.#buckets.delete(bucket)
      this.#size -= size
    }
  }
  /** Postpones the expiry of all keys by at least `ms`, for a clock that is set forward. */
  shiftTime(ms: number): void {
    const buckets = [...this.#buckets]
    this.#buckets.clear()
    for (const [bucket, hashes] of buckets) this.#buckets.set(bucket + Math.ceil(ms / this.#bucketMs), hashes)
  }

  stored(): StoredRecentKeys {
    return Array.from(this.#buckets, ([bucket, hashes]) => [bucket, hashes.toBytes()])
  }
  restore(stored: StoredRecentKeys): void {
    this.#buckets.clear()
    this.#size = 0
    for (const [bucket, bytes] of stored) {
      const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
      for (let at = 0; at < bytes.length; at += 8) this.#add(bucket, view.getFloat64(at))
    }
  }
}

/** A set of positive integers with open addressing. A `Set` would put each of them on the heap. */
class HashSet {
  size = 0
  /** The hash table, in which 0 marks a free slot. At least half of the slots are free. */
  #slots = new Float64Array(INITIAL_SLOTS)

  has(hash: number): boolean {
    return this.#slots[this.#find(hash)] === hash
  }
  /** Adds a hash, and returns true if the set did not contain it. */
  add(hash: number): boolean {
    if (this.has(hash)) return false
    if (++this.size * 2 > this.#slots.length) {
      const oldSlots = this.#slots
      this.#slots = new Float64Array(oldSlots.length * 2)
      for (const existing of oldSlots) if (existing !== 0) this.#slots[this.#find(existing)] = existing
    }
    this.#slots[this.#find(hash)] = hash
    return true
  }
  #find(hash: number): number {
    const slots = this.#slots
    const mask = slots.length - 1
    let at = hash & mask
    while (slots[at] !== 0 && slots[at] !== hash) at = (at + 1) & mask
    return at
  }
  toBytes(): Uint8Array {
    const view = new DataView(new ArrayBuffer(this.size * 8))
    let at = 0
    for (const hash of this.#slots) if (hash !== 0) view.setFloat64(8 * at++, hash)
    return new Uint8Array(view.buffer)
  }
}

/** Returns a non-zero 53-bit hash of a key. Hashes are stored, so this function must not change. */
function hashOf(key: string): number {
  let low = 0x811c9dc5
  let high = 0x2545f491
  for (let at = 0; at < key.length; at++) {
    const unit = key.charCodeAt(at)
    low = Math.imul(low ^ unit, 0x85ebca6b)
    high = Math.imul(high ^ unit, 0xc2b2ae35)
    low ^= low >>> 13
    high ^= high >>> 16
  }
  return (high >>> 11) * 2 ** 32 + (low >>> 0) || 1
}
