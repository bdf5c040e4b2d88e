// Freezes a state in depth, so that a change to it throws where it is made.
//
// Invariant: a frozen value reads, compares and copies like the original.
import { isRecord } from '../../core/values/fields.ts'
import type { RefHooks } from '../../store/values.ts'

/** `Object.freeze` does not reach the contents of a Map, Set or Date, so hidden properties replace their setters. */
function refusals(names: readonly string[]): PropertyDescriptorMap {
  const refusal = (name: string) => (): never => {
    throw new TypeError(`Cannot call ${name} on a read only object`)
  }
  return Object.fromEntries(names.map(name => [name, { value: refusal(name) }]))
}
const COLLECTION = refusals(['add', 'set', 'delete', 'clear', 'getOrInsert', 'getOrInsertComputed'])
const DATE = refusals(Object.getOwnPropertyNames(Date.prototype).filter(name => name.startsWith('set')))

/** The value must have no cycle. Adds what cannot be frozen to `unfrozen`: bytes, and instances of other classes. */
export function freeze(value: unknown, refs: RefHooks, unfrozen: object[]): void {
  if (typeof value !== 'object' || value === null) return
  if (Array.isArray(value)) for (const item of value) freeze(item, refs, unfrozen)
  else if (isRecord(value)) for (const key in value) freeze(value[key], refs, unfrozen)
  else {
    const isCollection = value.constructor === Map || value.constructor === Set
    if (isCollection) for (const entry of value as Iterable<unknown>) freeze(entry, refs, unfrozen)
    else if (value.constructor !== Date) return void (refs.nameOf(value) ?? unfrozen.push(value))
    if (Object.isExtensible(value)) Object.defineProperties(value, isCollection ? COLLECTION : DATE)
  }
  Object.freeze(value)
}
