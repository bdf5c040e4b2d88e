// The reads of an index, which SQLite and PostgreSQL share.
//
// Each field has its own entries, so a query walks those of one field, and tests the other fields of each key. Neither
// database's statistics say which walk is short. So it tries them with a budget, which grows until one is enough.
//
// Invariants:
// - Names and values reach SQL only as parameters.
// - An answer comes from one statement, so it shows one moment.
// - A query reads a bounded multiple of the entries that the best choice of a field would read.
import type { Page } from '../contract.ts'
import {
  type CheckedAnswer,
  type FieldRange,
  type IndexedKey,
  type IndexedKeyQuery,
  type IndexMatch,
  type IndexQuery,
  type IndexStatus,
  MAX_CHECKED_BYTES,
  MAX_COUNTED_KEYS,
  type QueryCheck,
  type StoredFields,
} from '../index-contract.ts'
import { NULL_VALUE } from '../index-values.ts'
import { MAX_NAME_BYTES, nextName } from '../names.ts'
import { Conditions, type Database, rowLimit, type SqlValue } from './queries.ts'

/** Greater than each key. */
export const END_OF_KEYS: string = '\u{10FFFF}'.repeat(MAX_NAME_BYTES / 4 + 1)
const BUDGET_GROWTH = 4
const FIRST_COUNT_BUDGET = 256
const NO_LIMIT = rowLimit(Infinity)

/** The SQL expressions that bound a walk: where it starts, the value at which it ends, and its greatest length. */
export type WalkBounds = readonly [group: string, field: string, value: string, key: string, end: string, limit: string]

/** Selects the keys of consecutive entries. */
export function walkSql(prefix: string, [group, field, value, key, end, limit]: WalkBounds, reverse: boolean): string {
  const [start, stop, direction] = reverse ? ['<', '>=', 'desc'] : ['>=', '<', 'asc']
  return `select key from ${prefix}index_entry
    where grp = ${group} and field = ${field} and (value, key) ${start} (${value}, ${key}) and value ${stop} ${end}
    order by value ${direction}, key ${direction} limit ${limit}`
}

export interface IndexDialect {
  /** The collation that orders text by its bytes. */
  readonly bytewise: string
  /** As `walkSql`. */
  walk(bounds: WalkBounds, reverse: boolean): string
}

/** The entries of a range in one direction, behind a position. */
type Walk = FieldRange & Partial<Pick<IndexQuery, 'reverse' | 'after'>>
type Search = IndexQuery & { readonly check: QueryCheck | undefined }
/** Adds a parameter to a statement, and returns its placeholder. */
type Bind = (value: SqlValue) => string
type Found = CheckedAnswer<IndexMatch[]> | null

/** A row of a checked query: a part of its answer, an unconfirmed key, or the sign that the check has failed. */
interface CheckedRow extends Omit<IndexedKey, 'fields'> {
  readonly kind: 'answer' | 'unconfirmed' | 'refused'
  readonly encoded: string | null
}

export const parseFields = (text: string | null): StoredFields => JSON.parse(text ?? 'null') as StoredFields

export abstract class IndexQueries {
  readonly #database: Database
  readonly #dialect: IndexDialect

  constructor(database: Database, dialect: IndexDialect) {
    this.#database = database
    this.#dialect = dialect
  }

  async status(group: string): Promise<IndexStatus | null> {
    const { prefix } = this.#database
    const having = (status: string): string =>
      `from ${prefix}index_key where grp = $1 and status <> 'current' and status = '${status}' order by key`
    const count = (status: string): string =>
      `(select count(*) from (select 1 ${having(status)} limit ${MAX_COUNTED_KEYS}) listed) as ${status}`
    const text = `select definition, used_at as "usedAt", unscanned, ${count('stale')}, ${count('failed')},
      (select error ${having('failed')} limit 1) as error from ${prefix}index_group where grp = $1`
    const [status] = await this.#database.select<IndexStatus>({ text, values: [group] }, 'actor')
    return status ?? null
  }

