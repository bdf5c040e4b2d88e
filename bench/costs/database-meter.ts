// Counts what a PostgreSQL server does, by its own statistics. It needs PostgreSQL 15 to 17.
import pg from 'pg'
import type { Cost } from './budget.ts'

/** Nested statements count too. Nothing but commits may write or sync the log. */
export const SERVER_SETTINGS: Readonly<Record<string, string>> = {
  shared_preload_libraries: 'pg_stat_statements',
  'pg_stat_statements.track': 'all',
  autovacuum: 'off',
  full_page_writes: 'off',
  wal_writer_delay: '10s',
}

export class DatabaseMeter {
  readonly #client: pg.Client
  #position = ''

  private constructor(client: pg.Client) {
    this.#client = client
  }

  static async open(url: string): Promise<DatabaseMeter> {
    const client = new pg.Client(url)
    await client.connect()
    await client.query(`set pg_stat_statements.track = 'none';
      create extension if not exists pg_stat_statements; create extension if not exists pg_walinspect;
      select pg_stat_reset_shared('wal')`)
    return new DatabaseMeter(client)
  }

  async reset(): Promise<void> {
    const { rows } = await this.#client.query('select pg_stat_statements_reset(), pg_current_wal_flush_lsn() as lsn')
    this.#position = rows[0].lsn
  }

  /** Returns the counts since `reset`. */
  async read(): Promise<Cost> {
    // `pg_get_wal_records_info` refuses an empty range.
    const text = `select sum(calls) filter (where toplevel)::int as "roundTrips", sum(calls)::int as statements,
        case when pg_current_wal_flush_lsn() = $1 then 0 else
          (select count(*)::int from pg_get_wal_records_info($1, pg_current_wal_flush_lsn()) where record_type = 'COMMIT')
        end as commits,
        (pg_current_wal_flush_lsn() - $1)::int as "logBytes"
      from pg_stat_statements`
    return (await this.#client.query<Cost>(text, [this.#position])).rows[0]!
  }

  /** Returns the syncs since `open`. It ends the other connections, as they report theirs at once only then. */
  async close(): Promise<number> {
    await this.#client.query(`select pg_terminate_backend(pid, 10000) from pg_stat_activity
      where backend_type = 'client backend' and pid <> pg_backend_pid()`)
    const { rows } = await this.#client.query('select wal_sync::int from pg_stat_wal')
    await this.#client.end()
    return rows[0].wal_sync
  }
}
