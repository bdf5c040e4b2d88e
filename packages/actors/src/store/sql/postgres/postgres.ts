// The PostgreSQL store, for nodes on several machines.
//
// Invariants:
// - Batches, actors' reads, searches and operators' reports each have their own connections, so a slow report delays no turn.
// - A store of format 1 is served through the routines of that format, until somebody migrates it.
import {
  type ActorKey,
  type StoreBatch,
  type BatchResult,
  MAX_PAGE_BYTES,
  type Page,
  type StateStore,
  type StoreInfo,
  WAKE_AGAIN_MS,
  WRITER_RETENTION_MS,
} from '../../contract.ts'
import type { PostgresDescription } from '../../description.ts'
import { sweptKeys } from '../../pages.ts'
import { PostgresBatches } from './batches.ts'
import { InboxCursors } from './inbox-cursors.ts'
import { PostgresIndex } from './indexes.ts'
import { Pool } from './pool.ts'
import { postgresProcesses } from './processes.ts'
import { quoted } from './schema.ts'
import type { PostgresServer } from './server.ts'
import { Session, type TimeListener } from './session.ts'
import { locationOf } from './setup.ts'
import { confirmed } from './standby.ts'
import {
  type Database,
  limited,
  type PagedSelect,
  type Purpose,
  rowLimit,
  SqlQueries,
  type Statement,
} from '../queries.ts'
import { EARLIEST_TIME, Sweep } from '../sweep.ts'

/** How many batches may be slow before others have to wait for a connection. */
const SPARE_CONNECTIONS = 4
const READ_CONNECTIONS = 2
/** Multiplies the timeout for operators' queries, which may count millions of keys. */
const REPORT_TIMEOUT_FACTOR = 10
/** How long `close` waits to delete the `session` row, which marks the store as in use by this process. */
const CLOSE_TIMEOUT_MS = 500
const EXPIRY_START: readonly number[] = [Number.MIN_SAFE_INTEGER, Number.MIN_SAFE_INTEGER]

type Pools = Readonly<Record<'batch' | Purpose, Pool>>

export class PostgresStore extends SqlQueries implements StateStore {
  readonly info: StoreInfo
  readonly index: PostgresIndex
  readonly processes: StateStore['processes']
  /** The schema's name, quoted for use in SQL. */
  readonly #schema: string
  readonly #pools: Pools
  readonly #session: Session
  readonly #batches: PostgresBatches
  readonly #sweep: Sweep
  /** The times at which the expiry of receipts and of keys goes on, so that it passes no deleted row twice in a round. */
  #expiryFrom = EXPIRY_START
  #closing: Promise<void> | undefined

