// The SQLite store: one file, which the processes of one machine can share. Its statements block the thread, so a
// system gives it a thread of its own.
//
// Invariants:
// - Writing batches that arrive in one turn of the event loop share a transaction, and are answered after its sync.
// - A damaged page rejects only the batches that need it, whose writers then halve them.
// - A sweep or an expiry that finds nothing takes no write lock.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { applyBatch } from '../../batches.ts'
import { rejectionOf } from '../../checks.ts'
import {
  type ActorKey,
  type StoreBatch,
  type BatchResult,
  type Page,
  type StateStore,
  type StoreInfo,
  WRITER_RETENTION_MS,
} from '../../contract.ts'
import { reasonOf, StoreUnavailable } from '../../errors.ts'
import { StoreDamaged } from '../format.ts'
import { rowLimit, SqlQueries } from '../queries.ts'
import type { SqliteFile } from './file.ts'
import { SqliteIndex } from './indexes.ts'
import { SqliteProcesses } from './processes.ts'
import { isBadValue } from './result-codes.ts'
import { SqliteTables } from './tables.ts'
import { Sweep } from '../sweep.ts'

/** For each table whose rows expire: its key, the column with the time, and how long a row outlives that time. */
const EXPIRING = [
  { table: 'receipt', id: 'rowid', time: 'expires', retentionMs: 0 },
  { table: 'actor', id: 'rowid', time: 'expires', retentionMs: 0 },
  { table: 'writer', id: 'id', time: 'seen', retentionMs: WRITER_RETENTION_MS },
]

export class SqliteStore extends SqlQueries implements StateStore {
  readonly info: StoreInfo
  readonly index: SqliteIndex
  readonly processes: SqliteProcesses
  readonly #file: SqliteFile
  readonly #tables: SqliteTables
  readonly #sweep: Sweep
  /** The batches that wait for the next transaction, and its results. */
  #next: { readonly batches: StoreBatch[]; readonly results: Promise<(BatchResult | Error)[]> } | undefined

  constructor(file: SqliteFile) {
    super(file)
    this.#file = file
    this.index = new SqliteIndex(file)
    this.processes = new SqliteProcesses(file)
    this.#tables = new SqliteTables(file)
    this.#sweep = new Sweep({
      read: (ranges, now) => file.transaction('read', () => ranges.map(range => this.#tables.readWakes(range, now))),
      readAhead: (starts, limit) =>
        file.transaction('read', () => starts.map(({ group, from }) => this.#tables.readAhead(group, from, limit))),
      change: changes => file.transaction('write', () => this.#tables.changeWakes(changes)),
    })
    this.info = { id: file.id, kind: 'sqlite', location: file.path, lanes: 1 }
  }

  async exchange(batch: StoreBatch): Promise<BatchResult> {
    const reason = rejectionOf(batch.operations)
    if (reason !== undefined) return { kind: 'rejected', reason }
    try {
      const writes = batch.operations.some(({ kind }) => kind === 'commit' || kind === 'claim')
      return await (writes ? this.#write(batch) : this.#file.transaction('read', () => applyBatch(this.#tables, batch)))
    } catch (error) {
      if (error instanceof StoreDamaged) return { kind: 'rejected', reason: error.message, isDamage: true }
      throw error
    }
  }

  sweep(groups: readonly string[], now: number, limit: number): Promise<Page<ActorKey>> {
    return this.#sweep.next(groups, now, limit)
  }

  async expire(now: number, limit: number): Promise<number> {
    const file = this.#file
    let count = 0
    for (const { table, id, time, retentionMs } of EXPIRING) {
      const expired = `select ${id} from ${table} where ${time} <= ? limit ?`
      const cutoff = Math.floor(now) - retentionMs
      if ((await file.transaction('read', () => file.get(expired, cutoff, 1))) === undefined) continue
      const remove = `delete from ${table} where ${id} in (${expired})`
      count += await file.transaction('write', () => file.run(remove, cutoff, rowLimit(limit)))
    }
    return count
  }

  async close(): Promise<void> {
    this.#file.close()
  }

  async #write(batch: StoreBatch): Promise<BatchResult> {
    const { batches, results } = (this.#next ??= this.#gather())
    const at = batches.push(batch) - 1
    let result: BatchResult | Error
    try {
      result = (await results)[at]!
    } catch (error) {
      // after a damaged page, SQLite refuses all writes of that transaction, so retry each batch in its own transaction
      if (!(error instanceof StoreDamaged) || batches.length === 1) throw error
      result = await this.#file.transaction('write', () => this.#apply(batch))
    }
    if (result instanceof Error) throw result
    return result
  }

  #gather(): { batches: StoreBatch[]; results: Promise<(BatchResult | Error)[]> } {
    const batches: StoreBatch[] = []
    const results = nextTurn().then(() => {
      this.#next = undefined
      return this.#file.transaction('write', () => batches.map(batch => this.#apply(batch)))
    })
    return { batches, results }
  }

  /** Applies one batch in a savepoint. Returns an error that concerns only this batch, and throws any other. */
  #apply(batch: StoreBatch): BatchResult | Error {
    this.#file.run('savepoint batch')
    let result: BatchResult | Error
    try {
      result = applyBatch(this.#tables, batch)
    } catch (error) {
      if (error instanceof StoreUnavailable) result = error
      else if (isBadValue(error)) result = { kind: 'rejected', reason: reasonOf(error) }
      else throw error
      this.#file.run('rollback to batch')
    }
    this.#file.run('release batch')
    return result
  }
}
