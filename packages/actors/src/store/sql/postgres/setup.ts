// Prepares a PostgreSQL database as a store: checks the server, and creates or migrates the tables.
//
// Invariants:
// - A store that exists opens even if it cannot be migrated, so the role needs no privilege to create anything.
// - A node never opens a store whose routines use another schema.
// - A failure that an operator must fix is StoreUnusable, with advice. A transient one is StoreUnavailable.
import type { PostgresDescription } from '../../description.ts'
import { StoreUnusable } from '../../errors.ts'
import { checkFormat, damaged, missing, type StoreRecord } from '../format.ts'
import { PostgresConnection, PostgresFailure } from './pool.ts'
import type { PostgresServer } from './server.ts'
import { strayRoutines } from './renamed-schema.ts'
import { definitionsOf, type Migration, migrationSql, POSTGRES_MIGRATIONS, quoted } from './schema.ts'
import { confirmed } from './standby.ts'

const MIN_SERVER_VERSION = 13
/** The timeout of a migration, which may build an index on a large table, or wait for another node that does. */
const MIGRATION_TIMEOUT_MS = 600_000
export const ADMINISTRATOR = 'let an administrator run the SQL of postgresSchema({ schema, role })'
/** The SQLSTATEs of a migration that is not allowed: no privilege, read-only, published while locked, an event trigger. */
const NOT_ALLOWED: ReadonlySet<string> = new Set(['42501', '25006', '55000', 'P0001'])
/**
 * At a stricter isolation level, a node that has waited for the lock would not see the previous node's migration. A
 * cancelled wait for a standby shows only in a warning.
 */
const MIGRATION_SETTINGS = `set transaction isolation level read committed; set local statement_timeout = 0;
  set local lock_timeout = 0; set local client_min_messages = warning;
  select set_config('synchronous_commit', 'on', true) where current_setting('synchronous_commit') = 'off';`

export interface SetUpOptions {
  /** Refuses a database that has no store yet. It is for readers, which call no routine. */
  readonly mustExist?: boolean
  /** Replaces the built-in migrations, in tests. */
  readonly migrations?: readonly Migration[]
}

/** Checks the server, creates or migrates the tables if needed, and returns the store's id. */
export async function setUp(
  server: PostgresServer,
  description: PostgresDescription,
  { mustExist = false, migrations = POSTGRES_MIGRATIONS }: SetUpOptions = {},
): Promise<string> {
  const { schema, timeout, migrate } = description
  const s = quoted(schema)
  const location = locationOf(server, schema)
  const connection = new PostgresConnection(server)
  const query = <T>(text: string, ...values: string[]): Promise<T[]> => connection.query({ text, values }, timeout)
  const readRecord = async (): Promise<StoreRecord | undefined> => {
    const tables = await query(`select from pg_catalog.pg_tables where schemaname = $1 and tablename = 'store'`, schema)
    if (tables.length === 0) return undefined
    const [record] = await query<StoreRecord>(`select id, format, oldest_format from ${s}.store`)
    return checkFormat(record, migrations.length, location)
  }
  const isRenamed = async (): Promise<boolean> =>
    !mustExist && (await query(strayRoutines(schema, definitionsOf(schema)))).length > 0
  try {
    await connection.connect(timeout)
    const [settings] = await query<ServerSettings>(
      `select current_setting('server_version_num')::int as version, current_setting('server_encoding') as encoding`,
    )
    checkServer(settings!, location)
    let record = await readRecord()
    if (mustExist && record === undefined) throw missing(location)
    if (!migrate && record === undefined) {
      throw new StoreUnusable(`the store at ${location} has no tables, and \`migrate\` is false; ${ADMINISTRATOR}`)
    }
    if (migrate && ((record?.format ?? 0) < migrations.length || (await isRenamed()))) {
      const text = MIGRATION_SETTINGS + migrationSql(schema, migrations)
      await connection
        .query({ text, values: [] }, Math.max(timeout, MIGRATION_TIMEOUT_MS))
        .catch((error: PostgresFailure) => {
          if (record === undefined || !NOT_ALLOWED.has(error.state)) throw error
        })
      record = await readRecord()
    }
    if (await isRenamed()) {
      const problem = 'has been renamed, and its routines still use the schema of the earlier name'
      throw new StoreUnusable(`the store at ${location} ${problem}; ${ADMINISTRATOR}`)
    }
    // fails if a table is missing, or if the role may not read it
    await query(`select from ${s}.actor, ${s}.entry, ${s}.receipt, ${s}.message, ${s}.writer, ${s}.session limit 0`)
    // a store that no batch has reached may be left by an attempt that no standby has confirmed
    const isUnused = `select where current_setting('transaction_read_only') = 'off' and not exists (select from ${s}.writer)`
    if (!mustExist && (await query(isUnused)).length > 0) await query(confirmed(s, 'select true as result'))
    return record!.id
  } catch (error) {
    throw error instanceof PostgresFailure ? explain(error, location) : error
  } finally {
    connection.close()
  }
}

export const locationOf = (server: PostgresServer, schema: string): string => `${server.location} (schema ${schema})`

interface ServerSettings {
  readonly version: number
  readonly encoding: string
}

function checkServer({ version, encoding }: ServerSettings, location: string): void {
  if (version < MIN_SERVER_VERSION * 10_000) {
    throw new StoreUnusable(`the store at ${location} needs PostgreSQL ${MIN_SERVER_VERSION} or later`)
  }
  if (encoding !== 'UTF8') {
    throw new StoreUnusable(`the database at ${location} has the encoding ${encoding}; create one with UTF8`)
  }
}

function explain(failure: PostgresFailure, location: string): Error {
  const { state, reason } = failure
  const unusable = (advice: string): Error =>
    new StoreUnusable(`cannot use the store at ${location}: ${reason}; ${advice}`)
  if (failure.isRefusal) return new StoreUnusable(`cannot use the store at ${location}: ${reason}`)
  switch (state) {
    case '42501':
      return unusable(ADMINISTRATOR)
    case '42P07': // a table of that name exists
    case '42703': // the table `store` has other columns
      return unusable('the schema holds tables of another program, so name another one with the option `schema`')
    case '42P01':
      return damaged(location, reason)
    default:
      return failure
  }
}
