// How a store ends a list: at its limit of items, or with the item that takes it to MAX_PAGE_BYTES.
//
// Invariant: a page has at least one item if there is any, so a reader always gets on.
import { type ActorKey, MAX_PAGE_BYTES, type Page, type RowQuery } from './contract.ts'
import { checkQuery, compareNames, endOfPrefix, idOf } from './names.ts'

/** Takes a page from the start of `source`, and reads no further. */
export function pageOf<T>(source: Iterable<T>, limit: number, bytesOf: (item: T) => number = () => 0): Page<T> {
  const items: T[] = []
  if (limit < 1) return { items, more: true }
  let bytes = 0
  for (const item of source) {
    items.push(item)
    bytes += bytesOf(item)
    if (items.length >= limit || bytes >= MAX_PAGE_BYTES) return { items, more: true }
  }
  return { items, more: false }
}

/** The result of a sweep, from the keys of the messages that it took in each group. */
export function sweptKeys(byGroup: readonly (readonly ActorKey[])[], limit: number): Page<ActorKey> {
  const unique = new Map(byGroup.flat().map(({ group, key }) => [idOf({ group, key }), { group, key }]))
  return { items: [...unique.values()], more: byGroup.some(keys => keys.length >= limit) }
}

/** The names that a query asks for: `from` is the first of them, and `to`, if there is one, the first behind them. */
export function rangeOf({ prefix = '', after, before }: RowQuery): { from: string; to: string | undefined } {
  checkQuery([prefix, after, before])
  // no name has a NUL, so none lies between `after` and this one
  const next = after === undefined ? '' : `${after}\u0001`
  const end = endOfPrefix(prefix)
  return {
    from: compareNames(next, prefix) > 0 ? next : prefix,
    to: end === undefined || (before !== undefined && compareNames(before, end) < 0) ? before : end,
  }
}
