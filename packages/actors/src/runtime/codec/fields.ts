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
    // Methods that somebody added to Object.prototype are not the value's.
    if (typeof value !== 'function' || Object.hasOwn(object, key)) fields.push(key, value)
  }
  return fields
}

/** Whether a map or a record can carry this key. */
export function isPlainKey(key: string): boolean {
  return key !== '__proto__' && isPlainText(key)
}
