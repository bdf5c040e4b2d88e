// Encodes values as msgpack, for callers in other languages. Bytes, dates and NaN use msgpack's native types. Other
// values use the tags of the JSON encoding, such as {"$set": [1, 2]}.
//
// Invariants:
// - A value that can be JSON can be msgpack. Only half a surrogate pair, which UTF-8 lacks, changes: to U+FFFD.
// - The only accepted extension type is the timestamp.
// - Nesting and lengths are validated before decoding, because the decoder has no limits.
// - Two messages share no state.
import { Packr, Unpackr } from 'msgpackr/pack'
import { decodeTree, typeOf } from '../client/tags.ts'
import { type Encoding, MAX_DEPTH } from '../client/value.ts'
import { FOR_CALLERS, treeOf } from './values.ts'

const TIMESTAMP = -1
// no records and no reference graphs: each message is self-contained
const packr = new Packr({ useRecords: false, structuredClone: false, useTimestamp32: false })
const unpackr = new Unpackr({ useRecords: false, structuredClone: false, int64AsType: 'auto', mapsAsObjects: false })
const MSGPACK: Encoding = {
  ...FOR_CALLERS,
  isNative: value =>
    typeof value === 'number' ||
    value instanceof Uint8Array ||
    (value instanceof Date && value.toJSON === Date.prototype.toJSON && !Number.isNaN(value.getTime())),
}

/** Encodes a value. Throws TypeError if a part of it cannot be encoded. */
export function toMsgpack(value: unknown): Uint8Array {
  return new Uint8Array(packr.pack(forPackr(treeOf(value, 'reply', MSGPACK))))
}
/** Decodes a value. Throws if the bytes are not valid msgpack, or use a feature that is not accepted. */
export function fromMsgpack(bytes: Uint8Array): unknown {
  validate(bytes)
  return decodeTree(withRecords(unpackr.unpack(bytes)), Infinity)
}

/**
 * Replaces what msgpackr would write wrongly. It writes integers from 2^32 as floats, and fails on objects with over
 * 65,535 keys or with a key such as `constructor`. It has no such trouble with bigints and Maps.
 */
function forPackr(tree: unknown): unknown {
  if (typeof tree === 'string') return tree.toWellFormed()
  if (typeof tree === 'number')
    return Number.isSafeInteger(tree) && (tree >= 2 ** 32 || tree < -(2 ** 31)) ? BigInt(tree) : tree
  if (Array.isArray(tree)) return Array.from(tree, forPackr)
  if (typeOf(tree) !== 'Object') return tree
  return new Map(Object.entries(tree as object).map(([key, item]) => [key.toWellFormed(), forPackr(item)]))
}
/** Turns decoded Maps into objects. msgpackr's own objects would rename the key `__proto__`. */
function withRecords(tree: unknown): unknown {
  if (Array.isArray(tree)) return tree.map(withRecords)
  if (!(tree instanceof Map)) return tree
  const nameOf = (key: unknown): string => (Object(key) === key ? refuse('a key that is no text') : String(key))
  return Object.fromEntries(Array.from(tree, ([key, item]) => [nameOf(key), withRecords(item)]))
}

/** The variable-length types, by first byte (0xc4 to 0xdf): the kind, and the width of the length field. */
const SIZES: Readonly<Record<number, readonly [kind: 'bytes' | 'ext' | 'list' | 'map', lengthBytes: number]>> = {
  ...{ 0xc4: ['bytes', 1], 0xc5: ['bytes', 2], 0xc6: ['bytes', 4], 0xd9: ['bytes', 1], 0xda: ['bytes', 2] },
  ...{ 0xdb: ['bytes', 4], 0xc7: ['ext', 1], 0xc8: ['ext', 2], 0xc9: ['ext', 4], 0xdc: ['list', 2], 0xdd: ['list', 4] },
  ...{ 0xde: ['map', 2], 0xdf: ['map', 4] },
}
const FIXED_SIZES: Readonly<Record<number, number>> = {
  ...{
    0xc0: 0,
    0xc2: 0,
    0xc3: 0,
    0xca: 4,
    0xcb: 8,
    0xcc: 1,
    0xcd: 2,
    0xce: 4,
    0xcf: 8,
    0xd0: 1,
    0xd1: 2,
    0xd2: 4,
    0xd3: 8,
  },
}

/** Throws unless the bytes are exactly one value, nested at most MAX_DEPTH levels deep. */
function validate(bytes: Uint8Array): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const need = (end: number): number => {
    if (end > bytes.length) throw new RangeError('it is incomplete')
    return end
  }
  /** The number of items still to read, for each level of nesting. */
  const remaining = [1]
  let at = 0
  while (remaining.length > 0) {
    if (remaining.at(-1) === 0) {
      remaining.pop()
      continue
    }
    remaining[remaining.length - 1]!--
    need(at + 1)
    const first = bytes[at++]!
    let items = -1
    if (first < 0x80 || first >= 0xe0) continue
    if (first < 0x90) items = (first & 15) * 2
    else if (first < 0xa0) items = first & 15
    else if (first < 0xc0) at += first & 31
    else if (FIXED_SIZES[first] !== undefined) at += FIXED_SIZES[first]
    else if (first >= 0xd4 && first <= 0xd8) at = skipTimestamp(view, need(at + 1) - 1, 2 ** (first - 0xd4))
    else {
      const [kind, width] = SIZES[first] ?? refuse('an invalid byte')
      need(at + width)
      const length = width === 1 ? view.getUint8(at) : width === 2 ? view.getUint16(at) : view.getUint32(at)
      at += width
      if (kind === 'bytes') at += length
      else if (kind === 'ext') at = skipTimestamp(view, need(at + 1) - 1, length)
      else items = kind === 'map' ? length * 2 : length
    }
    need(at + Math.max(0, items)) // each item takes at least one byte
    if (items >= 0) remaining.push(items)
    if (remaining.length > MAX_DEPTH + 1) throw new RangeError('it is nested too deep')
  }
  if (at !== bytes.length) refuse('extra bytes at its end')
}
function skipTimestamp(view: DataView, at: number, length: number): number {
  if (view.getInt8(at) !== TIMESTAMP) refuse('an extension other than a timestamp')
  return at + 1 + length
}
function refuse(what: string): never {
  throw new TypeError(`it has ${what}`)
}
