// Remembers the batches that the store has confirmed to one node, so that the node notices their loss without a write.
//
// Invariant: a node that holds a lost state has lost a batch of its own too, as it has claimed or written that key.
import type { StateStore, StoreBatch } from './contract.ts'
import { MAX_WRITER_IDLE_MS } from './writers.ts'

export class ConfirmedBatches {
  /** For each writer: its latest batch that the store has confirmed as committed. */
  readonly #latestBatchByWriter = new Map<string, Pick<StoreBatch, 'number' | 'now'>>()

  add({ writer, number, now }: StoreBatch): void {
    this.#latestBatchByWriter.set(writer, { number, now })
  }
  clear(): void {
    this.#latestBatchByWriter.clear()
  }

  /**
   * Resolves with true if the store has lost a confirmed batch. It checks with an empty batch, which is not recorded.
   */
  async hasStoreLostBatch(store: StateStore, now: number): Promise<boolean> {
    // The store forgets writers that have been idle for long, so their batches can no longer be checked.
    for (const [writer, batch] of this.#latestBatchByWriter)
      if (now - batch.now > MAX_WRITER_IDLE_MS) this.#latestBatchByWriter.delete(writer)
    if (this.#latestBatchByWriter.size === 0) return false
    const follows = Array.from(this.#latestBatchByWriter, ([writer, { number }]) => [writer, number] as const)
    const { kind } = await store.exchange({ writer: 'check', number: 1, after: 0, follows, now, operations: [] })
    return kind === 'rewound'
  }
}
