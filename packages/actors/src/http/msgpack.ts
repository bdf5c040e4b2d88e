// Encodes values as msgpack, for callers in other languages. Bytes, dates and NaN use msgpack's native types. Other
// values use the tags of the JSON encoding, such as {"$set": [1, 2]}.
//
// Invariants:
// - A value that can be JSON can be msgpack. Only half a surrogate pair, which UTF-8 lacks, changes: to U+FFFD.
// - The only accepted extension type is the timestamp.
// - msgpackr decodes only numbers and timestamps. It has no limits on nesting and lengths, renames the key `__proto__`,
//   and drops a leading U+FEFF from long strings.
// - Two messages share no state.
import { Packr, Unpackr } from 'msgpackr/pack'
import { decodeTree, typeOf } from '../client/tags.ts'
import { type Encoding, MAX_DEPTH } from '../client/value.ts'
import { FOR_CALLERS, treeOf } from './values.ts'

const TIMESTAMP = -1
// no records and no reference graphs: each message is self-contained
const packr = new Packr({ useRecords: false, structuredClone: false, useTimestamp32: false, variableMapSize: true })
const unpackr = new Unpackr({ useRecords: false, structuredClone: false, int64AsType: 'auto' })
const MSGPACK: Encoding = {
  ...FOR_CALLERS,
  isNative: value =>
    typeof value === 'number' ||
    value instanceof Uint8Array ||
    (value instanceof Date && value.toJSON === Date.prototype.toJSON && !Number.isNaN(value.getTime())),
}

/** Encodes a value. Throws TypeError if a part of it cannot be encoded. */
export function toMsgpack(value: unknown): Uint8Array {
  return new Uint8Array(packr.pack(toMsgpackTree(treeOf(value, 'reply', MSGPACK))))
}
/** Decodes a value. Throws if the bytes are not valid msgpack, or use a feature that is not accepted. */
export function fromMsgpack(bytes: Uint8Array): unknown {
  return decodeTree(decodeMsgpackTree(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)), Infinity)
}

/**
 * Replaces what msgpackr would write wrongly. It writes integers from 2^32 as floats, and knows a record only by its
 * `constructor`, which may be a key. It has no such trouble with bigints and Maps. Other records stay records.
 */
function toMsgpackTree(tree: unknown): unknown {
  if (typeof tree === 'string') return tree.toWellFormed()
  if (typeof tree === 'number')
    return Number.isSafeInteger(tree) && (tree >= 2 ** 32 || tree < -(2 ** 31)) ? BigInt(tree) : tree
  if (Array.isArray(tree)) return [...(tree as unknown[])].map(toMsgpackTree)
  if (typeof tree !== 'object' || tree === null) return tree
  const record = tree as Record<string, unknown>
  if (record.constructor !== Object) return typeOf(tree) === 'Object' ? objectToMsgpackMap(record) : tree
  const keys = Object.keys(record)
  if (!keys.every(key => key.isWellFormed())) return objectToMsgpackMap(record)
  let copy: Record<string, unknown> | undefined
  for (const key of keys) {
    const item = toMsgpackTree(record[key])
    if (item !== record[key]) (copy ??= { ...record })[key] = item
  }
  return copy ?? record
}
const objectToMsgpackMap = (record: object): Map<string, unknown> =>
  new Map(Object.entries(record).map(([key, item]) => [key.toWellFormed(), toMsgpackTree(item)]))

/** msgpack's variable-length types, by first byte (0xc4 to 0xdf): the kind, and the width of the length field. */
const SIZES: Readonly<Record<number, readonly [kind: 'bytes' | 'text' | 'ext' | 'list' | 'map', lengthBytes: number]>> =
  {
    ...{ 0xc4: ['bytes', 1], 0xc5: ['bytes', 2], 0xc6: ['bytes', 4], 0xd9: ['text', 1], 0xda: ['text', 2] },
    ...{
      0xdb: ['text', 4],
      0xc7: ['ext', 1],
      0xc8: ['ext', 2],
      0xc9: ['ext', 4],
      0xdc: ['list', 2],
      0xdd: ['list', 4],
    },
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
function decodeMsgpackTree(bytes: Buffer): unknown {
  let at = 0
  /** Skips `length` bytes, and returns where they begin. */
  const take = (length: number): number => {
    if ((at += length) > bytes.length) throw new RangeError('it is incomplete')
    return at - length
  }
  const headOf = (first: number): [kind: string, length: number] => {
    if (first < 0xc0) return first < 0xa0 ? [first < 0x90 ? 'map' : 'list', first & 15] : ['text', first & 31]
    if (first >= 0xd4 && first <= 0xd8) return ['ext', 2 ** (first - 0xd4)]
    if (FIXED_SIZES[first] !== undefined) return ['fixed', FIXED_SIZES[first]]
    const [kind, width] = SIZES[first] ?? refuse('an invalid byte')
    return [kind, bytes.readUIntBE(take(width), width)]
  }
  const read = (depth: number): unknown => {
    const start = take(1)
    const first = bytes[start]!
    if (first < 0x80 || first >= 0xe0) return bytes.readInt8(start)
    const [kind, length] = headOf(first)
    if (kind === 'ext' && bytes.readInt8(take(1)) !== TIMESTAMP) refuse('an extension other than a timestamp')
    const content = take(length) // each item of a list or a map takes at least one byte, too
    if (kind === 'text') return bytes.toString('utf8', content, at)
    if (kind === 'bytes') return bytes.subarray(content, at)
    if (kind === 'ext' || kind === 'fixed') return unpackr.unpack(bytes, { start, end: at })
    if (depth === MAX_DEPTH) throw new RangeError('it is nested too deep')
    at = content
    const items: unknown[] = []
    while (items.length < length)
      items.push(kind === 'list' ? read(depth + 1) : [nameOf(read(depth + 1)), read(depth + 1)])
    return kind === 'list' ? items : Object.fromEntries(items as [string, unknown][])
  }
  const tree = read(0)
  return at === bytes.length ? tree : refuse('extra bytes at its end')
}
const nameOf = (key: unknown): string => (Object(key) === key ? refuse('a key that is no text') : String(key))
function refuse(what: string): never {
  throw new TypeError(`it has ${what}`)
}