  /** Creates the connection pools. `setUp` must have created the tables, and returned `id`. */
  constructor(server: PostgresServer, { schema, lanes, timeout }: PostgresDescription, id: string) {
    const s = quoted(schema)
    const pools: Pools = {
      batch: new Pool(server, lanes, timeout, SPARE_CONNECTIONS),
      actor: new Pool(server, READ_CONNECTIONS, timeout),
      search: new Pool(server, READ_CONNECTIONS, timeout * REPORT_TIMEOUT_FACTOR),
      report: new Pool(server, 1, timeout * REPORT_TIMEOUT_FACTOR),
    }
    super(databaseOf(s, pools))
    this.info = { id, kind: 'postgres', location: locationOf(server, schema), lanes }
    this.#schema = s
    this.#pools = pools
    const session = (this.#session = new Session(s, pools.actor, this.info.location))
    this.index = new PostgresIndex(databaseOf(s, pools), session)
    // Behind a herd of actors' reads, a renewal could wait until its row has lapsed.
    this.processes = postgresProcesses(s, pools.batch, session)
    const cursors = new InboxCursors(s, pools.actor)
    this.#batches = new PostgresBatches({ schema: s, pool: pools.batch, session, cursors, timeoutMs: timeout })
    this.#sweep = new Sweep({
      read: (ranges, now) =>
        pools.actor.result(`select ${s}.read_wakes($1, $2, $3) as result`, [
          JSON.stringify(ranges),
          now,
          EARLIEST_TIME,
        ]),
      readAhead: (starts, limit) => pools.actor.result(readAhead(s), [JSON.stringify(starts), limit, starts.length]),
      change: changes =>
        pools.actor.result(session.isFormat1 ? changeWakesOfFormat1(s) : `call ${s}.change_wakes($1)`, [
          JSON.stringify(changes),
        ]),
    })
  }

  /** Marks the store as in use by this process, until `close`. */
  keepSession(onTime?: TimeListener): Promise<void> {
    return this.#session.keep(onTime)
  }

  exchange(batch: StoreBatch): Promise<BatchResult> {
    return this.#batches.exchange(batch)
  }

  async sweep(groups: readonly string[], now: number, limit: number): Promise<Page<ActorKey>> {
    if (!this.#session.isFormat1) return await this.#sweep.next(groups, now, limit)
    await this.#sweep.repair.step(groups, Math.floor(now))
    const values = [JSON.stringify(groups), Math.floor(now), Math.floor(now) + WAKE_AGAIN_MS, rowLimit(limit)]
    const taken = await this.#pools.actor.result<string[][]>(`call ${this.#schema}.sweep($1, $2, $3, $4)`, values)
    const byGroup = taken.map((keys, at) => keys.map(key => ({ group: groups[at]!, key })))
    return sweptKeys(byGroup, limit)
  }

  async expire(now: number, limit: number): Promise<number> {
    const { report } = this.#pools
    const values = [Math.floor(now), WRITER_RETENTION_MS, rowLimit(limit)]
    if (this.#session.isFormat1) return await report.result(`call ${this.#schema}.expire($1, $2, $3)`, values)
    const text = `call ${this.#schema}.expire_2($1, $2, $3, $4, $5)`
    const [count, ...from] = await report.result<[number, ...number[]]>(text, [...values, ...this.#expiryFrom])
    this.#expiryFrom = count >= limit ? from : EXPIRY_START
    return count
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close())
  }

  async #close(): Promise<void> {
    const { batch, actor, report, search } = this.#pools
    batch.close()
    report.close()
    search.close()
    const giveUp = setTimeout(() => actor.close(), CLOSE_TIMEOUT_MS)
    await this.#session.end()
    clearTimeout(giveUp)
    actor.close()
  }
}

function databaseOf(schema: string, pools: Pools): Database {
  return {
    prefix: `${schema}.`,
    select: (statement, purpose) => pools[purpose].query(statement),
    page: (select, purpose) => readPage(select, statement => pools[purpose].query(statement)),
    change: async ({ text, values }) =>
      (await pools.batch.result(confirmed(schema, `${text} returning true as result`), values)) === true,
  }
}

/** Reads one page of a query. The server applies MAX_PAGE_BYTES, so that rows beyond it are not transferred. */
export async function readPage<T>(
  select: PagedSelect,
  query: (statement: Statement) => Promise<Record<string, unknown>[]>,
): Promise<Page<T>> {
  const { order, limit, sizeColumn } = select
  if (sizeColumn === undefined) {
    const items = (await query(limited(select))) as T[]
    return { items, more: items.length >= limit }
  }
  const { text, values } = limited(select)
  const size = `coalesce(octet_length(${sizeColumn}), 0)`
  const summed = `select *, sum(${size}) over (order by ${order} rows unbounded preceding) as page_bytes from (${text}) page`
  const rows = await query({
    text: `select * from (${summed}) summed where page_bytes - ${size} < ${MAX_PAGE_BYTES} order by ${order}`,
    values,
  })
  const more = rows.length >= limit || Number(rows.at(-1)?.['page_bytes']) >= MAX_PAGE_BYTES
  for (const row of rows) delete row['page_bytes']
  return { items: rows as T[], more }
}

/**
 * The planner cannot see the inner limit, so it follows the index even if it expects few rows. The other limits keep its
 * estimate below the cost from which it would compile the query (jit).
 */
const readAhead = (s: string): string => `select json_agg(to_json(array(
    select json_build_array(address, key, wake, ready) from (select ctid as address, key, wake, ready from ${s}.message
      where grp = start->>'group' and wake >= (start->>'from')::bigint order by wake limit (select $2::int)) as page
    limit $2)) order by place) as result
  from (select * from jsonb_array_elements($1) with ordinality limit $3) as given(start, place)`

/** Format 1 lacks the procedure `change_wakes`. */
const changeWakesOfFormat1 = (s: string): string => `with taken as (
    select m.ctid as address, (change->>4)::bigint as new_wake from jsonb_array_elements($1) as change join ${s}.message m
      on m.ctid = (change->>0)::tid and key = change->>1 and wake = (change->>2)::bigint and grp = change->>3
      for update of m skip locked),
  changed as (update ${s}.message set wake = new_wake from taken where ctid = address returning grp as "group", key)
  select coalesce(json_agg(changed), '[]') as result from changed`
