// The properties of a plain object, read into a list before any of them is encoded.
//
// Invariant: this is the only place where an encoder reads a plain object. So each getter runs once, whichever form the
// object then takes: a flat record, a record, a map or a mark.
import { isPlainText } from '../../core/values/texts.ts'

/** Keys and values in turn. */
export type Fields = readonly unknown[]

export function fieldsOf(object: object): Fields {
  const fields: unknown[] = []
  for (const key in object) {
    const value = (object as Record<string, unknown>)[key]
    if (belongsTo(object, key, value)) fields.push(key, value)
  }
  return fields
}

/** The same into the start of a list that is used again. Gives how much of it the fields take. */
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

/** Methods that somebody added to Object.prototype are not the value's. */
function belongsTo(object: object, key: string, value: unknown): boolean {
  return typeof value !== 'function' || Object.hasOwn(object, key)
}

/** Whether a map or a record can carry this key. */
export function isPlainKey(key: string): boolean {
  return key !== '__proto__' && isPlainText(key)
}
