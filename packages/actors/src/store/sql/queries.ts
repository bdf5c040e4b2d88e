// The queries that SQLite and PostgreSQL share. Both have the same tables, and these statements mean the same in both.
//
// Invariants:
// - A statement's text consists of constants and the validated schema name. Everything else is a parameter.
// - Each query is served by an index, in the order of that index, so it reads only what it returns.
import {
  type ActorKey,
  type GroupStatistics,
  type KeyCount,
  type KeyQuery,
  type ListedKey,
  type ListedMessage,
  type MessageId,
  type MessageQuery,
  type Page,
  type Row,
  type RowQuery,
  type StoredState,
  WAKE_AGAIN_MS,
} from '../contract.ts'
import { checkQuery } from '../names.ts'
import { rangeOf } from '../pages.ts'

const MAX_ROWS = 2 ** 31 - 1

export type SqlValue = string | number | null

/** An SQL statement and the values of its parameters, which are written `$1`, `$2` and so on. */
export interface Statement {
  readonly text: string
  readonly values: readonly SqlValue[]
}

export interface PagedSelect extends Statement {
  /** The `order by` clause, in terms of the result's column names. */
  readonly order: string
  readonly limit: number
  /** The column whose text counts towards MAX_PAGE_BYTES. */
  readonly sizeColumn?: string
}

/**
 * Selects the connection pool of a query. `actor`: a persistent actor waits for it. `report`: an operator's, maybe
 * slow. `search`: a query of an index, which the program waits for, and which may be slow.
 */
export type Purpose = 'actor' | 'report' | 'search'

export interface Database {
  /** The prefix of table names in SQL: the schema and a dot in PostgreSQL, and empty in SQLite. */
  readonly prefix: string
  select<T>(statement: Statement, purpose: Purpose): Promise<T[]>
  page<T>(select: PagedSelect, purpose: Purpose): Promise<Page<T>>
  /** Runs one write as a durable transaction. Returns whether it has changed a row. */
  change(statement: Statement): Promise<boolean>
}

/** Builds a `where` clause, and numbers its parameters. */
export class Conditions {
  readonly values: SqlValue[] = []
  readonly #conditions: string[] = []

  /** Adds a condition in which each `?` stands for one value. The condition is skipped if any value is undefined. */
  and(condition: string, ...values: (SqlValue | undefined)[]): this {
    if (values.includes(undefined)) return this
    checkQuery(values)
    this.#conditions.push(condition.replaceAll('?', () => `$${this.values.push(values.shift()!)}`))
    return this
  }

  get text(): string {
    return this.#conditions.length === 0 ? '' : `where ${this.#conditions.join(' and ')}`
  }
}

const ofKey = ({ group, key }: ActorKey): Conditions => new Conditions().and('grp = ? and key = ?', group, key)
const ofFailing = (id: MessageId): Conditions => ofKey(id).and('name = ? and tries > 0', id.name)

/** The base class of both SQL stores. It implements the methods of `StateStore` that need only one plain statement. */
export abstract class SqlQueries {
  readonly #database: Database

  constructor(database: Database) {
    this.#database = database
  }