  async find(query: IndexQuery): Promise<IndexMatch[]> {
    return (await this.findChecked(query, undefined))!.answer
  }

  async findChecked(page: IndexQuery, check: QueryCheck | undefined): Promise<Found> {
    const query = { ...page, check }
    const { group, ranges, reverse, after, limit } = query
    const [order, ...others] = ranges
    if (order === undefined) return await this.#findAll(query)
    const inOrder = { ...order, reverse, after }
    if (others.length === 0 && !order.orAbsent) return await this.#findAlong(inOrder, limit, query)
    for (let budget = limit * BUDGET_GROWTH; ; budget *= BUDGET_GROWTH) {
      const shortest = await this.#shortest(group, [inOrder, ...others], budget)
      if (shortest !== undefined) return await this.#findAlong(shortest, NO_LIMIT, query)
      const matches = await this.#findAlong(inOrder, budget, query)
      if (matches === null || matches.answer.length === limit) return matches
    }
  }

  async count(group: string, ranges: readonly FieldRange[]): Promise<number> {
    return (await this.countChecked(group, ranges, undefined))!.answer
  }

  async countChecked(
    group: string,
    ranges: readonly FieldRange[],
    check: QueryCheck | undefined,
  ): Promise<CheckedAnswer<number> | null> {
    const { prefix } = this.#database
    const counted = async (rows: (bind: Bind) => string): Promise<CheckedAnswer<number> | null> => {
      const found = await this.#checked(
        group,
        check,
        bind => `select '' as sorted, '' as key, cast(count(*) as text) as encoded from ${rows(bind)}`,
      )
      return found && { ...found, answer: Number(found.answer[0]!.encoded) }
    }
    if (ranges.length === 0)
      return await counted(bind => `${prefix}index_key where grp = ${bind(group)} and fields is not null`)
    if (ranges.length === 1)
      return await counted(bind => `${this.#walk(bind, group, ranges[0]!, NO_LIMIT)} where key is not null`)
    for (let budget = FIRST_COUNT_BUDGET; ; budget *= BUDGET_GROWTH) {
      const shortest = await this.#shortest(group, ranges, budget)
      if (shortest !== undefined)
        return await counted(bind => this.#matches(bind, shortest, NO_LIMIT, { group, ranges }))
    }
  }

  fields(group: string): Promise<{ field: string; value: string }[]> {
    const entries = `from ${this.#database.prefix}index_entry where grp = $1`
    const text = `with recursive named(name) as (
        select (select min(field) ${entries})
        union all select (select min(field) ${entries} and field > name) from named where name is not null)
      select name as field, (select max(value) ${entries} and field = name) as value from named
      where name is not null order by name`
    return this.#database.select({ text, values: [group] }, 'search')
  }

