// Reads the properties of a plain object into a list before any of them is encoded.
//
// Invariant: a plain object is read once, here or in flat-records.ts. So each getter runs once, whether the object
// becomes a flat record, a record, a map or a mark.
import { isPlainText } from '../../core/values/texts.ts'

const CACHED_KEYS = 256
const MAX_CACHED_KEY_LENGTH = 32
/** Keys that were found plain. Each message has its keys checked, and a comparison is faster than the check. */
const plainKeys = new Array<string>(CACHED_KEYS).fill('')

/** The properties of an object, as alternating keys and values. */
export type Fields = readonly unknown[]

export function fieldsOf(object: object): Fields {
  const fields: unknown[] = []
  for (const key in object) {
    const value = (object as Record<string, unknown>)[key]
    if (belongsTo(object, key, value)) fields.push(key, value)
  }
  return fields
}

/** True if a property is to be encoded: all but inherited methods, such as a library may add to Object.prototype. */
export function belongsTo(object: object, key: string, value: unknown): boolean {
  return typeof value !== 'function' || Object.hasOwn(object, key)
}

/** True if a key needs no escaping in msgpack: it is not `__proto__`, and it survives UTF-8 unchanged. */
export function isPlainKey(key: string): boolean {
  const slot = (key.length * 31 + key.charCodeAt(0)) & (CACHED_KEYS - 1)
  if (plainKeys[slot] === key) return true
  if (key === '__proto__' || !isPlainText(key)) return false
  if (key.length <= MAX_CACHED_KEY_LENGTH) plainKeys[slot] = key
  return true
}
