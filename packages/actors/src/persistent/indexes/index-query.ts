// Turns the options of `findKeys` into a query of the store, and a page's last key into the cursor of the next page.
//
// Invariant: options may come from a request, so whatever is not understood is refused, and never widens the result.
import { checkOptions } from '../../client/check-options.ts'
import { describeValue, InvalidCall } from '../../core/errors.ts'
import { isRecord } from '../../core/values/fields.ts'
import type { FieldRange, IndexMatch, IndexQuery } from '../../store/index-contract.ts'
import {
  ALL_VALUES,
  checkFieldName,
  encodeValue,
  isWithin,
  MAX_FIELDS,
  NULL_VALUE,
  valueIn,
} from '../../store/index-values.ts'
import { compareNames, endOfPrefix, isName, MAX_NAME_BYTES, nextName } from '../../store/names.ts'
import type { FindOptions } from './find-keys.ts'

const DEFAULT_LIMIT = 100
const MAX_LIMIT = 1_000
/** The options that `findKeys` and `countKeys` share. */
export const QUERY_OPTIONS = { where: 'any', deadline: 'ms', partial: 'boolean' } as const

/** For each operator: the bounds that it sets with an encoded value. The open side ends with the value's type. */
const BOUNDS: Readonly<Record<string, (value: string) => readonly [from: string, to: string]>> = {
  gt: value => [nextName(value), endOfPrefix(value[0]!)!],
  gte: value => [value, endOfPrefix(value[0]!)!],
  lt: value => [value[0]!, value],
  lte: value => [value[0]!, nextName(value)],
  prefix: value => [value, endOfPrefix(value)!],
}

/** Says whether some keys may lack a field that others have. Without the code of the index, any may. */
type MayLack = (field: string) => boolean

/** Throws InvalidCall. */
export function indexQueryOf(group: string, options: FindOptions, mayLack?: MayLack): IndexQuery {
  checkOptions('findKeys', options, {
    ...QUERY_OPTIONS,
    orderBy: 'string',
    reverse: 'boolean',
    limit: 'any',
    after: 'any',
  })
  const { where = {}, reverse = false, limit = DEFAULT_LIMIT, after } = options
  if (!Number.isInteger(limit) || limit < 1 || limit > MAX_LIMIT)
    throw new InvalidCall(`limit is ${describeValue(limit)}; it must be a whole number from 1 to ${MAX_LIMIT}`)
  if (typeof reverse !== 'boolean') throw new InvalidCall(`reverse is ${describeValue(reverse)}; write true or false`)
  let ranges = rangesOf(where, mayLack)
  const orderBy = options.orderBy ?? Object.keys(where).find(field => isRecord(where[field]))
  if (orderBy !== undefined) {
    const order =
      ranges.find(({ field }) => field === orderBy) ??
      withAbsent({ field: checkFieldName(orderBy), ...ALL_VALUES }, mayLack)
    ranges = [order, ...ranges.filter(range => range !== order)]
  }
  return { group, ranges, reverse, limit, after: after === undefined ? undefined : positionOf(after, ranges[0]) }
}

/** Returns the ranges in the order of their names, so that a cursor does not depend on how `where` is written. */
export function rangesOf(where: unknown = {}, mayLack?: MayLack): FieldRange[] {
  if (!isRecord(where) || Object.keys(where).length > MAX_FIELDS)
    throw new InvalidCall(`where must be an object with up to ${MAX_FIELDS} fields`)
  return Object.keys(where)
    .toSorted()
    .map(field => withAbsent(rangeOf(checkFieldName(field), where[field]), mayLack))
}

function withAbsent(range: FieldRange, mayLack: MayLack = () => true): FieldRange {
  return isWithin(range, NULL_VALUE) && mayLack(range.field) ? { ...range, orAbsent: true } : range
}

function rangeOf(field: string, condition: unknown): FieldRange {
  if (condition === undefined)
    throw new InvalidCall(
      `where.${field} is undefined; leave the field out to find any value, or pass null to find none`,
    )
  if (!isRecord(condition)) {
    const value = encodeValue(field, condition)
    return { field, from: value, to: nextName(value) }
  }
  checkOptions(`where.${field}`, condition, Object.keys(BOUNDS))
  const bounds = Object.entries(condition).map(([operator, value]) => {
    if (operator === 'prefix' ? typeof value !== 'string' : value === null || value === undefined)
      throw new InvalidCall(`where.${field}.${operator} cannot be ${describeValue(value)}`)
    return BOUNDS[operator]!(encodeValue(field, value))
  })
  if (new Set(bounds.map(([from]) => from[0])).size !== 1)
    throw new InvalidCall(`where.${field} needs one or more bounds, all of one type`)
  const sorted = (side: 0 | 1): string[] => bounds.map(bound => bound[side]).toSorted(compareNames)
  return { field, from: sorted(0).at(-1)!, to: sorted(1)[0]! }
}

/** The cursor has only characters that a URL keeps as they are. */
export function cursorOf({ ranges: [order] }: IndexQuery, { key, fields }: IndexMatch): string {
  const parts = order === undefined ? ['', '', key] : [order.field, valueIn(fields, order.field), key]
  const escape = (char: string): string => `_${char.charCodeAt(0).toString(16).padStart(4, '0')}`
  return parts.map(part => part.replaceAll(/[^a-z\d-]/gi, escape)).join('.')
}

function positionOf(cursor: unknown, order: FieldRange | undefined): IndexQuery['after'] {
  const unescape = (escaped: string): string => String.fromCharCode(Number.parseInt(escaped.slice(1), 16))
  const parts =
    /^([\w-]{0,320})\.([\w-]{0,5001})\.([\w-]{0,5000})$/.exec(typeof cursor === 'string' ? cursor : '')?.slice(1) ?? []
  const [field, value = '', key = ''] = parts.map(part => part.replaceAll(/_[\da-f]{4}/g, unescape))
  const fitsOrder = order === undefined ? field === '' && value === '' : field === order.field && isWithin(order, value)
  if (fitsOrder && isName(value, MAX_NAME_BYTES + 1) && isName(key)) return [value, key]
  throw new InvalidCall('after must be the `next` of an earlier page of the same query')
}
