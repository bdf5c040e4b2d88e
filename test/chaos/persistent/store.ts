// The store of `pnpm chaos persistent`: PostgreSQL with a proxy before it for each node, or one SQLite file.
//
// The run can take a protection out of its own store, to show that it would notice the loss. Troupe has no switch for
// that: the run replaces the functions in PostgreSQL, and rewrites the statements of SQLite (unfenced-sqlite.ts).
import { postgres, type StoreDescription } from '@troupe/actors/persistent'
import { PostgresServer, viaPort } from '../../../packages/actors/test/fixtures/postgres-server.ts'
import { TcpProxy } from '../../../packages/actors/test/fixtures/tcp-proxy.ts'
import { count, type Database, PostgresDatabase, SqliteDatabase } from '../../persistent/databases.ts'

export const STORES = ['postgres', 'pgbouncer', 'sqlite'] as const
export type StoreName = (typeof STORES)[number]
/**
 * `fence`: the check of a commit's epoch. `repeats`: the recognition of a batch that is sent again. `atomicity`: the
 * single commit of a transaction, which the nodes take out themselves (split-commits.ts).
 */
export const PROTECTIONS = ['fence', 'repeats', 'atomicity'] as const
export type Protection = (typeof PROTECTIONS)[number]

export interface ChaosStore {
  readonly database: Database
  /** Flags of Node.js for the nodes. */
  readonly flags: readonly string[]
  descriptionFor(node: string): StoreDescription
  /** Call it when the nodes have created the tables. It starts to count fenced commits, and takes the protection out. */
  instrument(): Promise<void>
  /** Drops the records of expelled nodes, so that only epochs stop their late batches, as before such a record arrives. */
  ignoreExpulsions(): Promise<void>
  counts(): Promise<Record<string, number>>
  close(): Promise<void>
}

const IS_EXPULSION = `(new.id like 'expelled %')`

/** For each protection: the functions that have it, the text that implements it, and what replaces that text. */
const REMOVALS: Record<Protection, readonly (readonly [routine: string, text: string, replacement: string])[]> = {
  fence: [
    ['apply_commit', ' and epoch = verdict', ''],
    ['apply_batch_3', ' and epoch = verdict', ''],
    ['apply_states_2', ' and epoch = (op->2)::bigint', ''],
  ],
  repeats: [
    ['apply_batch_3', 'coalesce(last.batch = batch_number, false)', 'false'],
    ['apply_batch_2', 'coalesce(last.batch = batch_number, false)', 'false'],
  ],
  atomicity: [],
}

export class ProxiedPostgres implements ChaosStore {
  readonly database: PostgresDatabase
  readonly flags = []
  readonly proxies = new Map<string, TcpProxy>()
  readonly #without: Protection | undefined

  private constructor(server: PostgresServer, without: Protection | undefined) {
    this.database = new PostgresDatabase(server)
    this.#without = without
  }

  static async start(nodes: readonly string[], isPooled: boolean, without?: Protection): Promise<ProxiedPostgres> {
    const server = await PostgresServer.start()
    const store = new ProxiedPostgres(server, without)
    const port = isPooled ? await server.startPgBouncer() : server.port
    for (const node of nodes) store.proxies.set(node, await TcpProxy.start(port))
    return store
  }

  descriptionFor(node: string): StoreDescription {
    const { server, schema } = this.database
    return postgres(viaPort(server.url, this.proxies.get(node)!.port), { schema })
  }

  ignoreExpulsions(): Promise<void> {
    return this.database.execute(`
      create function skip_row() returns trigger language plpgsql as $$ begin return null; end $$;
      create trigger ignore_expulsions before insert on writer for each row when ${IS_EXPULSION} execute function skip_row()`)
  }

  async instrument(): Promise<void> {
    const { database } = this
    await database.execute(`
      create table fenced (writer text);
      create function count_fenced() returns trigger language plpgsql
        as $$ begin insert into ${database.schema}.fenced values (new.id); return null; end $$;
      create trigger count_fenced after insert or update on writer
        for each row when (-1 = any (new.verdicts) and not ${IS_EXPULSION}) execute function count_fenced()`)
    for (const [routine, text, replacement] of this.#without === undefined ? [] : REMOVALS[this.#without]) {
      const [found] = await database.query<{ code: string }>(`select pg_get_functiondef('${routine}'::regproc) as code`)
      if (!found!.code.includes(text)) throw new Error(`the function ${routine} does not contain '${text}'`)
      await database.execute(found!.code.replaceAll(text, replacement))
    }
  }

  async counts(): Promise<Record<string, number>> {
    const lost = [...this.proxies.values()].reduce((sum, { counts }) => sum + counts.lostAnswers, 0)
    return { 'fenced batches': await count(this.database, 'fenced'), 'lost answers': lost }
  }

  async close(): Promise<void> {
    await Promise.all([...this.proxies.values()].map(proxy => proxy.close()))
    await this.database.server.close()
  }
}

class SharedSqlite implements ChaosStore {
  readonly database = new SqliteDatabase()
  readonly flags: readonly string[]

  constructor(without: Protection | undefined) {
    this.flags = without === 'fence' ? ['--import', import.meta.resolve('./unfenced-sqlite.ts')] : []
  }
  descriptionFor(): StoreDescription {
    return this.database.store
  }
  ignoreExpulsions(): Promise<void> {
    return this.database.execute(
      `create trigger ignore_expulsions before insert on writer when ${IS_EXPULSION} begin select raise(ignore); end`,
    )
  }
  instrument(): Promise<void> {
    return this.database.execute(`
      create table fenced (writer text);
      create trigger count_fenced after insert on writer when new.verdicts like '%-1%' and not ${IS_EXPULSION}
        begin insert into fenced values (new.id); end`)
  }
  async counts(): Promise<Record<string, number>> {
    return { 'fenced batches': await count(this.database, 'fenced') }
  }
  async close(): Promise<void> {
    this.database.remove()
  }
}

export async function startStore(name: StoreName, nodes: readonly string[], without?: Protection): Promise<ChaosStore> {
  return name === 'sqlite'
    ? new SharedSqlite(without)
    : await ProxiedPostgres.start(nodes, name === 'pgbouncer', without)
}
