// Marks encode what msgpack's plain trees cannot, such as class instances and cycles. encode-tree.ts writes them, and
// decode-tree.ts reads them.
//
// A mark is an array whose first item is a string that starts with U+0000. The rest of that string is the mark's type.
//
// Invariant: every other array is a user's array, item for item, so plain data costs nothing extra.

/** ['\0', …items]: escapes a user's array whose first item starts with U+0000, and so looks like a type tag. */
export const ESCAPED = '\0'
/** ['\0!', tree]: wraps the root of an encoded value that holds type-tagged arrays, which need a `TreeDecoder`. */
export const MARKED = '\0!'
/** ['\0&', n]: a reference to the n-th object of this value, counted in the order in which objects are entered. */
export const BACK_REFERENCE = '\0&'
/** ['\0k', kind, packed]: a class instance. `kind` is an index in the codec's list, or the name of a user's codec. */
export const KIND = '\0k'
/** ['\0o', key, value, …]: an object with a key that a map cannot carry: `__proto__`, or one that needs ODD_STRING. */
export const ENTRIES = '\0o'
/**
 * True if an ENTRIES mark encodes an array with named properties. Such a mark has `length` first and last, which no
 * object can. Between them are the items by index, then the named properties.
 */
export function isNamedArray(entries: readonly unknown[]): boolean {
  return entries.length > 3 && entries[1] === 'length' && entries.at(-2) === 'length'
}
/**
 * True if an encoded list of keys and values (tag ENTRIES) stands for an object without a prototype. It is then empty,
 * or repeats its first key, first as an ODD_STRING whose value is overwritten. So 0.8.0 reads an equal ordinary object.
 */
export function isNullPrototypeObject(entries: readonly unknown[]): boolean {
  return (
    entries.length === 1 ||
    (entries.length > 3 && Array.isArray(entries[1]) && textOf(entries[1]) === textOf(entries[3]))
  )
}
/** Reads a string from a raw tree node before the tree is decoded. Returns '' if the node is not a string. */
export function textOf(part: unknown): string {
  if (Array.isArray(part) && part[0] === ODD_STRING) return JSON.parse(part[1] as string) as string
  return typeof part === 'string' ? part : ''
}
/** ['\0z']: -0, which msgpackr would write as 0. */
export const MINUS_ZERO = '\0z'
/** ['\0u', json]: a string that would not survive UTF-8 unchanged (core/values/texts.ts). */
export const ODD_STRING = '\0u'
/** ['\0n', hexadecimal]: a bigint of more than 64 bits. */
export const BIG = '\0n'
/** ['\0.' + tag, …parts]: an instance of a built-in type, such as a Map or a Date (core/values/natives.ts). */
export const NATIVE = '\0.'
/** ['\0s', tag, id, offset, length]: a view of a shared buffer (core/values/shared-bytes.ts). Only in the local dialect. */
export const SHARED = '\0s'
/** ['\0a', n]: the n-th of the large byte arrays that are sent beside this value (core/values/sealed.ts). Only local. */
export const APART = '\0a'

export function isMark(first: unknown): first is string {
  return typeof first === 'string' && first.charCodeAt(0) === 0
}
