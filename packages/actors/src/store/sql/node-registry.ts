// A node's access to the table of nodes (runtime/membership/node-table.ts), in PostgreSQL or SQLite.
//
// Invariants:
// - It has a connection of its own, so no batch or report delays a check-in.
// - Each successful claim makes a new key for the links.
import { randomBytes } from 'node:crypto'
import type { Socket } from 'node:net'
import { applyCheckIn, type CheckIn, type NodeRow, type NodeTable } from '../../runtime/membership/node-table.ts'
import type { PostgresDescription, StoreDescription } from '../description.ts'
import { StoreUnusable } from '../errors.ts'
import { Pool, type QueryOptions } from './postgres/pool.ts'
import { quoted } from './postgres/schema.ts'
import { type PostgresServer, serverAt } from './postgres/server.ts'
import { ADMINISTRATOR, locationOf } from './postgres/setup.ts'
import { SqliteFile } from './sqlite/file.ts'

/** Shorter than the wait before a takeover, so that a majority replaces a dead connection in time. */
const CHECK_IN_TIMEOUT_MS = 2_000
const QUERY_OPTIONS: QueryOptions = { timeoutMs: CHECK_IN_TIMEOUT_MS }

export interface StoredRow extends NodeRow {
  /** Identifies the node's process to others on its machine. */
  readonly process: string
}
export interface StoredTable extends NodeTable<StoredRow> {
  /** The key of the cluster's links, in hex; empty before the first claim. */
  readonly key: string
}

export interface NodeRegistry {
  /**
   * Returns the IP address from which this process reaches the database, if it has one. Rejects with StoreUnusable if
   * the store has no table of nodes.
   */
  localAddress(): Promise<string | undefined>
  checkIn(checkIn: CheckIn<StoredRow>): Promise<StoredTable>
  /** Deletes the row of a node that has closed. */
  checkOut(id: string): Promise<void>
  close(): void
}

export async function openNodeRegistry(store: StoreDescription): Promise<NodeRegistry> {
  switch (store.kind) {
    case 'postgres':
      return new PostgresRegistry(await serverAt(store), store)
    case 'sqlite':
      return new SqliteRegistry(await SqliteFile.open(store.path))
  }
}

class PostgresRegistry implements NodeRegistry {
  readonly #pool: Pool
  readonly #schema: string
  readonly #location: string
  #localAddress: string | undefined

  constructor(server: PostgresServer, { schema, timeout }: PostgresDescription) {
    const connect: PostgresServer['connect'] = async (timeoutMs, signal) => {
      const client = await server.connect(timeoutMs, signal)
      this.#localAddress = (client.connection.stream as Socket).localAddress
      return client
    }
    this.#pool = new Pool({ location: server.location, connect }, 1, timeout)
    this.#schema = quoted(schema)
    this.#location = locationOf(server, schema)
  }

  async localAddress(): Promise<string | undefined> {
    const text = `select has_table_privilege(to_regclass($1), 'update') as result`
    if (await this.#pool.result(text, [`${this.#schema}.cluster`], QUERY_OPTIONS)) return this.#localAddress
    throw new StoreUnusable(
      `node: 'auto' needs tables that the store at ${this.#location} lacks, or that this role may not use; ${ADMINISTRATOR}`,
    )
  }
  checkIn(checkIn: CheckIn<StoredRow>): Promise<StoredTable> {
    return this.#pool.result(`call ${this.#schema}.check_in($1)`, [JSON.stringify(checkIn)], QUERY_OPTIONS)
  }
  async checkOut(id: string): Promise<void> {
    await this.#pool.query({ text: `delete from ${this.#schema}.node where id = $1`, values: [id] }, QUERY_OPTIONS)
  }
  close(): void {
    this.#pool.close()
  }
}

class SqliteRegistry implements NodeRegistry {
  readonly #file: SqliteFile

  constructor(file: SqliteFile) {
    this.#file = file
    // A check-in needs no sync: a power cut ends all nodes that have seen it.
    file.database.exec('pragma synchronous = normal')
  }

  async localAddress(): Promise<undefined> {}
  checkIn(checkIn: CheckIn<StoredRow>): Promise<StoredTable> {
    const file = this.#file
    return file.transaction('write', () => {
      const before = this.#read()
      const { cluster, counter, rows } = applyCheckIn(before, checkIn)
      const key = cluster === before.cluster ? before.key : randomBytes(32).toString('hex')
      const [oldRows, newRows] = [new Set(before.rows), new Set(rows)]
      file.run('update cluster set id = ?, counter = ?, link_key = ?', cluster, counter, key)
      for (const { id } of oldRows.difference(newRows)) file.run('delete from node where id = ?', id)
      for (const { id, role, addresses, process } of newRows.difference(oldRows))
        file.run('insert into node values (?, ?, ?, ?)', id, role, JSON.stringify(addresses), process)
      return { cluster, counter, key, rows }
    })
  }
  async checkOut(id: string): Promise<void> {
    await this.#file.change({ text: 'delete from node where id = $1', values: [id] })
  }
  close(): void {
    this.#file.close()
  }

  #read(): StoredTable {
    const head = this.#file.get<Omit<StoredTable, 'rows'>>(
      'select id as cluster, counter, link_key as key from cluster',
    )!
    const rows = this.#file.each<Omit<StoredRow, 'addresses'> & { addresses: string }>('select * from node')
    return { ...head, rows: Array.from(rows, row => ({ ...row, addresses: JSON.parse(row.addresses) as string[] })) }
  }
}
