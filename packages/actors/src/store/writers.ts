// The writers of one lane. A writer is an id under which batches are numbered, so that the store recognizes a retry.
//
// Invariants:
// - A writer has one batch in flight. A lane takes a second writer only while its first one is busy.
// - Each batch names the lane's latest stored batches, of any writer, so a store that has lost one of them notices.
import { type Sender, type StoreBatch, type StoreOperation, WRITER_RETENTION_MS } from './contract.ts'

/**
 * A writer that has been idle this long is replaced, and a batch unanswered this long is given up. Both periods
 * together stay below the time for which the store remembers a writer's last batch.
 */
export const MAX_WRITER_IDLE_MS: number = WRITER_RETENTION_MS / 3

interface Writer {
  readonly id: string
  /** The number of its last batch. */
  number: number
  /** The number of its last batch that the store has recorded, or 0. */
  after: number
  /** When that batch was built, or else when the writer was created. */
  activeAt: number
  isBusy: boolean
  /** True until a batch of another writer has been recorded that follows batch `after`, and so vouches for it. */
  isLatest: boolean
}

export class Writers {
  readonly #uniqueId: () => string
  #writers: Writer[] = []

  constructor(uniqueId: () => string) {
    this.#uniqueId = uniqueId
  }

  /** Makes the operations the next batch of an idle writer, which is busy until `answered`. */
  nextBatch(operations: readonly StoreOperation[], now: number, isAside: boolean, sender?: Sender): StoreBatch {
    this.#dropIdle(now)
    const writer = this.#writers.find(({ isBusy }) => !isBusy) ?? this.#add(now)
    writer.isBusy = true
    const batch = { writer: writer.id, number: ++writer.number, after: writer.after, now, operations, sender }
    const others = this.#writers.filter(other => other !== writer && other.isLatest)
    if (others.length === 0 && !isAside) return batch
    return { ...batch, isAside, follows: others.map(({ id, after }) => [id, after]) }
  }

  /** Returns the batches that a store has if it has all that it has confirmed to these writers. */
  latestBatches(now: number): NonNullable<StoreBatch['follows']> {
    this.#dropIdle(now)
    return this.#writers.filter(({ isLatest }) => isLatest).map(({ id, after }) => [id, after])
  }

  answered(batch: StoreBatch, isRecorded: boolean): void {
    const writer = this.#writers.find(({ id }) => id === batch.writer)
    if (writer === undefined) return
    writer.isBusy = false
    if (!isRecorded) return
    Object.assign(writer, { after: batch.number, activeAt: batch.now, isLatest: true })
    for (const [id, number] of batch.follows ?? []) {
      for (const other of this.#writers) if (other.id === id && other.after === number) other.isLatest = false
    }
  }

  /** Drops all writers, as the store's records of them are lost or unknown. */
  reset(): void {
    this.#writers = []
  }

  /** The store forgets idle writers, and would then report lost commits. */
  #dropIdle(now: number): void {
    this.#writers = this.#writers.filter(({ activeAt }) => now - activeAt <= MAX_WRITER_IDLE_MS)
  }

  #add(now: number): Writer {
    const writer = { id: this.#uniqueId(), number: 0, after: 0, activeAt: now, isBusy: false, isLatest: false }
    this.#writers.push(writer)
    return writer
  }
}
