// The msgpack type bytes that the codec writes or reads itself, and the sizes of leaves.
//
// Invariant: records exist only in the local dialect. Like msgpackr's records, they use the one-byte encodings of the
// integers from 64 to 127.

/** Type bytes of a short map and a short array. Add the number of keys or items, up to 15. */
export const FIX_MAP = 0x80
export const FIX_ARRAY = 0x90
/** The type byte of a short string. Add its length in bytes, up to 31. */
export const FIX_STRING = 0xa0
/** Type bytes of an array and a map with a 16-bit count. The next higher byte announces a 32-bit count. */
export const ARRAY_16 = 0xdc
export const MAP_16 = 0xde

/** The type byte of a record (an object whose keys are given by a shape number). Add the number, if it is below 32. */
export const RECORD = 0x40
export const ONE_BYTE_RECORDS = 32
/**
 * The type byte of an object whose key list is given by a number (its shape) of ONE_BYTE_RECORDS or more. Add the low
 * five bits of (shape - ONE_BYTE_RECORDS); the next byte has the rest.
 */
export const WIDE_RECORD = 0x60

/** By type byte: the size of a leaf whose size is fixed, or else 0. A table keeps the optimized code of callers small. */
const LEAF_BYTES = new Uint8Array(256).fill(1, 0, FIX_MAP).fill(1, 0xe0)
for (let length = 0; length < 32; length++) LEAF_BYTES[FIX_STRING + length] = 1 + length
LEAF_BYTES.set([1, 0, 1, 1], 0xc0) // null, unused, false, true
LEAF_BYTES.set([9, 2, 3, 5, 9, 2, 3, 5, 9, 3], 0xcb) // a double, four unsigned and four signed integers, undefined

/** Returns the end offset of the leaf (a primitive or binary data) at `at`. Throws for any other value. */
export function leafEnd(bytes: Uint8Array, at: number): number {
  const size = LEAF_BYTES[bytes[at]!]!
  return size > 0 ? at + size : countedLeafEnd(bytes, at)
}

function countedLeafEnd(bytes: Uint8Array, at: number): number {
  switch (bytes[at]!) {
    case 0xc4: // binary data and strings, by the width of their length field
    case 0xd9:
      return at + 2 + bytes[at + 1]!
    case 0xc5:
    case 0xda:
      return at + 3 + uint16(bytes, at + 1)
    case 0xc6:
    case 0xdb:
      return at + 5 + uint32(bytes, at + 1)
    default:
      throw new RangeError(`byte ${at} of a packed value starts no value`)
  }
}

/** Each id behind a value with shared buffers, and their number, is written plus this, so that it takes five bytes. */
export const ID_BASE = 0x1_0000
export const ID_BYTES = 5

/** Reads the ids behind the value that starts with SHARES and ends at `end`. */
export function sharedIds(bytes: Uint8Array, end: number): number[] {
  const fromEnd = (index: number): number => uint32(bytes, end - 4 - index * ID_BYTES) - ID_BASE
  return Array.from({ length: fromEnd(0) }, (_, index) => fromEnd(index + 1))
}

export function uint16(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 8) | bytes[at + 1]!
}
export function uint32(bytes: Uint8Array, at: number): number {
  return uint16(bytes, at) * 0x1_0000 + uint16(bytes, at + 2)
}

/** The first byte of a value encoded for another node (the wire dialect). msgpack itself never uses this byte. */
export const WIRE = 0xc1
