// Reads the properties of a plain object into a list before any of them is encoded.
//
// Invariant: encoders read plain objects only here. So each getter runs once, whether the object becomes a flat record,
// a record, a map or a mark.
import { isPlainText } from '../../core/values/texts.ts'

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

/** Reads an object's keys and values into the start of a reusable list. Returns the number of entries written. */
export function readFields(object: object, list: unknown[]): number {
  let length = 0
  for (const key in object) {
    const value = (object as Record<string, unknown>)[key]
    if (!belongsTo(object, key, value)) continue
    list[length++] = key
    list[length++] = value
  }
  return length
}

/** True if a property is to be encoded: all but inherited methods, such as a library may add to Object.prototype. */
function belongsTo(object: object, key: string, value: unknown): boolean {
  return typeof value !== 'function' || Object.hasOwn(object, key)
}

/** True if a key needs no escaping in msgpack: it is not `__proto__`, and it survives UTF-8 unchanged. */
export function isPlainKey(key: string): boolean {
  return key !== '__proto__' && isPlainText(key)
}
