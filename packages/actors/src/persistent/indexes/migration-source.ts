// Describes what happens to a stored state before `index` gets it: `upgrade`, `restore`, the schema, and the defaults of
// new fields. When that changes, keys at rest have other fields, although `index` is the same.
//
// Invariant: it leaves out values that differ at each start, such as random ids and the current time.
import type { BehaviorValue } from '../../core/behaviors/definition.ts'
import { isRecord } from '../../core/values/fields.ts'
import { mentions } from './index-source.ts'

/** Bounds the work for a large or recursive schema. */
const MAX_VALUES = 10_000
const [EARLIEST_TIME, LATEST_TIME] = [Date.UTC(2025), Date.UTC(2100)]
const MINUTE_MS = 60_000

export function migrationSource({ index, state, schema, upgrade, restore }: BehaviorValue, init: unknown): string {
  const defaults = (): unknown =>
    Object.entries(state(init as never) as object).filter(([name]) => mentions(String(index), name))
  const parts = [defaults, () => index!(state(init as never)), () => [upgrade, restore], () => schema]
  return parts.map(stableText).join('\n')
}

function stableText(make: () => unknown): string {
  try {
    const [first, second] = [flatten(make()), flatten(make())]
    return first.filter((text, at) => text === second[at]).join()
  } catch {
    return '' // A `state` or an `index` that throws is reported for the keys that it fails.
  }
}

/** Lists the names and the primitive values within a value, and the text of its functions. */
function flatten(root: unknown): string[] {
  const values = [root]
  const texts: string[] = []
  for (let at = 0; at < Math.min(values.length, MAX_VALUES); at++) {
    const value = values[at]
    if (isCurrentTime(value)) continue
    if (typeof value !== 'object' || value === null) texts.push(`${typeof value} ${String(value)}`)
    else for (const part of partsOf(value)) values.push(part)
  }
  return texts
}

function partsOf(value: object): Iterable<unknown> {
  if (value instanceof Date) return [value.getTime()]
  if (Array.isArray(value) || value instanceof Map || value instanceof Set) return value
  // Zod keeps its rules apart from its methods and caches. Valibot's schemas are plain objects.
  const rules = (value as { _zod?: { def?: unknown } })['_zod']?.def ?? value
  return isRecord(rules) ? Object.entries(rules).flat() : []
}

/** A simulation's clock is not the one that user code reads. But a date that people write is a whole minute. */
function isCurrentTime(value: unknown): boolean {
  const time = typeof value === 'string' ? Date.parse(value) : value
  return typeof time === 'number' && time > EARLIEST_TIME && time < LATEST_TIME && time % MINUTE_MS !== 0
}
