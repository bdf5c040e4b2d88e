// A hand-written msgpack encoder and decoder for small primitives. Most arguments and replies are one primitive, and
// the overhead of calling msgpackr exceeds the cost of encoding it.
//
// Invariants:
// - msgpackr decodes the output to the same value, including -0 and undefined.
// - Any other input yields NOT_PRIMITIVE, and is never misread.
// - Integers from 64 to 127 take two bytes, because msgpackr uses their one-byte form for records.
// - bigint is left to msgpackr, where a 64-bit integer always means a bigint.

/** The result of `readPrimitive` if the bytes hold anything but a small primitive. */
export const NOT_PRIMITIVE: unique symbol = Symbol('not a primitive')
/** The longest string that the fast path for primitives encodes itself. Longer ones go to the msgpackr library. */
export const MAX_SHORT_STRING_LENGTH = 40
/** The maximum number of bytes that `writePrimitive` writes. */
export const MAX_PRIMITIVE_BYTES = 64

/** By its first byte: the size of a primitive, except for a string whose length is in the second. */
const SIZES = new Uint8Array(256).fill(1)
for (let length = 0; length < 0x20; length++) SIZES[0xa0 + length] = 1 + length
SIZES.set([9, 2, 3, 5], 0xcb)
SIZES.set([2, 3, 5, 9, 3], 0xd0)

const doubles = new Float64Array(1)
const doubleBytes = new Uint8Array(doubles.buffer)
/** True on a big-endian machine. msgpack stores doubles big-endian, so other machines must reverse the bytes. */
const BIG_ENDIAN = new Uint8Array(new Uint16Array([1]).buffer)[1] === 1

/**
 * Writes `value` at `at`, where MAX_PRIMITIVE_BYTES must be free. Returns the end offset, or -1 if the value is not a
 * small primitive.
 */
export function writePrimitive(value: unknown, target: Uint8Array, at: number): number {
  switch (typeof value) {
    case 'number':
      return (value | 0) === value && (value !== 0 || 1 / value > 0)
        ? writeInt(value, target, at)
        : writeNumber(value, target, at)
    case 'string':
      return writeString(value, target, at)
    case 'boolean':
      target[at] = value ? 0xc3 : 0xc2
      return at + 1
    case 'undefined':
      target[at] = 0xd4
      target[at + 1] = 0
      target[at + 2] = 0
      return at + 3
    default:
      if (value !== null) return -1
      target[at] = 0xc0
      return at + 1
  }
}

/** Writes a signed 32-bit integer in its shortest form. */
function writeInt(value: number, target: Uint8Array, at: number): number {
  if (value >= 0) {
    if (value < 0x40) {
      target[at] = value
      return at + 1
    }
    // One path for all widths, or a counter that outgrows a width would make V8 compile all callers again.
    const width = Number(value >= 0x100) + Number(value >= 0x10000)
    const end = at + 1 + (1 << width)
    target[at] = 0xcc + width
    for (let to = end - 1, rest = value; to > at; to--, rest >>= 8) target[to] = rest
    return end
  }
  if (value >= -0x20) {
    target[at] = value
    return at + 1
  }
  if (value >= -0x80) {
    target[at] = 0xd0
    target[at + 1] = value
    return at + 2
  }
  if (value >= -0x8000) return write16(0xd1, value, target, at)
  return write32(0xd2, value, target, at)
}

function write16(token: number, value: number, target: Uint8Array, at: number): number {
  target[at] = token
  target[at + 1] = value >> 8
  target[at + 2] = value
  return at + 3
}

function write32(token: number, value: number, target: Uint8Array, at: number): number {
  target[at] = token
  target[at + 1] = value >> 24
  target[at + 2] = value >> 16
  target[at + 3] = value >> 8
  target[at + 4] = value
  return at + 5
}

/** Writes a number outside the int32 range: as a uint32 if it fits, and otherwise as a double. */
function writeNumber(value: number, target: Uint8Array, at: number): number {
  if (value >>> 0 === value && value !== 0) return write32(0xce, value, target, at)
  doubles[0] = value
  target[at] = 0xcb
  for (let i = 0; i < 8; i++) target[at + 1 + i] = doubleBytes[BIG_ENDIAN ? i : 7 - i]!
  return at + 9
}

