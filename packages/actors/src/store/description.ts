// Describes a system's store as plain data, because the store is opened on another thread than the one that configures
// it.
//
// Invariants:
// - A description is validated when it is created, so a mistake shows in the user's own stack trace.
// - No error quotes a URL, which may contain a password.
import { InvalidCall } from '../core/errors.ts'

/** The configuration of the database that stores persistent actors. `sqlite()` and `postgres()` create one. */
export type StoreDescription = SqliteDescription | PostgresDescription

export interface SqliteDescription {
  readonly kind: 'sqlite'
  readonly path: string
}

export interface PostgresDescription {
  readonly kind: 'postgres'
  readonly url: string
  readonly schema: string
  readonly lanes: number
  readonly timeout: number
  readonly migrate: boolean
}

/** The options of `postgres()`. */
export interface PostgresOptions {
  /**
   * The schema that holds the tables: lowercase letters, digits and `_`. Each cluster needs its own.
   * @default 'troupe'
   */
  readonly schema?: string | undefined
  /**
   * How many batches of commits may be under way at once, from 1 to 16. Each takes a connection.
   * @default 2
   */
  readonly lanes?: number | undefined
  /**
   * After how many ms a silent connection is replaced. The timeout doubles while calls keep exceeding it.
   * @default 3000
   */
  readonly timeout?: number | undefined
  /**
   * Whether to create and migrate the tables. With false, an administrator runs `postgresSchema()` instead.
   * @default true
   */
  readonly migrate?: boolean | undefined
}

/** The name of the store in a `dataDir`. */
export const STORE_FILE = 'store.sqlite'

const MAX_LANES = 16
const MAX_TIMEOUT_MS = 3_600_000
const OPTIONS = ['schema', 'lanes', 'timeout', 'migrate']

/**
 * A store in one SQLite file, which is created with its folder if need be. Processes of one machine can share it. It
 * must be on a local disk.
 */
export function sqlite(path: string): SqliteDescription {
  if (typeof path !== 'string' || path === '' || path.includes('\0')) {
    throw new InvalidCall("sqlite() takes the path of a file, such as './data/store.sqlite'")
  }
  if (/^[a-z][\w+]+:\/\//i.test(path)) throw new InvalidCall('sqlite() takes a path, not a URL')
  if (path === ':memory:') throw new InvalidCall('sqlite() takes the path of a file; for tests, use a temporary folder')
  return { kind: 'sqlite', path }
}

/**
 * A store in PostgreSQL, for nodes on several machines. It needs the package `pg`. The URL also sets TLS, as in
 * `postgres://user:password@host/database?sslmode=verify-full`.
 */
export function postgres(url: string, options: PostgresOptions = {}): PostgresDescription {
  if (typeof url !== 'string' || !/^postgres(ql)?:\/\//.test(url)) {
    const got = typeof url === 'string' ? '' : `, not ${typeof url}`
    throw new InvalidCall(`postgres() takes a URL such as 'postgres://user:password@host/database'${got}`)
  }
  const unknown = Object.keys(options).find(name => !OPTIONS.includes(name))
  if (unknown !== undefined)
    throw new InvalidCall(`postgres() has no option '${unknown}'; it has ${OPTIONS.join(', ')}`)
  const { schema = 'troupe', lanes = 2, timeout = 3_000, migrate = true } = options
  if (!Number.isInteger(lanes) || lanes < 1 || lanes > MAX_LANES) {
    throw new InvalidCall(`postgres(): lanes must be an integer from 1 to ${MAX_LANES}`)
  }
  if (typeof timeout !== 'number' || !(timeout >= 1 && timeout <= MAX_TIMEOUT_MS)) {
    throw new InvalidCall(`postgres(): timeout must be from 1 to ${MAX_TIMEOUT_MS} ms`)
  }
  if (typeof migrate !== 'boolean') throw new InvalidCall('postgres(): migrate must be true or false')
  return { kind: 'postgres', url, schema: checkSchema(schema), lanes, timeout, migrate }
}

/** Returns the schema's name, or throws InvalidCall. It is spliced into SQL, so it may contain nothing to escape. */
export function checkSchema(schema: string): string {
  if (typeof schema === 'string' && /^(?!pg_)[a-z_][a-z\d_]{0,62}$/.test(schema)) return schema
  throw new InvalidCall(
    'a schema has at most 63 lowercase letters, digits and _, and starts with neither a digit nor pg_',
  )
}
