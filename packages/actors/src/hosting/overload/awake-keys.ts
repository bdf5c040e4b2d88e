// Limits the stored keys that are awake on one thread to what its heap can hold. A key's size is unknown, so each full
// garbage collection scales the limit by how full it has left the heap.
//
// Invariants:
// - There is no limit until a collection leaves the heap over its `tight` mark. Garbage never counts.
// - The least recently used keys leave first. A key that has work stays, and counts as used.
import { HEAP_MARKS } from '../../core/heap-marks.ts'

/** Other data may be what fills the heap. So this many keys stay, until the heap is over its `critical` mark. */
const WORKING_SET = 1_000
/** So few keys take too little memory to matter. They may be awake however full the heap is. */
export const FEW_KEYS = 16
/** Stopping a key takes memory too. So no more leave at once without new ones. A step skips as many that have work. */
const MAX_LEAVING = 128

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
  get leaving(): number {
    return this.#leaving.size
  }
  /** Two keys leave for a new one, so that a flood cannot keep their number above the limit. */
  add(key: AwakeKey): void {
    this.#evict(this.#limit - 1, 2)
    this.#keys.add(key)
  }
  touch(key: AwakeKey): void {
    if (this.#keys.delete(key) || this.#leaving.delete(key)) this.#keys.add(key)
  }
  remove(key: AwakeKey): void {
    if (this.#keys.delete(key) || !this.#leaving.delete(key)) return
    this.evictions++
    if (this.#leaving.size < MAX_LEAVING / 2) this.#evict(this.#limit)
  }
  /** Evicts some idle keys, whatever the limit is. Returns true if any key is leaving. */
  evictIdle(): boolean {
    this.#evict(0)
    return this.#leaving.size > 0
  }

  /** `heap` is the share of the heap that is in use after a full collection. */
  onCollected(heap: number): void {
    // A key that has not left between two collections has got work before its host could stop it.
    for (const [key, at] of this.#leaving) if (at < this.#collections) this.touch(key)
    this.#collections++
    const { target, tight, critical } = HEAP_MARKS
    const fitting = Math.floor((this.size * target) / heap)
    if (heap > tight) this.#limit = Math.max(fitting, heap > critical ? FEW_KEYS : WORKING_SET)
    else this.#limit = heap < target / 2 ? Infinity : Math.max(this.#limit, fitting)
    this.#evict(this.#limit)
  }

  /** Asks up to `count` keys to leave, while more than `staying` are left. */
  #evict(staying: number, count = MAX_LEAVING - this.#leaving.size): void {
    const keys = this.#keys
    const floor = Math.max(staying, keys.size - count)
    if (keys.size <= floor) return
    for (const key of keys.values().take(Math.min(keys.size, count + MAX_LEAVING))) {
      keys.delete(key)
      if (key.evict()) this.#leaving.set(key, this.#collections)
      else keys.add(key)
      if (keys.size <= floor) return
    }
  }
}