function writeString(value: string, target: Uint8Array, at: number): number {
  const { length } = value
  if (length > MAX_SHORT_STRING_LENGTH) return -1
  let to = at
  if (length < 0x20) {
    target[to++] = 0xa0 | length
  } else {
    target[to++] = 0xd9
    target[to++] = length
  }
  for (let i = 0; i < length; i++) {
    const unit = value.charCodeAt(i)
    if (unit > 0x7f) return -1
    target[to++] = unit
  }
  return to
}

/** Reads the primitive at `at`, or returns NOT_PRIMITIVE. */
export function readPrimitive(bytes: Uint8Array, at: number): unknown {
  const token = bytes[at]!
  if (token < 0x40) return token
  if (token >= 0xe0) return token - 0x100
  if (token >= 0xa0 && token < 0xc0) return readString(bytes, at + 1, token & 0x1f)
  if (token >= 0xcc && token <= 0xce) {
    let value = 0
    for (let from = at + 1, end = at + SIZES[token]!; from < end; from++) value = (value << 8) | bytes[from]!
    return value >>> 0
  }
  switch (token) {
    case 0xc0:
      return null
    case 0xc2:
      return false
    case 0xc3:
      return true
    case 0xcb:
      for (let i = 0; i < 8; i++) doubleBytes[BIG_ENDIAN ? i : 7 - i] = bytes[at + 1 + i]!
      return doubles[0]
    case 0xd0:
      return (bytes[at + 1]! << 24) >> 24
    case 0xd1:
      return (((bytes[at + 1]! << 8) | bytes[at + 2]!) << 16) >> 16
    case 0xd2:
      return read32(bytes, at)
    case 0xd4:
      return bytes[at + 1] === 0 && bytes[at + 2] === 0 ? undefined : NOT_PRIMITIVE
    case 0xd9:
      return bytes[at + 1]! > MAX_SHORT_STRING_LENGTH ? NOT_PRIMITIVE : readString(bytes, at + 2, bytes[at + 1]!)
    default:
      return NOT_PRIMITIVE
  }
}

/** True if the value at `at` is a string of less than 64 KiB, whether or not it is a small primitive. */
export function isString(bytes: Uint8Array, at: number): boolean {
  const token = bytes[at]!
  return (token >= 0xa0 && token < 0xc0) || token === 0xd9 || token === 0xda
}

function read32(bytes: Uint8Array, at: number): number {
  return (bytes[at + 1]! << 24) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 8) | bytes[at + 4]!
}

// A direct-mapped cache of recently decoded strings. A hit is compared in full, so it never returns a wrong string.
const STRING_CACHE_SLOTS = 256
const stringCache: string[] = new Array<string>(STRING_CACHE_SLOTS).fill('')
// One scratch array per length. Applying `fromCharCode` to an array of the exact length is the fastest way to build a short string.
const unitsOf = Array.from({ length: MAX_SHORT_STRING_LENGTH + 1 }, (_, length) => new Array<number>(length).fill(0))

function readString(bytes: Uint8Array, at: number, length: number): string | typeof NOT_PRIMITIVE {
  if (length === 0) return ''
  const slot =
    (length * 31 + bytes[at]! * 7 + bytes[at + length - 1]! * 13 + bytes[at + (length >> 1)]!) &
    (STRING_CACHE_SLOTS - 1)
  const known = stringCache[slot]!
  if (known.length === length) {
    let i = 0
    while (i < length && known.charCodeAt(i) === bytes[at + i]) i++
    if (i === length) return known
  }
  return makeString(bytes, at, length, slot)
}

function makeString(bytes: Uint8Array, at: number, length: number, slot: number): string | typeof NOT_PRIMITIVE {
  const units = unitsOf[length]!
  for (let i = 0; i < length; i++) {
    const unit = bytes[at + i]!
    if (unit > 0x7f) return NOT_PRIMITIVE
    units[i] = unit
  }
  const text = String.fromCharCode.apply(undefined, units)
  stringCache[slot] = text
  return text
}

/** Returns the end offset of the primitive that `writePrimitive` wrote at `at`. */
export function skipPrimitive(bytes: Uint8Array, at: number): number {
  const token = bytes[at]!
  return at + (token === 0xd9 ? 2 + bytes[at + 1]! : SIZES[token]!)
}

/** Reads `count` consecutive primitives. */
export function readPrimitives(bytes: Uint8Array, at: number, count: number): unknown[] {
  const list: unknown[] = []
  for (let i = 0; i < count; i++) {
    list.push(readPrimitive(bytes, at))
    at = skipPrimitive(bytes, at)
  }
  return list
}
