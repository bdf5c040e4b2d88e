// Compares the fields of a state with those of a new actor's state, to find what older code has not written.
//
// Invariant: only plain objects have fields. An array, a Map or an instance is one value.
import { localPrototypeOf } from './natives.ts'
import { formatKey } from './sendable.ts'

/** The names of an object's fields, each with its own fields. */
export type Fields = readonly (readonly [name: string, inner: Fields])[]
export type FieldPath = readonly string[]

export function isRecord(value: unknown): value is Record<string, unknown> {
  if (typeof value !== 'object' || value === null) return false
  const prototype = Object.getPrototypeOf(value) as object | null
  return prototype === Object.prototype || prototype === null || localPrototypeOf(prototype) === Object.prototype
}

/** Leaves out fields whose value is undefined, as a state that lacks them reads the same. */
export function fieldsOf(state: unknown, holders: readonly unknown[] = []): Fields {
  if (!isRecord(state) || holders.includes(state)) return []
  const defined = Object.entries(state).filter(([, value]) => value !== undefined)
  return defined.map(([name, value]) => [name, fieldsOf(value, [...holders, state])])
}

/** Returns the paths of the fields that the state lacks, or undefined if it has all. */
export function missingFields(fields: Fields, state: unknown): FieldPath[] | undefined {
  if (fields.length === 0 || !isRecord(state)) return undefined
  let missing: FieldPath[] | undefined
  for (const [name, inner] of fields) {
    const paths = Object.hasOwn(state, name) ? missingFields(inner, state[name]) : [[]]
    if (paths !== undefined) for (const path of paths) (missing ??= []).push([name, ...path])
  }
  return missing
}

export const valueAt = (state: unknown, path: FieldPath): unknown =>
  path.reduce((part, name) => (isRecord(part) && Object.hasOwn(part, name) ? part[name] : undefined), state)

/** Defines a data property. An assignment could trigger a setter, such as `__proto__`. */
export function setField(holder: unknown, name: string, value: unknown): void {
  Object.defineProperty(holder, name, { value, enumerable: true, writable: true, configurable: true })
}

export const formatPath = (path: FieldPath): string => `state${path.map(formatKey).join('')}`
