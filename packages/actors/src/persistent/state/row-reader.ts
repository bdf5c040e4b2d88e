// Reads the rows of a key from the store, and lays the changes of an open transaction over them.
//
// Invariant: the caller has waited until all ended transactions are stored.
import type { ActorKey, JsonText, Page, Row, RowQuery } from '../../store/contract.ts'
import { compareNames } from '../../store/names.ts'

export type RowRangeQuery = Omit<RowQuery, keyof ActorKey>

/** The maximum number of rows that one query of the store asks for. */
const MAX_PAGE_ROWS = 1_000

/** Returns the changed rows that lie within the query's bounds. */
export function changesWithin(
  changed: ReadonlyMap<string, JsonText | null> | undefined,
  { prefix = '', after, before }: RowRangeQuery,
): [name: string, value: JsonText | null][] {
  return [...(changed ?? [])].filter(
    ([name]) =>
      name.startsWith(prefix) &&
      (after === undefined || compareNames(name, after) > 0) &&
      (before === undefined || compareNames(name, before) < 0),
  )
}

/** Reads up to `query.limit` rows, in as many pages as that takes, as they are with the changes of `overlay`. */
export async function readRows(
  readPage: (query: RowQuery) => Promise<Page<Row>>,
  query: RowQuery,
  overlay: readonly (readonly [name: string, value: JsonText | null])[] = [],
): Promise<Row[]> {
  const stored: Row[] = []
  // Each changed row may hide a stored one.
  const wanted = query.limit + overlay.length
  for (let bounds = query, hasMore = true; hasMore && stored.length < wanted;) {
    const next = { ...bounds, limit: Math.min(MAX_PAGE_ROWS, wanted - stored.length) }
    const { items, more } = await readPage(next)
    stored.push(...items)
    hasMore = more && items.length > 0
    if (hasMore) bounds = { ...query, [query.reverse === true ? 'before' : 'after']: items.at(-1)![0] }
  }
  if (overlay.length === 0) return stored
  const direction = query.reverse === true ? -1 : 1
  return [...new Map<string, JsonText | null>([...stored, ...overlay])]
    .filter((row): row is [string, JsonText] => row[1] !== null)
    .toSorted(([a], [b]) => direction * compareNames(a, b))
    .slice(0, query.limit)
}
