// Shares the results of slow work between those who ask for them, so that five watchers cost what one does.
//
// Invariants:
// - Work for one key runs once at a time. A failure is not kept.
// - A result is kept for COST_FACTOR times as long as it took, within the given bounds. So repeating the work takes at
//   most 1/COST_FACTOR of the time, however large the system is.

const COST_FACTOR = 50
const MAX_KEYS = 200

export class SharedResults {
  readonly #results = new Map<string, { readonly value: Promise<unknown>; until: number }>()
  readonly #minAgeMs: number
  readonly #maxAgeMs: number

  constructor(minAgeMs: number, maxAgeMs = minAgeMs) {
    this.#minAgeMs = minAgeMs
    this.#maxAgeMs = maxAgeMs
  }

  /** `costOf` returns the ms that a result has cost. By default that is the time until it was there. */
  get<T>(key: string, work: () => Promise<T>, costOf?: (value: T) => number): Promise<T> {
    const startedAt = performance.now()
    for (const [other, { until }] of this.#results) if (until <= startedAt) this.#results.delete(other)
    const known = this.#results.get(key)
    if (known !== undefined) return known.value as Promise<T>
    const result = { value: work(), until: Infinity }
    if (this.#results.size < MAX_KEYS) this.#results.set(key, result)
    const keep = (value: T): void => {
      const now = performance.now()
      const ageMs = COST_FACTOR * (costOf?.(value) ?? now - startedAt)
      result.until = now + Math.min(this.#maxAgeMs, Math.max(this.#minAgeMs, ageMs))
    }
    result.value.then(keep, () => (result.until = 0))
    return result.value
  }
  clear(): void {
    this.#results.clear()
  }
}
