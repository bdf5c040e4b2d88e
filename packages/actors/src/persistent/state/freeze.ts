// Freezes a state in depth, so that a change to it throws where it is made, and copies it for the next writing turn.
// What cannot be frozen is flattened, to be compared.
//
// Invariant: a frozen value reads, compares and copies like the original.
import { isRecord } from '../../core/values/fields.ts'
import { serializerOf } from '../../core/values/sendable.ts'
import { encode, type RefHooks } from '../../store/values.ts'

/** `Object.freeze` does not reach the contents of a Map or Set, so hidden properties replace their setters. */
const REFUSALS: PropertyDescriptorMap = Object.fromEntries(
  ['add', 'set', 'delete', 'clear', 'getOrInsert', 'getOrInsertComputed'].map(name => {
    const value = (): never => {
      throw new TypeError(`Cannot call ${name} on a read only object`)
    }
    return [name, { value }]
  }),
)

/**
 * The value must have no cycle. Adds what it does not freeze to `unfrozen`: bytes, instances of other classes, and Dates,
 * whose 16 setters would take 4 µs to replace.
 */
export function freeze(value: unknown, refs: RefHooks, unfrozen: object[]): void {
  if (typeof value !== 'object' || value === null) return
  if (Array.isArray(value)) for (let at = 0; at < value.length; at++) freeze(value[at], refs, unfrozen)
  else if (isRecord(value)) for (const key in value) freeze(value[key], refs, unfrozen)
  else if (value.constructor === Map || value.constructor === Set) {
    ;(value as Map<unknown, unknown>).forEach((item, key) => {
      freeze(item, refs, unfrozen)
      if (key !== item) freeze(key, refs, unfrozen)
    })
    if (Object.isExtensible(value)) Object.defineProperties(value, REFUSALS)
  } else return void (refs.nameOf(value) ?? unfrozen.push(value))
  Object.freeze(value)
}

/** Copies a value of which `freeze` has left only Dates unfrozen. This is several times as fast as decoding its text. */
export function mutableCopy(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) {
    const items: unknown[] = []
    for (let at = 0; at < value.length; at++) items.push(mutableCopy(value[at]))
    return items
  }
  if (isRecord(value)) {
    const copy = { ...value }
    for (const key in copy) if (typeof copy[key] === 'object') copy[key] = mutableCopy(copy[key])
    return copy
  }
  if (value instanceof Date) return new Date(value.getTime())
  if (value instanceof Map) return new Map(mutableCopy([...value]) as [])
  return value instanceof Set ? new Set(mutableCopy([...value]) as []) : value
}

/** Gives each byte a character of its own. */
const BYTES = new TextDecoder('latin1')

/** Fills `list` with items that change when the value's stored text does, in a fraction of the time to encode it. */
export function flatten(value: unknown, refs: RefHooks, list: unknown[]): void {
  if (typeof value !== 'object' || value === null) return void list.push(value)
  const prototype: unknown = Object.getPrototypeOf(value)
  list.push(prototype)
  if (prototype === Date.prototype) return void list.push((value as Date).getTime())
  if (ArrayBuffer.isView(value)) return void list.push(BYTES.decode(value as Uint8Array))
  if (Array.isArray(value)) for (let at = 0; at < value.length; at++) flatten(value[at], refs, list)
  else if (prototype === Object.prototype) {
    for (const key in value) {
      list.push(key)
      flatten((value as Record<string, unknown>)[key], refs, list)
    }
  } else if (prototype === Map.prototype || prototype === Set.prototype)
    flatten([...(value as Set<unknown>)], refs, list)
  else flatten(refs.nameOf(value) ?? serializerOf(value)?.pack(value, undefined) ?? encode(value, refs), refs, list)
  list.push(flatten) // marks the end
}
