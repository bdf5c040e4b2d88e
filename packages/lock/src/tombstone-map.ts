// A map for keys that are added and deleted repeatedly, among very many that stay.
//
// A JavaScript map keeps a deleted entry in its bucket's chain until it resizes. Among 50,000 other keys, a key that is
// added and deleted in a loop makes each lookup pass thousands of deleted entries (20 µs). So a deleted key stays as a
// tombstone, a key without a value, and tombstones are purged in batches.
//
// Invariants:
// - Tombstones are invisible to callers.
// - There are at most 64 tombstones plus a quarter of the entries, and none when the map is empty.

const TOMBSTONE_ALLOWANCE = 64

export class TombstoneMap<Value> {
  readonly #map = new Map<string, Value | undefined>()
  /**
   * The keys whose entries are marked as deleted but not yet removed (tombstones). Some may have been set again since.
   */
  #deleted: string[] = []
  #size = 0

  get size(): number {
    return this.#size
  }
  get(key: string): Value | undefined {
    return this.#map.get(key)
  }
  set(key: string, value: Value & {}): void {
    if (this.#map.get(key) === undefined) this.#size++
    this.#map.set(key, value)
  }
  delete(key: string): void {
    if (this.#map.get(key) === undefined) return
    this.#map.set(key, undefined)
    if (--this.#size === 0) {
      this.#map.clear()
      this.#deleted = []
      return
    }
    this.#deleted.push(key)
    if (this.#deleted.length <= TOMBSTONE_ALLOWANCE + this.#size / 4) return
    for (const each of this.#deleted) if (this.#map.get(each) === undefined) this.#map.delete(each)
    this.#deleted = []
  }
  *entries(): Generator<[string, Value], void> {
    for (const [key, value] of this.#map) if (value !== undefined) yield [key, value]
  }
  *values(): Generator<Value, void> {
    for (const value of this.#map.values()) if (value !== undefined) yield value
  }
}
