// Encodes the values that pass a door, with the tags of tags.ts, and decodes them. Runs in browsers.
//
// Invariants:
// - `fromJson(toJson(x))` equals `x`, or what its `toJSON()` returns. `toJson` throws for a value that it cannot encode.
// - An unknown tag is left unchanged, because the other side may be newer.
// - Plain data is not copied.
import { parseJson } from './parse-json.ts'
import { decodeTree, TAGS, typeOf } from './tags.ts'

/** The maximum nesting depth of a value. The receiver rejects deeper values. */
export const MAX_DEPTH = 100

export interface Encoding {
  /** Returns what is written for an object that is no plain record, or that object. `key` is its key in its holder. */
  readonly replace: (value: object, key: string | number) => unknown
  /** For msgpack: true for a value that it can write without a tag. */
  readonly isNative?: (value: unknown) => boolean
}

/** Encodes arguments as tagged JSON. Throws TypeError, with the path, if a part of them cannot be encoded. */
export function toJson(value: unknown, path: string = 'arguments'): string {
  try {
    return JSON.stringify(encodeTree(value, { replace: shownOf }))
  } catch (error) {
    // the refused part throws first, with its own path; the limit ends the search in a cycle
    for (const [key, part] of path.length < MAX_DEPTH ? Object.entries(value as object) : [])
      toJson(part, Array.isArray(value) ? `${path}[${key}]` : `${path}.${key}`)
    throw new TypeError(`${path}: ${(error as Error).message}`)
  }
}

/** Decodes tagged JSON. Throws if the text is invalid, or nested deeper than `maxDepth`. */
export function fromJson(text: string, maxDepth: number = Infinity): unknown {
  const value = parseJson(text)
  // each level takes two characters, so a short text without tags needs no walk
  return text.length > 2 * maxDepth || /"(\$|\\u0024)/.test(text) ? decodeTree(value, maxDepth) : value
}

/** True if the object has a `toJSON()`, other than those of Date and Buffer, which lose the type. */
export function hasToJson(value: object): boolean {
  // a page has no global Buffer, but may bundle one, so a Buffer is known by a method
  return typeof (value as Date).toJSON === 'function' && typeOf(value) !== 'Date' && !('swap16' in value)
}
/** True if the object would be written as `{}`. */
export function showsNothing(value: object): boolean {
  return !Array.isArray(value) && typeOf(value) === 'Object' && Object.values(value).every(item => item === undefined)
}
/** Returns what an object's `toJSON()` returns, or else the object. Throws TypeError if all its content is private. */
export function shownOf(value: object, key: string | number): unknown {
  if (hasToJson(value)) {
    const shown: unknown = (value as Date).toJSON(String(key))
    return shown === value ? { ...value } : shown
  }
  // only the source of a class tells whether it has private fields or getters, or may inherit some
  if (showsNothing(value) && /#|get |extends /.test(String(value.constructor)))
    throw new TypeError(`a ${value.constructor.name} cannot be sent as JSON`)
  return value
}

/** Replaces each part of a value that needs a tag. */
export function encodeTree(value: unknown, how: Encoding, depth: number = 0, key: string | number = ''): unknown {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null || Number.isFinite(value)) return value
  if (depth >= MAX_DEPTH)
    throw new TypeError(`a value nested more than ${MAX_DEPTH} levels deep cannot be sent as JSON`)
  if (typeof value === 'object') {
    if (value.constructor === Object && !hasToJson(value))
      return encodeRecord(value as Record<string, unknown>, how, depth + 1)
    const shown = how.replace(value, key)
    if (shown === undefined && key !== '' && typeof key === 'string') return shown // its record omits it
    if (shown !== value) return encodeTree(shown, how, depth + 1, key)
  }
  if (Array.isArray(value)) return encodeList(value, how, depth + 1)
  const type = typeOf(value)
  if (type === 'Object') return encodeRecord(value as Record<string, unknown>, how, depth + 1)
  if (how.isNative?.(value)) return value
  const [tag, , encode] = TAGS.get(type) ?? []
  if (tag === undefined) throw new TypeError(`a ${type} cannot be sent as JSON`)
  if (encode !== undefined) return { [tag]: encode(value as never) }
  const items = [...(value as Iterable<unknown[]>)]
  return {
    [tag]: type === 'Map' ? items.map(pair => encodeList(pair, how, depth + 1)) : encodeList(items, how, depth + 1),
  }
}

function encodeList(list: readonly unknown[], how: Encoding, depth: number): readonly unknown[] {
  let copy: unknown[] | undefined
  for (let at = 0; at < list.length; at++) {
    const item = encodeTree(list[at], how, depth, at)
    if (item !== list[at]) (copy ??= [...list])[at] = item
  }
  return copy ?? list
}

function encodeRecord(record: Record<string, unknown>, how: Encoding, depth: number): object {
  let copy: Record<string, unknown> | undefined
  let only = ''
  let count = 0
  for (const key of Object.keys(record)) {
    const value = record[key]
    const item = value === undefined ? value : encodeTree(value, how, depth, key)
    if (item === undefined) {
      // JSON.stringify omits an undefined property by itself
      if (value !== undefined || how.isNative) delete (copy ??= { ...record })[key]
      continue
    }
    count++
    only = key
    if (item !== value) (copy ??= { ...record })[key] = item
  }
  return count === 1 && only.startsWith('$') ? { [`$${only}`]: (copy ?? record)[only] } : (copy ?? record)
}
