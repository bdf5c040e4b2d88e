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

/** Returns the end offset of the leaf (a primitive or binary data) at `at`. Throws for any other value. */
export function leafEnd(bytes: Uint8Array, at: number): number {
  const first = bytes[at]!
  if (first < FIX_MAP || first >= 0xe0) return at + 1
  if (first >= FIX_STRING && first < 0xc0) return at + 1 + (first & 31)
  switch (first) {
    case 0xc0: // null
    case 0xc2: // false
    case 0xc3: // true
      return at + 1
    case 0xcc:
    case 0xd0:
      return at + 2
    case 0xcd:
    case 0xd1:
    case 0xd4: // undefined
      return at + 3
    case 0xce:
    case 0xd2:
      return at + 5
    case 0xcb: // a double
    case 0xcf: // bigints
    case 0xd3:
      return at + 9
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

export function uint16(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 8) | bytes[at + 1]!
}
export function uint32(bytes: Uint8Array, at: number): number {
  return uint16(bytes, at) * 0x1_0000 + uint16(bytes, at + 2)
}

/** The first byte of a value encoded for another node (the wire dialect). msgpack itself never uses this byte. */
export const WIRE = 0xc1
