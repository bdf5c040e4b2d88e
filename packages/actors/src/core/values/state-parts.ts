// Reads and copies the parts of a state: its plain objects, arrays, maps, sets, dates and bytes.
//
// Invariant: it calls no getter of an object, and looks into no instance of a class, no proxy and no frozen object.
import { isRecord } from './fields.ts'
import { partsOf } from './names.ts'
import { localPrototypeOf, nativeOf } from './natives.ts'
import { nodeTypeChecks } from './plain.ts'
import { MAX_HOLES } from './walk.ts'

/** Returns a shallow copy of a mutable plain object, array, collection or value, or undefined for any other object. */
export function shallowCopy(object: object): object | undefined {
  if (isSpreadable(object)) return { ...object }
  const copy = nodeTypeChecks.isProxy?.(object) || Object.isFrozen(object) ? undefined : extensibleCopy(object)
  if (copy === undefined || Object.isExtensible(object)) return copy
  return Object.isSealed(object) ? Object.seal(copy) : Object.preventExtensions(copy)
}
function extensibleCopy(object: object): object | undefined {
  const prototype = Object.getPrototypeOf(object) as object | null
  if (isRecord(object)) return Object.create(prototype, Object.getOwnPropertyDescriptors(object)) as object
  if (localPrototypeOf(prototype) === Array.prototype) return copyOfArray(object as unknown[])
  const native = nativeOf(object, prototype)
  if (native?.name === 'Map') return new Map(object as Map<unknown, unknown>)
  if (native?.name === 'Set') return new Set(object as Set<unknown>)
  const isBytes = ArrayBuffer.isView(object) && !(object.buffer instanceof SharedArrayBuffer)
  return native?.deep === false && (isBytes || native.name === 'Date') ? native.copy(object) : undefined
}
/** True for a plain object that a spread copies exactly. That is ten times as fast as a copy of its descriptors. */
export function isSpreadable(object: object): boolean {
  if (nodeTypeChecks.isProxy?.(object) === true) return false
  if (Object.getPrototypeOf(object) !== Object.prototype || !Object.isExtensible(object)) return false
  for (const key of Object.getOwnPropertyNames(object)) {
    const { enumerable, writable, configurable } = Object.getOwnPropertyDescriptor(object, key)!
    if (!enumerable || !writable || !configurable) return false
  }
  return Object.getOwnPropertySymbols(object).length === 0
}
/** Returns a shallow copy of an array, or undefined for a sparse one or one with named properties. */
function copyOfArray(array: unknown[]): unknown[] | undefined {
  const parts = partsOf(array, MAX_HOLES)
  return parts === undefined || parts.named !== undefined ? undefined : array.slice()
}

/** Replaces each element or property value of a container by `replace(item)`. Accessors are passed as functions. */
export function replaceValuesInPlace(part: object, replace: (item: unknown) => unknown): void {
  if (Array.isArray(part)) {
    return part.forEach((item: unknown, at) => {
      const value = replace(item)
      if (!Object.is(value, item)) part[at] = value
    })
  }
  if (!isRecord(part)) return 'clear' in part ? replaceEntries(part as Set<unknown>, replace) : undefined
  for (const key of Reflect.ownKeys(part)) {
    const property: { get?: unknown; set?: unknown; value?: unknown } = Object.getOwnPropertyDescriptor(part, key)!
    const item = property.get ?? property.set ?? property.value
    const value = replace(item)
    if (!Object.is(value, item)) Reflect.defineProperty(part, key, { value })
  }
}
function replaceEntries(part: Map<unknown, unknown> | Set<unknown>, replace: (item: unknown) => unknown): void {
  const before = [...part.entries()]
  const after = before.map(entry => entry.map(replace))
  if (after.every((entry, at) => entry.every((item, side) => Object.is(item, before[at]![side])))) return
  part.clear()
  for (const [key, value] of after) {
    if ('set' in part) part.set(key, value)
    else part.add(key)
  }
}

/** True if a plain object holds a function. Such a function may refer to that very object, so it cannot be copied. */
export function hasMethods(part: object): boolean {
  return (
    isRecord(part) &&
    Object.values(Object.getOwnPropertyDescriptors(part)).some(({ value }) => typeof value === 'function')
  )
}
