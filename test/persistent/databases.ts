// A real, empty store for a test, with access from the side: SQL, and another session that locks out all writers.
//
// Invariants: nothing here goes through Troupe, so a test sees what the database holds. Both kinds accept the same SQL,
// with the tables' plain names.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { postgres, sqlite, type StoreDescription } from '@troupe/actors/persistent'
import { postgresProgram, type PostgresServer, sql } from '../../packages/actors/test/fixtures/postgres-server.ts'

export interface Database {
  readonly store: StoreDescription
  /** Runs a query, and returns its rows. */
  query<T>(text: string): Promise<T[]>
  /** Runs statements that return nothing. */
  execute(text: string): Promise<void>
  /**
   * Starts a process that takes the write lock, runs `statement` and does not commit. Reads go on. The function that it
   * returns kills that process.
   */
  lock(statement?: string): Promise<() => Promise<void>>
}

/** Starts a program that prints when it has the lock, and holds it for as long as its standard input is open. */
async function holdLock(program: string, args: string[], input = ''): Promise<() => Promise<void>> {
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] })
  const exited = once(child, 'exit')
  child.stdin.write(input)
  const isLocked = await Promise.race([once(child.stdout, 'data').then(() => true), exited.then(() => false)])
  if (!isLocked) throw new Error('the process that was to lock the store has ended')
  return async () => {
    child.kill('SIGKILL')
    await exited
  }
}

const BUSY_TIMEOUT_MS = 30_000
const LOCK_SQLITE = `
  const [, path, statement] = process.argv
  globalThis.database = new (require('node:sqlite').DatabaseSync)(path, { timeout: ${BUSY_TIMEOUT_MS} })
  database.exec('begin immediate; ' + statement)
  console.log('locked')
  process.stdin.resume()`

export class SqliteDatabase implements Database {
  readonly #folder = mkdtempSync(join(tmpdir(), 'troupe-sqlite-'))
  readonly path = join(this.#folder, 'store.sqlite')
  readonly store = sqlite(this.path)

  async query<T>(text: string): Promise<T[]> {
    using database = new DatabaseSync(this.path, { timeout: BUSY_TIMEOUT_MS })
    return database
      .prepare(text)
      .all()
      .map(row => ({ ...row }) as T)
  }
  async execute(text: string): Promise<void> {
    using database = new DatabaseSync(this.path, { timeout: BUSY_TIMEOUT_MS })
    database.exec(text)
  }
  lock(statement = ''): Promise<() => Promise<void>> {
    return holdLock(process.execPath, ['-e', LOCK_SQLITE, this.path, statement])
  }
  remove(): void {
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 20 })
  }
}

let schemas = 0

/** A schema of its own on a server. */
export class PostgresDatabase implements Database {
  readonly server: PostgresServer
  readonly schema = `store_${++schemas}`
  readonly store: StoreDescription

  constructor(server: PostgresServer) {
    this.server = server
    this.store = postgres(server.url, { schema: this.schema })
  }
  query<T>(text: string): Promise<T[]> {
    return sql<T>(this.server.url, `set search_path = ${this.schema}; ${text}`)
  }
  async execute(text: string): Promise<void> {
    await this.query(text)
  }
  lock(statement = ''): Promise<() => Promise<void>> {
    const lock = `set search_path = ${this.schema}; begin; lock table actor in exclusive mode; ${statement};\n\\echo locked\n`
    return holdLock(postgresProgram('psql'), ['--no-psqlrc', '--quiet', '--set=ON_ERROR_STOP=1', this.server.url], lock)
  }
}

export async function count(database: Database, from: string): Promise<number> {
  const [row] = await database.query<{ n: number | string }>(`select count(*) as n from ${from}`)
  return Number(row!.n)
}

/** The JSON values of a column, parsed, with the key of each row. `from` names the table, and may add conditions. */
export async function valuesOf<T>(database: Database, column: string, from: string): Promise<[key: string, T][]> {
  const rows = await database.query<{ key: string; json: string }>(
    `select key, cast(${column} as text) as json from ${from}`,
  )
  return rows.map(({ key, json }) => [key, JSON.parse(json) as T])
}
