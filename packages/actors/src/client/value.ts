// Encodes values as JSON and decodes them. A value that JSON cannot express becomes an object with one key that begins
// with `$`, such as {"$date": "2026-12-24T08:00:00.000Z"}. http/README.md lists these tags. Runs in browsers.
//
// Invariants:
// - `fromJson(toJson(x))` equals `x`. `toJson` throws for a value that it cannot encode.
// - An application object whose only key begins with `$` is escaped with a second `$`.
// - An unknown tag is left unchanged, because the other side may be newer.
// - Plain data is not copied.

/** The maximum nesting depth of a value. The receiver rejects deeper values. */
export const MAX_DEPTH = 100
const MAX_BIGINT_DIGITS = 10_000

/** Encodes a value as tagged JSON. Throws TypeError if a part of it cannot be encoded. */
export function toJson(value: unknown): string {
  return JSON.stringify(encodeTree(value, 0))
}

/** Decodes tagged JSON. Throws if the text is invalid, or nested deeper than `maxDepth`. */
export function fromJson(text: string, maxDepth: number = Number.POSITIVE_INFINITY): unknown {
  const value: unknown = JSON.parse(text)
  // each level takes two characters, so a short text without tags needs no walk
  return text.length > 2 * maxDepth || /"(\$|\\u0024)/.test(text) ? decodeTree(value, maxDepth) : value
}

/** The tag, the encoder and the decoder for one kind of value. */
type TagCodec = readonly [
  tag: string,
  tell: (value: never, depth: number) => unknown,
  read: (encoded: unknown) => unknown,
]
/** The codecs by `Object.prototype.toString` tag, which also recognizes a date from another realm. */
const codecs = new Map<string, TagCodec>([
  ['Undefined', ['$undefined', () => true, () => undefined]],
  ['Number', ['$number', String, Number]], // NaN and the infinities
  ['BigInt', ['$bigint', String, encoded => BigInt(textOf(encoded, MAX_BIGINT_DIGITS))]],
  ['Date', ['$date', (date: Date) => date.toJSON() ?? '', encoded => new Date(textOf(encoded) || Number.NaN)]],
  ['Uint8Array', ['$bytes', toBase64, encoded => Uint8Array.from(atob(textOf(encoded)), char => char.charCodeAt(0))]],
  [
    'Map',
    [
      '$map',
      (map: Pairs, depth) => Array.from(map, pair => encodeList(pair, depth)),
      encoded => new Map(encoded as Pairs),
    ],
  ],
  [
    'Set',
    ['$set', (set: Set<unknown>, depth) => encodeList([...set], depth), encoded => new Set(encoded as unknown[])],
  ],
])
type Pairs = Iterable<readonly [unknown, unknown]>

function encodeTree(value: unknown, depth: number): unknown {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null || Number.isFinite(value)) return value
  if (depth >= MAX_DEPTH)
    throw new TypeError(`a value nested more than ${MAX_DEPTH} levels deep cannot be sent as JSON`)
  if (Array.isArray(value)) return encodeList(value, depth + 1)
  const kind = Object.prototype.toString.call(value).slice(8, -1)
  if (kind === 'Object') return encodeRecord(value as Record<string, unknown>, depth + 1)
  const codec = codecs.get(kind)
  if (codec === undefined) throw new TypeError(`a ${kind} cannot be sent as JSON`)
  return { [codec[0]]: codec[1](value as never, depth + 1) }
}

function encodeList(list: readonly unknown[], depth: number): readonly unknown[] {
  let copy: unknown[] | undefined
  for (let at = 0; at < list.length; at++) {
    const item = encodeTree(list[at], depth)
    if (item !== list[at]) (copy ??= [...list])[at] = item
  }
  return copy ?? list
}

function encodeRecord(record: Record<string, unknown>, depth: number): object {
  let copy: Record<string, unknown> | undefined
  let only = ''
  let count = 0
  for (const key of Object.keys(record)) {
    const value = record[key]
    if (value === undefined) continue // JSON omits undefined properties
    count++
    only = key
    const item = encodeTree(value, depth)
    if (item !== value) (copy ??= { ...record })[key] = item
  }
  return count === 1 && only.startsWith('$') ? { [`$${only}`]: (copy ?? record)[only] } : (copy ?? record)
}

/** Decodes the tags in a parsed tree. Mutates the tree, which is safe because `JSON.parse` has just created it. */
function decodeTree(value: unknown, maxDepth: number): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (maxDepth <= 0) throw new RangeError('it is nested too deep')
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length; at++) value[at] = decodeTree(value[at], maxDepth - 1)
    return value
  }
  const record = value as Record<string, unknown>
  const keys = Object.keys(record)
  for (const key of keys) {
    const item = record[key]
    const decoded = decodeTree(item, maxDepth - 1)
    if (decoded !== item) record[key] = decoded
  }
  const [key] = keys
  return keys.length === 1 && key!.startsWith('$') ? decodeTag(record, key!, record[key!]) : value
}

function decodeTag(record: object, key: string, inner: unknown): unknown {
  for (const [tag, , decode] of codecs.values()) if (tag === key) return decode(inner)
  return key.startsWith('$$') ? { [key.slice(1)]: inner } : record
}
function textOf(encoded: unknown, maxLength: number = Number.POSITIVE_INFINITY): string {
  if (typeof encoded === 'string' && encoded.length <= maxLength) return encoded
  throw new TypeError('this must be a string, and not too long')
}

const BASE64_CHUNK_BYTES = 0x8000 // stays below the limit on a function's arguments
function toBase64(bytes: Uint8Array): string {
  let text = ''
  for (let at = 0; at < bytes.length; at += BASE64_CHUNK_BYTES)
    text += String.fromCharCode(...bytes.subarray(at, at + BASE64_CHUNK_BYTES))
  return btoa(text)
}
