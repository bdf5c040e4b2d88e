// Remembers where the inboxes of busy keys start. An open snapshot, such as that of pg_dump, keeps the index entries of
// handled messages, and a read from the head of the index would pass all of them for each page.
//
// Invariants:
// - No message lies before a cursor. Tells are numbered before they are committed, so the cursor of tells and events
//   passes only numbers whose transactions have ended.
// - Cursors last a few seconds, and end with any failure. That bounds the harm of a change that this node has not seen.
import {
  type Commit,
  type Inbox,
  type MessageKind,
  type StoreAnswer,
  type StoreBatch,
  type StoreOperation,
  WAKE_AGAIN_MS,
  WAKE_GRACE_MS,
} from '../../contract.ts'
import { idOf, messageName } from '../../names.ts'
import type { Pool } from './pool.ts'

/** A key whose inbox has been read this often is busy. Only then is the counter sampled. */
const MIN_BUSY_READS = 4
const SAMPLE_INTERVAL_MS = 250

type Position = readonly [ready: number, name: string]

interface Cursor {
  from: Readonly<Record<MessageKind, Position>>
  readonly reads: number
}

/** The counter's value, and the open transactions that may have drawn a number up to it. */
interface CounterSample {
  readonly value: number
  readonly drawers: readonly string[]
}

export class InboxCursors {
  readonly #schema: string
  readonly #pool: Pool
  readonly #cursors = new Map<string, Cursor>()
  #clearedAt = -Infinity
  /** All tells and events with a lower name are committed, or never will be. */
  settledName = ''
  /** The sample that becomes `settledName` when its transactions have ended. */
  #candidate: CounterSample | undefined
  #sampleAt = -Infinity

  constructor(schema: string, pool: Pool) {
    this.#schema = schema
    this.#pool = pool
  }

  /** Returns the operation as it is sent: a read of an inbox gets its key's cursor. */
  prepare(operation: StoreOperation, now: number): StoreOperation & Partial<Pick<Cursor, 'from'>> {
    if (Math.abs(now - this.#clearedAt) >= WAKE_AGAIN_MS) {
      this.#clearedAt = now
      this.clear()
    }
    const cursor = this.#cursors.size === 0 ? undefined : this.#cursors.get(idOf(operation))
    if (cursor === undefined) return operation
    if (operation.kind === 'claim') this.#cursors.delete(idOf(operation))
    if (operation.kind === 'commit') moveBack(cursor, operation)
    return operation.kind === 'inbox' ? { ...operation, from: cursor.from } : operation
  }

  /** Moves cursors up to what a batch has read. `settledName` is the one from before the batch was sent. */
  advance({ operations, now }: StoreBatch, answers: readonly StoreAnswer[], settledName: string): void {
    for (const [at, operation] of operations.entries()) {
      const answer = answers[at]!
      if (operation.kind !== 'inbox' || operation.names !== undefined || answer.kind !== 'inbox') continue
      const previous = this.#cursors.get(idOf(operation))
      const reads = (previous?.reads ?? 0) + 1
      this.#cursors.set(idOf(operation), { from: startOf(answer, now, settledName, previous), reads })
      if ((answer.more || reads >= MIN_BUSY_READS) && performance.now() >= this.#sampleAt) void this.#sample()
    }
  }

  clear(): void {
    this.#cursors.clear()
    this.settledName = ''
    this.#candidate = undefined
  }

  async #sample(): Promise<void> {
    this.#sampleAt = Infinity
    // `nextval` locks its sequence until the transaction ends. The subquery names `last_value`, so it runs second.
    const text = `select last_value as value, to_json(array(select virtualtransaction from pg_locks
        where relation = counter.tableoid and mode = 'RowExclusiveLock' and last_value is not null)) as drawers
      from ${this.#schema}.counter`
    // without a sample, the cursors only stay behind
    const [sample] = await this.#pool.query<CounterSample>({ text, values: [] }).catch(() => [])
    this.#sampleAt = performance.now() + SAMPLE_INTERVAL_MS
    if (sample === undefined) return
    const candidate = (this.#candidate = sample.drawers.length === 0 ? sample : (this.#candidate ?? sample))
    if (candidate.drawers.some(drawer => sample.drawers.includes(drawer))) return
    this.settledName = messageName(candidate.value)
    this.#candidate = sample
  }
}

/** Returns the positions before which a page shows that there is no message. */
function startOf({ messages }: Inbox, now: number, settledName: string, previous: Cursor | undefined): Cursor['from'] {
  const numbered = (wanted: MessageKind): Position => {
    const first = messages.find(({ kind, tries }) => kind === wanted && tries === 0)
    return [0, first !== undefined && first.name < settledName ? first.name : settledName]
  }
  const first = messages.find(({ kind }) => kind === 'reminder')
  // an operator's retry makes a reminder ready at the present time of another node
  let reminder: Position = [now - WAKE_GRACE_MS, '']
  // a page does not say when a failed reminder became ready
  if (first !== undefined && first.tries > 0) reminder = previous?.from.reminder ?? [Number.MIN_SAFE_INTEGER, '']
  else if (first !== undefined && first.due < reminder[0]) reminder = [first.due, first.name]
  return { event: numbered('event'), reminder, tell: numbered('tell') }
}

/** Moves a cursor before the reminders that a commit sets. */
function moveBack(cursor: Cursor, { messages = [] }: Commit): void {
  for (const change of messages) {
    if (change.kind === 'delete') continue
    const ready = change.kind === 'remind' ? change.due : change.retryAt
    if (ready <= cursor.from.reminder[0]) cursor.from = { ...cursor.from, reminder: [ready, ''] }
  }
}
