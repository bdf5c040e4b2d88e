// The indexes of a PostgreSQL store. Each write is one call of a procedure of index-schema.ts.
import { InvalidCall } from '../../../core/errors.ts'
import {
  INDEX_RETENTION_MS,
  type IndexId,
  type IndexStatus,
  type IndexStore,
  type Repair,
} from '../../index-contract.ts'
import { END_OF_KEYS, IndexQueries } from '../index-queries.ts'
import type { Session } from './session.ts'
import { ADMINISTRATOR } from './setup.ts'
import type { Database, SqlValue } from '../queries.ts'

export class PostgresIndex extends IndexQueries implements IndexStore {
  readonly #database: Database
  readonly #session: Pick<Session, 'isFormat1'>

  constructor(database: Database, session: Pick<Session, 'isFormat1'>) {
    super(database, {
      bytewise: '"C"',
      walk: (bounds, reverse) =>
        `select key collate "C" as key from ${database.prefix}index_walk(${bounds.join()}, ${reverse}) key`,
    })
    this.#database = database
    this.#session = session
  }

  override async status(group: string): Promise<IndexStatus | null> {
    if (this.#session.isFormat1) throw new InvalidCall(`an index needs format 2 of the store; ${ADMINISTRATOR}`)
    return await super.status(group)
  }

  async reset({ group, definition }: IndexId, now: number): Promise<void> {
    await this.#call('index_reset', group, definition, now)
  }

  async renew({ group, definition }: IndexId, now: number): Promise<void> {
    await this.#call('index_renew', group, definition, now)
  }

  scan({ group, definition }: IndexId, limit: number): Promise<string | null> {
    return this.#call('index_scan', group, definition, limit, END_OF_KEYS)
  }

  async repair({ group, definition }: IndexId, repairs: readonly Repair[]): Promise<void> {
    await this.#call('index_repair', group, definition, JSON.stringify(repairs))
  }

  async expire(now: number, limit: number): Promise<number> {
    return this.#session.isFormat1 ? 0 : await this.#call('index_expire', now, INDEX_RETENTION_MS, limit)
  }

  async #call<T>(procedure: string, ...values: SqlValue[]): Promise<T> {
    const text = `call ${this.#database.prefix}${procedure}(${values.map((_, at) => `$${at + 1}`).join()})`
    const [row] = await this.#database.select<{ result: T }>({ text, values }, 'report')
    return row!.result
  }
}
