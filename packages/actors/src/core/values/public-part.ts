// Turns the fields of a declared error into the data of its Refusal, which is stored, and shown to the callers of doors.
//
// Invariants:
// - No field keeps the error from its caller. An instance without a codec becomes what JSON would show of it.
// - Functions, symbols and cycles are left out. So are causes, such as Nest's `options.cause`, and event emitters, such as
//   sockets, requests and pools, as those may hold secrets.
import { nativeOf } from './natives.ts'
import { serializerOf } from './sendable.ts'

export function publicPart(error: Error, fields: Record<string, unknown>): object {
  /** An object that is still being converted has the result undefined, which ends a cycle. */
  const results = new Map<object, unknown>([[error, undefined]])
  const visit = (value: unknown): unknown => {
    if (typeof value === 'function' || typeof value === 'symbol') return undefined
    if (typeof value !== 'object' || value === null) return value
    if (results.has(value)) return results.get(value)
    results.set(value, undefined)
    try {
      results.set(value, convert(value, visit))
    } catch {
      // A getter or `toJSON` has thrown, so the value is left out.
    }
    return results.get(value)
  }
  return Object.fromEntries(
    Object.entries(fields).flatMap(([name, item]) => (name === 'cause' ? [] : [[name, visit(item)]])),
  )
}

function convert(value: object, visit: (value: unknown) => unknown): unknown {
  const serializer = serializerOf(value)
  if (serializer !== undefined && !serializer.isOwn) return value
  if (Array.isArray(value)) return Array.from(value, visit)
  if (value instanceof Set) return new Set(Array.from(value, visit))
  if (value instanceof Map) return new Map(Array.from(value, ([key, item]) => [visit(key), visit(item)]))
  const prototype = Object.getPrototypeOf(value) as object | null
  if (prototype !== Object.prototype && prototype !== null) {
    if (nativeOf(value, prototype) !== undefined) return value
    const { toJSON, on } = value as { toJSON?: unknown; on?: unknown }
    if (typeof on === 'function') return undefined
    if (typeof toJSON === 'function') return visit(toJSON.call(value))
  }
  return Object.fromEntries(
    Object.entries(value).flatMap(([name, item]) =>
      name === 'cause' && item instanceof Error ? [] : [[name, visit(item)]],
    ),
  )
}
