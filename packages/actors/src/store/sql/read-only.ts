// Reads a store in SQLite or PostgreSQL from outside a system, while nodes may be writing to it.
//
// Invariants:
// - It creates and writes nothing, and holds no lock that a node waits for.
// - All queries of one `snapshot` see the store as it was at one moment.
import type { StateStore } from '../contract.ts'
import type { StoreDescription } from '../description.ts'
import { StoreUnusable } from '../errors.ts'
import { type DirectConnection, fileConnection, serverConnection } from './direct-connection.ts'
import { SqlQueries } from './queries.ts'
import { SqliteFile } from './sqlite/file.ts'

const STATEMENT_TIMEOUT_MS = 60_000

export type StoreReads = Pick<StateStore, 'keys' | 'peek' | 'rows'>

export class ReadOnlyStore extends SqlQueries {
  readonly #connection: DirectConnection
  /** The statement that starts a snapshot. */
  readonly #begin: string

  private constructor(connection: DirectConnection, begin: string) {
    super({
      ...connection,
      select: ({ text, values }) => connection.query(text, ...values),
      change: () => Promise.reject(new StoreUnusable('the store is open for reading only')),
    })
    this.#connection = connection
    this.#begin = begin
  }

  /** Rejects with StoreUnusable if there is no store, and with StoreUnavailable if it cannot be reached. */
  static async open(description: StoreDescription): Promise<ReadOnlyStore> {
    switch (description.kind) {
      case 'sqlite':
        return new ReadOnlyStore(fileConnection(await SqliteFile.openReadOnly(description.path)), 'begin')
      case 'postgres': {
        const options = { mustExist: true, timeoutMs: STATEMENT_TIMEOUT_MS }
        const connection = await serverConnection({ ...description, migrate: false }, options)
        return new ReadOnlyStore(connection, 'begin isolation level repeatable read read only')
      }
    }
  }

  /** Keep `read` short: until it ends, the database cannot free the space of old rows. After a failure, close. */
  async snapshot<T>(read: (store: StoreReads) => Promise<T>): Promise<T> {
    await this.#connection.query(this.#begin)
    const result = await read(this)
    await this.#connection.query('rollback')
    return result
  }

  close(): void {
    this.#connection.close()
  }
}