  async read({ group, status, from, limit }: IndexedKeyQuery): Promise<Page<IndexedKey>> {
    const { prefix } = this.#database
    const where = new Conditions().and('grp = ? and status = ? and key >= ?', group, status, from)
    // SQLite uses a partial index only if the query repeats its condition
    if (status !== 'current') where.and(`status <> 'current'`)
    const actor = `from ${prefix}actor a where a.grp = k.grp and a.key = k.key`
    const text = `select key, cast(fields as text) as fields, (select cast(state as text) ${actor}) as state,
      coalesce((select version ${actor}), 0) as version from ${prefix}index_key k ${where.text}`
    const { items, more } = await this.#database.page<Omit<IndexedKey, 'fields'> & { fields: string | null }>(
      { text, values: where.values, order: 'key', limit, sizeColumn: 'state' },
      'search',
    )
    return { items: items.map(item => ({ ...item, fields: parseFields(item.fields) })), more }
  }

  #findAll(query: Search): Promise<Found> {
    const keys = `${this.#database.prefix}index_key where fields is not null`
    return this.#page(query, bind => ({ rows: `${keys} and grp = ${bind(query.group)}`, order: ['key'] }))
  }

  /** Returns the page of a query among the first `length` entries of a walk. */
  #findAlong(walk: Walk, length: number, query: Search): Promise<Found> {
    return this.#page(query, bind => ({
      rows: this.#matches(bind, walk, length, query),
      order: [this.#valueOf(bind, query.ranges[0]!), 'key'],
    }))
  }

  async #page(
    { group, check, reverse, after, limit }: Search,
    source: (bind: Bind) => { rows: string; order: string[] },
  ): Promise<Found> {
    const [behind, direction] = reverse ? ['<', 'desc'] : ['>', 'asc']
    const page = (bind: Bind): string => {
      const { rows, order } = source(bind)
      const start = after ? `and (${order.join()}) ${behind} (${after.slice(-order.length).map(bind).join()})` : ''
      return `select ${order[0]} as sorted, key, cast(fields as text) as encoded from ${rows} ${start}
        order by ${order.map(column => `${column} ${direction}`).join()} limit ${bind(limit)}`
    }
    const found = await this.#checked(group, check, page, direction)
    return (
      found && { ...found, answer: found.answer.map(({ key, encoded }) => ({ key, fields: parseFields(encoded)! })) }
    )
  }

  /** Runs a query and its check as one statement. The query selects `sorted`, `key` and `encoded`. */
  async #checked(
    group: string,
    check: QueryCheck | undefined,
    query: (bind: Bind) => string,
    direction = 'asc',
  ): Promise<CheckedAnswer<CheckedRow[]> | null> {
    const rows = await this.#select<CheckedRow>(
      bind => `select 'answer' as kind, sorted, key, encoded, '' as state, 0 as version from (${query(bind)}) answer
        ${check ? `union all ${this.#checkRows(bind, group, check)}` : ''} order by sorted ${direction}, key ${direction}`,
    )
    const { answer = [], unconfirmed = [], refused } = Object.groupBy(rows, ({ kind }) => kind)
    if (refused) return null
    return {
      answer,
      unconfirmed: unconfirmed.map(({ key, encoded, state, version }) => ({
        key,
        fields: parseFields(encoded),
        state,
        version,
      })),
    }
  }

  #checkRows(bind: Bind, group: string, { definition, maxKeys }: QueryCheck): string {
    const { prefix } = this.#database
    const ofGroup = `grp = ${bind(group)}`
    // The order makes the planner take the right index, whatever its statistics say.
    const first = (rows: string, order: string): string =>
      `select key from (select key from ${prefix}${rows} order by ${order} limit ${maxKeys + 1}) first_keys`
    const keys =
      definition === null
        ? `${first(`index_key where ${ofGroup}`, 'key')} union ${first(`actor where ${ofGroup} and state is not null`, 'key')}`
        : first(`index_key where ${ofGroup} and status <> 'current'`, 'status, key')
    const isDefined =
      definition === null
        ? 'true'
        : `exists (select 1 from ${prefix}index_group where ${ofGroup} and definition = ${bind(definition)} and unscanned = 0)`
    const refusal = `select 'refused', '', '', '', '', 0`
    if (maxKeys === 0) return `${refusal} where not ${isDefined} or (select count(*) from (${keys}) listed) > 0`
    const lookUp = (column: string, table: string): string =>
      `(select ${column} from ${prefix}${table} t where ${ofGroup} and t.key = listed.key)`
    const bytes = `select coalesce(sum(${lookUp('octet_length(cast(state as text))', 'actor')}), 0) from listed`
    return `select * from (
      with listed as materialized (${keys}), verdict as materialized (
        select case when ${isDefined} and (select count(*) from listed) <= ${maxKeys}
          then (${bytes}) <= ${MAX_CHECKED_BYTES} else false end as passes)
      select 'unconfirmed', '', key, ${lookUp('cast(fields as text)', 'index_key')}, ${lookUp('cast(state as text)', 'actor')},
        coalesce(${lookUp('version', 'actor')}, 0) from listed where (select passes from verdict)
      union all ${refusal} from verdict where not passes) checked`
  }

  /** Returns the walk with the fewest entries, if it has fewer than `budget`. */
  async #shortest(group: string, walks: readonly Walk[], budget: number): Promise<Walk | undefined> {
    const [least] = await this.#select<{ at: number; count: number }>(bind => {
      const counts = walks.map(
        (walk, at) => `select ${at} as at, count(*) as count from ${this.#walk(bind, group, walk, budget)}`,
      )
      return `${counts.join(' union all ')} order by count limit 1`
    })
    return least!.count < budget ? walks[least!.at] : undefined
  }

  /** The `from` and `where` clauses for the keys of a walk that lie in all ranges, with their fields. */
  #matches(bind: Bind, walk: Walk, length: number, { group, ranges }: Pick<IndexQuery, 'group' | 'ranges'>): string {
    const fields = `select fields from ${this.#database.prefix}index_key k where grp = ${bind(group)} and k.key = walk.key`
    const conditions = ranges.map(range => {
      const value = this.#valueOf(bind, range)
      return `${value} >= ${bind(range.from)} and ${value} < ${bind(range.to)}`
    })
    // the limit keeps the planner from copying the lookup of the fields into each condition
    return `(select key, (${fields}) as fields from ${this.#walk(bind, group, walk, length)} limit ${NO_LIMIT}) candidate
      where fields is not null and ${conditions.join(' and ')}`
  }

  #walk(bind: Bind, group: string, walk: Walk, length: number): string {
    const { orAbsent, reverse = false, after } = walk
    if (!orAbsent) return `(${this.#entries(bind, group, walk, length)}) walk`
    const values = { ...walk, from: nextName(NULL_VALUE) }
    const sections = [
      (start: Walk['after']) => this.#nulls(bind, group, { ...walk, after: start }, length),
      (start: Walk['after']) => this.#entries(bind, group, { ...values, after: start }, length),
    ]
    if (reverse) sections.reverse()
    if (after !== undefined && (after[0] === NULL_VALUE) === reverse) sections.shift()
    const selects = sections.map((section, at) => `select key from (${section(at === 0 ? after : undefined)}) section`)
    return `(${selects.join(' union all ')} limit ${bind(length)}) walk`
  }

  #entries(bind: Bind, group: string, { field, from, to, reverse = false, after }: Walk, length: number): string {
    const [value, key] = reverse ? (after ?? [to, '']) : after ? [after[0], nextName(after[1])] : [from, '']
    const bounds = [bind(group), bind(field), bind(value), bind(key), bind(reverse ? from : to), bind(length)] as const
    return this.#dialect.walk(bounds, reverse)
  }

  /** Selects the keys whose field is null or absent. Each other key gives a null, and so counts for the budget. */
  #nulls(bind: Bind, group: string, walk: Walk, length: number): string {
    const [behind, direction] = walk.reverse ? ['<', 'desc'] : ['>', 'asc']
    const isNull = `fields is not null and ${this.#valueOf(bind, walk)} = '${NULL_VALUE}'`
    const start = walk.after ? `and k.key ${behind} ${bind(walk.after[1])}` : ''
    return `select case when ${isNull} then k.key end as key from ${this.#database.prefix}index_key k
      where grp = ${bind(group)} ${start} order by k.key ${direction} limit ${bind(length)}`
  }

  #valueOf(bind: Bind, { field, orAbsent }: FieldRange): string {
    const value = `fields ->> cast(${bind(field)} as text)`
    return `(${orAbsent ? `coalesce(${value}, '${NULL_VALUE}')` : value}) collate ${this.#dialect.bytewise}`
  }

  #select<T>(write: (bind: Bind) => string): Promise<T[]> {
    const values: SqlValue[] = []
    return this.#database.select({ text: write(value => `$${values.push(value)}`), values }, 'search')
  }
}
