// Reads an operator's search, such as `customer=ann total>=100 endedAt>-2h`, as a query of an index. Pure.
//
// Invariant: a search may choose what is deleted, so text that is not understood is refused, and never left out.
import type { Where } from '../../persistent/indexes/find-keys.ts'
import type { ValueType } from '../../store/index-values.ts'
import { InspectError } from '../api.ts'

const CONDITION = /\s*(\w+)\s*(>=|<=|\^=|[=<>])\s*(?:"((?:[^"]|"")*)"|([^\s"=<>][^\s"]*))(?:\s+|$)/gy
const OPERATORS: Readonly<Record<string, string>> = { '>': 'gt', '>=': 'gte', '<': 'lt', '<=': 'lte', '^=': 'prefix' }
const UNIT_MS: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 }

/** For each type: what its text looks like, and a function that gives undefined for any other. */
const READERS: Readonly<Record<ValueType, readonly [what: string, read: (text: string, now: number) => unknown]>> = {
  null: ['text', text => text],
  string: ['text', text => text],
  number: ['a number', text => (/^-?\d+(\.\d+)?$/.test(text) ? Number(text) : undefined)],
  bigint: ['a whole number', text => (/^-?\d+$/.test(text) ? BigInt(text) : undefined)],
  boolean: ['true or false', text => [true, false].find(value => String(value) === text)],
  date: ['a time, such as 2026-03-01, 2026-03-01T14:00Z or -2h', dateOf],
}

const refuse = (why: string): InspectError => new InspectError('bad-request', why)

/** `now` is the time from which `-2h` counts. Throws InspectError. */
export function parseConditions(search: string, types: Readonly<Record<string, ValueType>>, now: number): Where {
  const matches = [...search.matchAll(CONDITION)]
  const rest = search.slice(matches.reduce((length, [text]) => length + text.length, 0))
  if (rest !== '' || matches.length === 0)
    throw refuse(
      `'${rest.slice(0, 100)}' is no condition; write FIELD=VALUE or FIELD="TWO WORDS", or use >, >=, <, <=, ^=`,
    )
  const fieldNamed = (typed: string): string => {
    const [only, other] = Object.keys(types).filter(field => field.toUpperCase() === typed.toUpperCase())
    return only !== undefined && other === undefined ? only : typed
  }
  const conditions = [...Map.groupBy(matches, ([, field]) => fieldNamed(field!))].map(([field, ofField]) => {
    if (!Object.hasOwn(types, field))
      throw refuse(`there is no field '${field}' to search by; there are ${Object.keys(types).join(', ')}`)
    const [what, read] = READERS[types[field]!]
    const bounds = new Map<string | undefined, unknown>()
    for (const [, , operator, quoted, bare] of ofField) {
      const value = bare === 'null' ? null : read(bare ?? quoted!.replaceAll('""', '"'), now)
      if (value === undefined) throw refuse(`${field} must be ${what}`)
      bounds.set(OPERATORS[operator!], value)
    }
    if (ofField.length > (bounds.has(undefined) ? 1 : bounds.size)) throw refuse(`${field} is given twice`)
    return [field, bounds.has(undefined) ? bounds.get(undefined) : (Object.fromEntries(bounds) as object)]
  })
  return Object.fromEntries(conditions) as Where
}

/** A time of day needs its zone, as that of the node may not be the operator's. */
function dateOf(text: string, now: number): Date | undefined {
  const [, amount, unit] = /^([+-]\d+)(s|m|min|h|d)$/.exec(text) ?? []
  if (unit !== undefined) return new Date(now + Number(amount) * UNIT_MS[unit]!)
  const isValid = /^\d{4}-\d\d-\d\d(T[\d:.]+(Z|[+-][\d:]+))?$/.test(text) && !Number.isNaN(Date.parse(text))
  return isValid ? new Date(text) : undefined
}
