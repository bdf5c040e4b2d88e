// MurmurHash3_x86_32 (Austin Appleby, public domain), and its finalizer, which mixes 32 bits.
//
// Both consist of 32-bit multiplications, shifts and exclusive ors, which JavaScript does natively. No library is
// faster, and a call into WebAssembly costs more than hashing a short key. Results are signed: apply `>>> 0` for
// unsigned ones.

/** The finalizer: a bijection of 32 bits in which each bit of the input changes each of the output half of the time. */
export function mix(value: number): number {
  let h = value ^ (value >>> 16)
  h = Math.imul(h, 0x85ebca6b)
  h ^= h >>> 13
  h = Math.imul(h, 0xc2b2ae35)
  return h ^ (h >>> 16)
}

const scramble = (word: number): number => {
  const k = Math.imul(word, 0xcc9e2d51)
  return Math.imul((k << 15) | (k >>> 17), 0x1b873593)
}

const stir = (hash: number, word: number): number => {
  const h = hash ^ scramble(word)
  return (Math.imul((h << 13) | (h >>> 19), 5) + 0xe6546b64) | 0
}

/** The hash of the first `length` bytes. */
export function murmur3(bytes: Uint8Array, length: number, seed: number): number {
  const alignedLength = length & ~3
  let h = seed
  for (let i = 0; i < alignedLength; i += 4)
    h = stir(h, bytes[i]! | (bytes[i + 1]! << 8) | (bytes[i + 2]! << 16) | (bytes[i + 3]! << 24))
  if (alignedLength < length) {
    let word = bytes[alignedLength]!
    if (alignedLength + 1 < length) word |= bytes[alignedLength + 1]! << 8
    if (alignedLength + 2 < length) word |= bytes[alignedLength + 2]! << 16
    h ^= scramble(word)
  }
  return mix(h ^ length)
}

/** The result of `murmur3OfText` for a string with non-ASCII characters. No hash is that large. */
export const NOT_ASCII = 2 ** 32

/**
 * Hashes an ASCII string without copying it to bytes, which is a quarter faster. Returns NOT_ASCII for other strings.
 */
export function murmur3OfText(text: string, seed: number): number {
  const { length } = text
  const alignedLength = length & ~3
  let h = seed
  let allBits = 0
  for (let i = 0; i < alignedLength; i += 4) {
    const a = text.charCodeAt(i)
    const b = text.charCodeAt(i + 1)
    const c = text.charCodeAt(i + 2)
    const d = text.charCodeAt(i + 3)
    allBits |= a | b | c | d
    h = stir(h, a | (b << 8) | (c << 16) | (d << 24))
  }
  if (alignedLength < length) {
    let word = 0
    for (let i = length - 1; i >= alignedLength; i--) {
      const code = text.charCodeAt(i)
      allBits |= code
      word = (word << 8) | code
    }
    h ^= scramble(word)
  }
  return allBits > 0x7f ? NOT_ASCII : mix(h ^ length)
}
