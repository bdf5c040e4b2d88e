// The PostgreSQL of `pnpm chaos cluster`: a primary with a synchronous standby, which can take over its address.
import { PostgresServer, sql } from '../../../packages/actors/test/fixtures/postgres-server.ts'
import { DATABASE_HOST } from './network.ts'

const LISTEN = { listen_addresses: '*' }

export class Database {
  readonly url: string
  #primary: PostgresServer
  #standby: PostgresServer | undefined

  private constructor(primary: PostgresServer, standby: PostgresServer) {
    this.url = `postgres://postgres@${DATABASE_HOST}:${primary.port}/postgres`
    this.#primary = primary
    this.#standby = standby
  }
  static async start(): Promise<Database> {
    const primary = await PostgresServer.start({ settings: LISTEN })
    primary.authenticate('host all all samenet trust')
    return new Database(primary, await primary.startStandby())
  }

  /** What each session does and waits for, to explain a run that is stuck. */
  sessions(): Promise<unknown[]> {
    return sql(
      this.url,
      `select pid, client_addr, state, wait_event, pg_blocking_pids(pid) as blocked_by, xact_start, left(query, 200) as query
        from pg_stat_activity where client_addr is not null order by client_addr`,
    )
  }

  crash(): Promise<void> {
    return this.#primary.crash()
  }
  restart(): Promise<void> {
    return this.#primary.restart()
  }
  async failOver(): Promise<void> {
    const standby = (this.#standby ??= await this.#primary.startStandby())
    await this.#primary.close()
    await standby.promote()
    standby.port = this.#primary.port
    await standby.restart(LISTEN)
    this.#primary = standby
    this.#standby = undefined
  }
  async close(): Promise<void> {
    await Promise.all([this.#primary.close(), this.#standby?.close()])
  }
}
