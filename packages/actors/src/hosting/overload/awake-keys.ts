// Limits the stored keys that are awake on one thread to what its heap can hold. A key's size is unknown, so each full
// garbage collection scales the limit by how full it has left the heap.
//
// Invariants:
// - There is no limit until a collection leaves the heap over TIGHT_HEAP full. Garbage never counts.
// - The least recently used keys leave first. A key that has work stays, and counts as used.

/** V8 collects again at the latest halfway to its limit, so a heap below this is next measured below 80 %. */
const TIGHT_HEAP = 0.6
const TARGET_HEAP = 0.5
/** Other data may be what fills the heap. So this many keys stay, until the heap is over CRITICAL_HEAP full. */
const WORKING_SET = 1_000
const CRITICAL_HEAP = 0.7
const MIN_KEYS = 16
/** Stopping a key takes memory too, so beyond this many at once, one leaves only for a new one. */
const MAX_LEAVING = 128
/** A key that is still here after so many collections has got work before its host could stop it. */
const STAYED_AFTER_COLLECTIONS = 3
/** How many keys one step examines at most. */
const KEYS_PER_STEP = 256
/** A step goes down to this share of the limit, so that not every new key needs one. */
const LOW_WATER = 0.98
/** Keys that are leaving may exceed the limit up to this share, so that a new key need not wait for them. */
const HIGH_WATER = 1.1

export interface AwakeKey {
  /** Asks the key's host to passivate it. Returns false if the key must stay. */
  evict(): boolean
}

export class AwakeKeys {
  /** How many keys have left memory early. */
  evictions = 0
  /** The least recently used key comes first. */
  readonly #keys = new Set<AwakeKey>()
  /** The keys that have been asked to leave, each with the number of collections until then. */
  readonly #leaving = new Map<AwakeKey, number>()
  #collections = 0
  #limit = Infinity

  get size(): number {
    return this.#keys.size + this.#leaving.size
  }
  /** How many more keys fit. If none can leave, only a full heap limits them. */
  get vacancies(): number {
    return this.#leaving.size === 0 ? Infinity : Math.floor(this.#limit * HIGH_WATER) - this.size
  }
  add(key: AwakeKey): void {
    if (this.#keys.size >= this.#limit) this.#evictSome()
    this.#keys.add(key)
  }
  touch(key: AwakeKey): void {
    if (this.#keys.delete(key) || this.#leaving.delete(key)) this.#keys.add(key)
  }
  remove(key: AwakeKey): void {
    if (this.#keys.delete(key) || !this.#leaving.delete(key)) return
    this.evictions++
    if (this.#keys.size > this.#limit && this.#leaving.size < MAX_LEAVING / 2) this.#evictSome()
  }
  /** Evicts some idle keys, whatever the limit is. Returns true if any key is leaving. */
  evictIdle(): boolean {
    if (this.#leaving.size < MAX_LEAVING) this.#evictSome(0)
    return this.#leaving.size > 0
  }

  /** `heap` is the share of the heap that is in use after a full collection. */
  onCollected(heap: number): void {
    this.#collections++
    for (const [key, at] of this.#leaving) if (this.#collections - at > STAYED_AFTER_COLLECTIONS) this.touch(key)
    const fitting = Math.floor((this.size * TARGET_HEAP) / heap)
    if (heap > TIGHT_HEAP) this.#limit = Math.max(fitting, heap > CRITICAL_HEAP ? MIN_KEYS : WORKING_SET)
    else this.#limit = heap < TARGET_HEAP / 2 ? Infinity : Math.max(this.#limit, fitting)
    if (this.#keys.size > this.#limit) this.#evictSome()
  }

  #evictSome(target = this.#limit * LOW_WATER): void {
    const keys = this.#keys
    const before = keys.size
    for (const key of keys.values().take(Math.min(before, KEYS_PER_STEP))) {
      if (keys.size <= target || (keys.size < before && this.#leaving.size >= MAX_LEAVING)) break
      keys.delete(key)
      if (key.evict()) this.#leaving.set(key, this.#collections)
      else keys.add(key)
    }
  }
}
