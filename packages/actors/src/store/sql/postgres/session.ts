// Keeps this process's row in `session` fresh, by which `copyStore` detects that a PostgreSQL store is in use.
//
// Invariants:
// - Each refresh also reads what may change under a running node: the store's routines, the server's standbys and time.
// - The first one raises the store's counter (`NUMBERS_PER_MS`).
// - It waits for no standby, and ignores errors, because batches report an outage.
import { randomUUID } from 'node:crypto'
import { NEVER, NUMBERS_PER_MS, SMALL_COUNTER_LIMIT } from '../../contract.ts'
import type { Pool } from './pool.ts'
import { ADMINISTRATOR } from './setup.ts'
import { HAS_STANDBY } from './standby.ts'

export const SESSION_REFRESH_MS = 5_000
const WITHOUT_WAITING = `set_config('synchronous_commit', 'off', true)`
const SERVER_TIME = '(1000 * extract(epoch from clock_timestamp()))::bigint'
/** The counter is raised only by this much or more, which other nodes cannot draw between its read and its write. */
const MIN_COUNTER_STEP = 100_000

/** Gets the server's time in ms since 1970, and how long the query for it took. */
export type TimeListener = (time: number, tookMs: number) => void

export class Session {
  /** True while this role has only the routines of format 1, as it may not migrate the store. */
  isFormat1 = false
  /** True if this role may call the procedures of format 3, which check a batch's node. */
  hasFormat3 = false
  /** False if the latest refresh has found no synchronous standby, and no batch has failed since. */
  mayHaveStandby = true
  readonly #id = randomUUID()
  readonly #schema: string
  readonly #pool: Pool
  readonly #location: string
  #timer: NodeJS.Timeout | undefined
  #refreshing: Promise<void> | undefined
  #hasEnded = false
  #hasRaisedCounter = false

  constructor(schema: string, pool: Pool, location: string) {
    this.#schema = schema
    this.#pool = pool
    this.#location = location
  }

  /** Refreshes the row until `end`. Resolves after the first attempt. */
  async keep(onTime?: TimeListener): Promise<void> {
    await (this.#refreshing = this.#refresh(onTime).catch(() => {}))
    if (!this.#hasEnded) this.#timer = setTimeout(() => void this.keep(onTime), SESSION_REFRESH_MS).unref()
  }

  async end(): Promise<void> {
    this.#hasEnded = true
    clearTimeout(this.#timer)
    await this.#refreshing
    // if this delete fails, the row becomes stale after some seconds anyway
    const text = `delete from ${this.#schema}.session where id = $1 returning ${WITHOUT_WAITING}`
    await this.#pool.query({ text, values: [this.#id] }).catch(() => {})
  }

  async #refresh(onTime: TimeListener | undefined): Promise<void> {
    // the column `format` would not do: a logical replica gets its value, but not the routines
    const text = `insert into ${this.#schema}.session values ($1, now()) on conflict (id) do update set seen = now()
      returning ${WITHOUT_WAITING}, ${HAS_STANDBY} as "hasStandby", ${SERVER_TIME} as time,
        has_function_privilege(to_regproc('${this.#schema}.exchange_2'), 'execute') is not true as "isFormat1",
        has_function_privilege(to_regproc('${this.#schema}.exchange_3'), 'execute') is true as "hasFormat3"`
    type Found = Record<'hasStandby' | 'isFormat1' | 'hasFormat3', boolean> & { time: number }
    const sentAt = performance.now()
    const [found] = await this.#pool.query<Found>({ text, values: [this.#id] })
    onTime?.(found!.time, performance.now() - sentAt)
    if (found!.isFormat1 && !this.isFormat1) {
      const problem = 'has the older format 1, in which locked rows and backlogs delay other keys'
      process.emitWarning(`the store at ${this.#location} ${problem}; ${ADMINISTRATOR}`)
    }
    this.isFormat1 = found!.isFormat1
    this.hasFormat3 = found!.hasFormat3 && !found!.isFormat1
    this.mayHaveStandby = found!.hasStandby
    if (!this.#hasRaisedCounter) await this.#raiseCounter(Math.min(found!.time * NUMBERS_PER_MS, NEVER))
  }

  /** Call it when the database has lost commits, and with them numbers that it has given out. */
  async raiseCounterAgain(): Promise<void> {
    this.#hasRaisedCounter = false
    await this.#refresh(undefined).catch(() => {}) // the next refresh tries again
  }

  async #raiseCounter(to: number): Promise<void> {
    const [counter, store] = [`${this.#schema}.counter`, `${this.#schema}.store`]
    // Of two nodes that start at once, the second must read what the first has set.
    const text = `do $$ declare place text; server text; timeline text := 'unknown'; begin
      perform ${WITHOUT_WAITING}, pg_advisory_xact_lock(hashtextextended('troupe ${counter}', 0));
      if (select is_called and last_value < ${SMALL_COUNTER_LIMIT} from ${counter}) then
        -- a dump gets other object ids, and a recovery to a point in time or a failover begins another timeline
        -- (managed servers such as Aurora may refuse either function)
        begin server := (pg_control_system()).system_identifier; exception when others then null; end;
        begin timeline := left(pg_walfile_name(pg_current_wal_lsn()), 8); exception when others then null; end;
        select concat_ws(' ', 'at', server, oid, '${counter}'::regclass::oid, timeline) into place
          from pg_database where datname = current_database();
        update ${store} set origin = place where coalesce(origin, '') not like 'at %';
        if (select origin from ${store}) = place then return; end if;
      end if;
      perform setval('${counter}', ${to}) from ${counter} where last_value < ${to - MIN_COUNTER_STEP};
    end $$`
    await this.#pool.query({ text, values: [] })
    this.#hasRaisedCounter = true
    await this.#warnOfUnknownTimeline(to)
  }

  /** Raising the counter unasked would break programs that keep their tokens in 32 bits. */
  async #warnOfUnknownTimeline(to: number): Promise<void> {
    const counter = `${this.#schema}.counter`
    const text = `select 1 from ${this.#schema}.store, ${counter}
      where origin like 'at % unknown' and last_value < ${SMALL_COUNTER_LIMIT}`
    if ((await this.#pool.query({ text, values: [] })).length === 0) return
    process.emitWarning(
      `the store at ${this.#location} cannot detect a restore from a snapshot, as the server refuses pg_current_wal_lsn(), so fencing tokens could repeat after one. Give your tokens 64-bit columns, and run once: select setval('${counter}', ${to})`,
    )
  }
}