  async rows(query: RowQuery): Promise<Page<Row>> {
    const { from, to } = rangeOf(query)
    const where = ofKey(query).and('name >= ?', from).and('name < ?', to)
    const { items, more } = await this.#database.page<{ name: string; value: string }>(
      {
        ...this.#select('name, cast(value as text) as value', 'entry', where),
        order: query.reverse ? 'name desc' : 'name',
        limit: query.limit,
        sizeColumn: 'value',
      },
      'actor',
    )
    return { items: items.map(({ name, value }) => [name, value]), more }
  }

  async keys({ group, status, after, limit }: KeyQuery): Promise<Page<ListedKey>> {
    // both conditions select keys with state, but only `expires is null` lets the partial index on status be used
    const hasState = status === undefined ? 'state is not null' : 'expires is null'
    const where = new Conditions().and('grp = ?', group).and(hasState).and('status = ?', status).and('key > ?', after)
    return await this.#database.page(
      { ...this.#select('key, version, status', 'actor', where), order: 'key', limit },
      'report',
    )
  }

  async peek(key: ActorKey): Promise<StoredState | null> {
    const columns = 'cast(state as text) as state, version, status, epoch'
    const statement = this.#select(columns, 'actor', ofKey(key).and('state is not null'))
    const [found] = await this.#database.select<StoredState>(statement, 'actor')
    return found ?? null
  }

  async groups(): Promise<string[]> {
    // `select distinct` would read the index entries of all keys.
    const least = `select min(grp) from ${this.#database.prefix}actor where expires is null`
    const text = `with recursive found (name) as (
      ${least} union all select (${least} and grp > found.name) from found where name is not null
    ) select name from found where name is not null order by name`
    return (await this.#database.select<{ name: string }>({ text, values: [] }, 'actor')).map(({ name }) => name)
  }

  async counts(group?: string): Promise<KeyCount[]> {
    const where = new Conditions().and('expires is null').and('grp = ?', group)
    const { text, values } = this.#select('grp as "group", status, count(*) as count', 'actor', where)
    const grouped = `${text} group by grp, status order by grp, status nulls first`
    return await this.#database.select({ text: grouped, values }, 'report')
  }

  async statistics(groups: readonly string[], now: number): Promise<GroupStatistics[]> {
    const message = `${this.#database.prefix}message`
    // the order, which the limit preserves, makes SQLite use the index of failing messages instead of scanning all
    const failing = `select 1 from ${message} where grp = $1 and tries > 0 order by key, name limit ${MAX_ROWS}`
    // a due message's next wake-up time (`wake`) is at most a few seconds ahead, so bounding `wake` loses no rows, and
    // lets the query use the index on that column
    const text = `select
      (select min(due) from ${message} where grp = $1 and wake <= $3 and due <= $2 and tries = 0) as "oldestDue",
      (select count(*) from (${failing}) listed) as failing`
    const all: GroupStatistics[] = []
    for (const group of groups) {
      const values = [group, Math.floor(now), Math.floor(now) + 2 * WAKE_AGAIN_MS]
      const [figures] = await this.#database.select<Omit<GroupStatistics, 'group'>>({ text, values }, 'report')
      all.push({ group, ...figures! })
    }
    return all
  }

  async messages({ group, key, failing, after, limit }: MessageQuery): Promise<Page<ListedMessage>> {
    const where = new Conditions().and('grp = ?', group).and('key = ?', key)
    if (failing) where.and('tries > 0')
    // leave columns that the query fixes out of the comparison, or the index scan would restart at their first row
    if (after === undefined || after.group !== group) {
      where.and('(grp, key, name) > (?, ?, ?)', after?.group, after?.key, after?.name)
    } else if (after.key === key) where.and('name > ?', after.name)
    else where.and('(key, name) > (?, ?)', after.key, after.name)
    const columns = 'grp as "group", key, kind, name, cast(body as text) as body, due, rule, tries, ready, error'
    return await this.#database.page(
      { ...this.#select(columns, 'message', where), order: '"group", key, name', limit, sizeColumn: 'body' },
      // a limiter reads its own backlog, and must not wait for an operator's report
      key === undefined ? 'report' : 'actor',
    )
  }

  async retry(id: MessageId, now: number): Promise<boolean> {
    const where = ofFailing(id)
    const time = `$${where.values.length + 1}`
    const text = `update ${this.#database.prefix}message set ready = ${time}, wake = ${time} ${where.text}`
    return await this.#database.change({ text, values: [...where.values, Math.floor(now)] })
  }

  async discard(id: MessageId, isForced = false): Promise<boolean> {
    const { text, values } = isForced ? ofKey(id).and('name = ?', id.name) : ofFailing(id)
    return await this.#database.change({ text: `delete from ${this.#database.prefix}message ${text}`, values })
  }

  #select(columns: string, table: string, where: Conditions): Statement {
    return { text: `select ${columns} from ${this.#database.prefix}${table} ${where.text}`, values: where.values }
  }
}

/** Appends `order by` and `limit` to a paged select. The caller applies the limit in bytes. */
export function limited({ text, values, order, limit }: PagedSelect): Statement {
  return { text: `${text} order by ${order} limit $${values.length + 1}`, values: [...values, rowLimit(limit)] }
}

/** Clamps a limit to a valid SQL integer. SQLite reads a negative one as no limit, and no database takes Infinity. */
export function rowLimit(limit: number): number {
  return limit >= 1 ? Math.min(Math.ceil(limit), MAX_ROWS) : 0
}
