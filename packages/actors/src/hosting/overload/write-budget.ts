// Limits the large commits that one thread has under way. A key cannot leave memory before its commit, so many awake
// keys that grow at once would otherwise fill the heap.
//
// Invariant: a turn waits only for commits that are queued already, and so never for another turn.
import type { KeyMemory } from './key-memory.ts'

/** Smaller commits are not counted, as they add little to what their key takes anyway. */
export const LARGE_COMMIT_CHARS: number = 8 * 1_024
const HEAP_SHARE = 0.02

interface WritingKey {
  readonly cell: { readonly queued: boolean }
  proceed(): void
}

export class WriteBudget {
  /** While this is true, no turn starts that may write. It is no getter, as each turn reads it. */
  isSpent = false
  readonly #memory: KeyMemory
  readonly #waiting = new Set<WritingKey>()
  /** The keys that the latest refund has resumed. Many of them will find the budget spent again. */
  #resumed: WeakRef<WritingKey>[] = []
  #chars = 0

  constructor(memory: KeyMemory) {
    this.#memory = memory
  }
  get #maxChars(): number {
    return HEAP_SHARE * (this.#memory.core.platform.heapGauge?.bytes ?? Infinity)
  }

  /** Counts a commit until the returned function is called. */
  spend(chars: number): () => void {
    this.#chars += chars
    this.isSpent ||= this.#chars > this.#maxChars
    return () => this.#refund(chars)
  }
  /** Returns how many keys still wait for the turn that this budget has delayed. */
  countDelayed(): number {
    this.#resumed = this.#resumed.filter(key => key.deref()?.cell.queued === true)
    return this.#waiting.size + this.#resumed.length
  }
  wait(key: WritingKey): false {
    this.#waiting.add(key)
    return false
  }
  #refund(chars: number): void {
    this.#chars -= chars
    if (!this.isSpent || this.#chars > this.#maxChars / 2) return
    this.isSpent = false
    if (this.#memory.measure(0).pressure !== 'none') this.#memory.awake.evictIdle()
    const keys = [...this.#waiting]
    this.#waiting.clear()
    this.#resumed = keys.map(key => new WeakRef(key))
    for (const key of keys) key.proceed()
  }
}
