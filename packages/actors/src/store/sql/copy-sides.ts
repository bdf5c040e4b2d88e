// The source or the target of `copyStore`, in SQLite or PostgreSQL: one connection with exclusive access to a store.
//
// Invariants:
// - `lock` starts the only transaction, and refuses a store that a node has open.
// - Without `commit`, all writes are rolled back on `close`, or when the process ends.
import { InvalidCall } from '../../core/errors.ts'
import { dataPath } from '../../disk/data-path.ts'
import type { PostgresDescription, StoreDescription } from '../description.ts'
import { type DirectConnection, fileConnection, serverConnection } from './direct-connection.ts'
import { allowPublication, POSTGRES_MIGRATIONS, quoted } from './postgres/schema.ts'
import { SESSION_REFRESH_MS } from './postgres/session.ts'
import type { SqlValue } from './queries.ts'
import { SqliteFile } from './sqlite/file.ts'
import { isBusy } from './sqlite/result-codes.ts'
import { SQLITE_MIGRATIONS } from './sqlite/schema.ts'

/** Each process that uses the store refreshes a `session` row. A row this old belongs to a process that has ended. */
const STALE_SESSION_MS = 3 * SESSION_REFRESH_MS
/** The timeout of each statement of a copy. It is long, because counting and analyzing a large table is slow. */
const STATEMENT_TIMEOUT_MS = 600_000

export interface Table {
  readonly name: string
  readonly key: readonly string[]
  /** The column that holds JSON. */
  readonly value: string
  /** The table's columns, each with the SQL type in which it is passed to PostgreSQL. */
  readonly columns: Readonly<Record<string, 'text' | 'bigint'>>
}

export type TableRow = Readonly<Record<string, SqlValue>>

const KEY = { grp: 'text', key: 'text' } as const
const NAME = { ...KEY, name: 'text' } as const
const TIMES = { due: 'bigint', ready: 'bigint', wake: 'bigint' } as const

/**
 * The tables that `copyStore` copies. `writer` and `session` are left out, as they describe processes that have ended.
 */
export const TABLES: readonly Table[] = [
  {
    name: 'actor',
    key: Object.keys(KEY),
    value: 'state',
    columns: { ...KEY, epoch: 'bigint', version: 'bigint', status: 'text', expires: 'bigint', state: 'text' },
  },
  { name: 'entry', key: Object.keys(NAME), value: 'value', columns: { ...NAME, value: 'text' } },
  { name: 'receipt', key: Object.keys(NAME), value: 'value', columns: { ...NAME, expires: 'bigint', value: 'text' } },
  {
    name: 'message',
    key: Object.keys(NAME),
    value: 'body',
    columns: { ...NAME, kind: 'text', ...TIMES, tries: 'bigint', rule: 'text', error: 'text', body: 'text' },
  },
]

export interface CopySide extends DirectConnection {
  /** The newest format that this release knows. */
  readonly knownFormat: number
  lock(): Promise<void>
  insert(table: Table, rows: readonly TableRow[]): Promise<void>
  /**
   * Returns the store-wide counter, an upper bound of all fencing tokens (epochs) and message numbers issued so far.
   */
  counter(): Promise<number>
  commit(counter: number, origin: string): Promise<void>
}

export async function openSide(
  description: StoreDescription,
  { mustExist }: { mustExist: boolean },
): Promise<CopySide> {
  switch (description.kind) {
    case 'postgres':
      return await postgresSide(description, mustExist)
    case 'sqlite': {
      const path = dataPath('copyStore:', description.path)
      return (mustExist ? await openBackupForCopy(path) : undefined) ?? sqliteSide(await SqliteFile.open(path))
    }
  }
}

/** Opens a SQLite store without a write-ahead log, such as a backup, read-only. Undefined for any other store. */
async function openBackupForCopy(path: string): Promise<CopySide | undefined> {
  const file = await SqliteFile.openReadOnly(path)
  if (file.get<{ journal_mode: string }>('pragma journal_mode')!.journal_mode === 'wal') {
    file.close()
    return undefined
  }
  // hold a read lock, which keeps a node from opening the file, as that node would have to create a write-ahead log
  return { ...sqliteSide(file), lock: () => file.explained(() => file.database.exec('begin; select 1 from store')) }
}

function inUse(location: string, note = ''): InvalidCall {
  return new InvalidCall(`copyStore: the store at ${location} is in use; stop its nodes first${note}`)
}

export function sqliteSide(file: SqliteFile): CopySide {
  return {
    ...fileConnection(file),
    knownFormat: SQLITE_MIGRATIONS.length,
    async lock() {
      try {
        // this fails if a node has the store open, as each connection holds a shared lock on the file even while idle
        file.database.exec('pragma locking_mode = exclusive; begin exclusive')
      } catch (error) {
        throw isBusy(error) ? inUse(file.path) : file.explain(error)
      }
    },
    insert: (table, rows) =>
      file.explained(() => {
        const columns = Object.keys(table.columns)
        const text = `insert into ${table.name} (${columns.join()}) values (${columns.map(() => '?').join()})`
        for (const row of rows) file.run(text, ...columns.map(column => row[column] ?? null))
      }),
    counter: () => file.explained(() => file.get<{ counter: number }>('select counter from store')!.counter),
    commit: (counter, origin) =>
      file.explained(() => {
        file.run('update store set counter = ?, origin = ?', counter, origin)
        file.run('commit')
      }),
  }
}

async function postgresSide(description: PostgresDescription, mustExist: boolean): Promise<CopySide> {
  const connection = await serverConnection(description, { mustExist, timeoutMs: STATEMENT_TIMEOUT_MS })
  const { location, query } = connection
  const s = quoted(description.schema)
  const tableNames = TABLES.map(({ name }) => `${s}.${name}`).join()
  const refuseSessions = async (): Promise<void> => {
    const fresh = await query(
      `select from ${s}.session where seen > clock_timestamp() - interval '${STALE_SESSION_MS} ms'`,
    )
    if (fresh.length > 0) throw inUse(location, ` (one that was killed counts for ${STALE_SESSION_MS / 1000} s)`)
  }
  return {
    ...connection,
    knownFormat: POSTGRES_MIGRATIONS.length,
    async lock() {
      await refuseSessions() // check before locking too, as the lock would block running nodes
      await query('begin isolation level read committed')
      await query(`set local lock_timeout = '10s'; set local statement_timeout = 0`)
      await query(`lock table ${s}.session, ${tableNames} in exclusive mode`)
      await refuseSessions()
    },
    async insert({ name, value, columns }, rows) {
      const names = Object.keys(columns)
      const selected = names.map(column => (column === value ? `${column}::json` : column))
      const declared = Object.entries(columns).map(([column, type]) => `${column} ${type}`)
      const records = `jsonb_to_recordset($1) as copied(${declared.join()})`
      await query(
        `insert into ${s}.${name} (${names.join()}) select ${selected.join()} from ${records}`,
        JSON.stringify(rows),
      )
    },
    counter: async () => (await query<{ last_value: number }>(`select last_value from ${s}.counter`))[0]!.last_value,
    async commit(counter, origin) {
      await query(`select setval('${s}.counter', $1)`, counter)
      await query(`do $$ ${allowPublication(s)} $$`)
      await query(`update ${s}.store set origin = $1`, origin)
      // no trigger marks the copied keys, so an index of the empty store would pass for complete
      await query(`do $$ begin delete from ${s}.index_group; exception when undefined_table then null; end $$`)
      await query(`analyze ${tableNames}`)
      await query('set local synchronous_commit = on; set local client_min_messages = warning')
      await query('commit')
    },
  }
}
