// Compares the outcomes of two simulations, and says where they differ.
//
// Invariant: refs are compared by name, and maps, sets and objects without regard to their order.
import { inspect, isDeepStrictEqual } from 'node:util'
import { KeyedRefs, RoutedRef } from '../../core/actors/keyed-ref.ts'
import { isRecord } from '../../core/values/fields.ts'
import { formatKey } from '../../core/values/sendable.ts'

const MAX_LISTED_DIFFERENCES = 5
const MAX_SHOWN_CHARS = 300

/** Copies data, so that a fake service cannot change it later. `mapText` replaces each string. A ref becomes its name. */
export function structuredCopy(value: unknown, mapText = (text: string): string => text): unknown {
  const copy = (part: unknown): unknown => structuredCopy(part, mapText)
  if (typeof value === 'string') return mapText(value)
  if (typeof value !== 'object' || value === null) return value
  if (value instanceof RoutedRef) return mapText(`${value.group.name}.at(${value.key})`)
  if (value instanceof KeyedRefs) return value.group.name
  if (Array.isArray(value)) return value.map(copy)
  if (value instanceof Map) return new Map(Array.from(value, entry => copy(entry) as [unknown, unknown]))
  if (value instanceof Set) return new Set(Array.from(value, copy))
  if (value instanceof Error) return copy({ ...Object.fromEntries(Object.entries(value)), message: value.message })
  if (value instanceof URL) return mapText(value.href)
  if (value instanceof Date || value instanceof ArrayBuffer || ArrayBuffer.isView(value)) return structuredClone(value)
  const entries = Object.entries(value)
  // an object without visible properties, such as a Temporal value, shows its content only as text
  if (entries.length === 0 && Object.getPrototypeOf(value) !== Object.prototype) return inspect(value)
  return Object.fromEntries(entries.map(copy) as [string, unknown][])
}

/** Returns a line for each of the first differences between two copies. `names` says where each comes from. */
export function differences(expected: unknown, actual: unknown, names: readonly [string, string]): string[] {
  return differingParts(expected, actual, '')
    .take(MAX_LISTED_DIFFERENCES)
    .map(([path, a, b]) => `${path.replace(/^\./, '') || 'it'} is ${show(a)} ${names[0]}, and ${show(b)} ${names[1]}`)
    .toArray()
}

function* differingParts(a: unknown, b: unknown, path: string): Generator<[path: string, a: unknown, b: unknown]> {
  if (isDeepStrictEqual(a, b)) return
  if (Array.isArray(a) && Array.isArray(b) && (a.length === b.length || show(a).length >= MAX_SHOWN_CHARS)) {
    for (let i = 0; i < Math.max(a.length, b.length); i++) yield* differingParts(a[i], b[i], `${path}[${i}]`)
  } else if (isRecord(a) && isRecord(b)) {
    for (const key of new Set([...Object.keys(a), ...Object.keys(b)]))
      yield* differingParts(a[key], b[key], path + formatKey(key))
  } else yield [path, a, b]
}

function show(value: unknown): string {
  const text = inspect(value, { depth: 4, breakLength: Infinity, compact: true })
  return text.length > MAX_SHOWN_CHARS ? `${text.slice(0, MAX_SHOWN_CHARS)}…` : text
}
