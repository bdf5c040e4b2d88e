// Replies as msgpack, compared with the same replies as JSON. A strict reader of the specification checks the bytes.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { fromJson } from '../client/value.ts'
import { decodeTree } from '../client/tags.ts'
import { fromMsgpack, toMsgpack } from './msgpack.ts'
import { jsonOf } from './values.ts'

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** Throws for invalid UTF-8, an invalid timestamp, a repeated key, and a safe integer that is written as a float. */
function readStrictly(bytes: Uint8Array): unknown {
  let at = 0
  const take = (length: number): Buffer => Buffer.from(bytes.subarray(at, (at += length)))
  const uint = (width: number): number => Number(BigInt(`0x${take(width).toString('hex')}`))
  const int = (width: number): number => Number(BigInt.asIntN(8 * width, BigInt(`0x${take(width).toString('hex')}`)))
  const list = (length: number): unknown[] => Array.from({ length }, read)
  function map(size: number): object {
    const record = Object.fromEntries(Array.from({ length: size }, () => list(2) as [string, unknown]))
    expect(Object.keys(record)).toHaveLength(size)
    return record
  }
  function timestamp(length: number): Date {
    expect([int(1), [4, 8, 12].includes(length)]).toEqual([-1, true])
    if (length === 4) return new Date(uint(4) * 1_000)
    return new Date(length === 8 ? uint(4) / 4e6 + uint(4) * 1_000 : uint(4) / 1e6 + int(8) * 1_000)
  }
  function read(): unknown {
    const first = uint(1)
    if (first < 0x80 || first >= 0xe0) return (first << 24) >> 24
    if (first < 0xc0)
      return first < 0x90 ? map(first & 15) : first < 0xa0 ? list(first & 15) : utf8.decode(take(first & 31))
    if (first <= 0xc3) return first === 0xc0 ? null : first === 0xc3
    if (first <= 0xc6) return new Uint8Array(take(uint(2 ** (first - 0xc4))))
    if (first === 0xc7) return timestamp(uint(1))
    if (first === 0xcb) {
      const float = take(8).readDoubleBE()
      expect(Number.isSafeInteger(float), `${float} is a float`).toBe(false)
      return float
    }
    if (first <= 0xd3) return first <= 0xcf ? uint(2 ** (first - 0xcc)) : int(2 ** (first - 0xd0))
    if (first <= 0xd8) return timestamp(2 ** (first - 0xd4))
    if (first <= 0xdb) return utf8.decode(take(uint(2 ** (first - 0xd9))))
    return first <= 0xdd ? list(uint(2 ** (first - 0xdb))) : map(uint(2 ** (first - 0xdd)))
  }
  const value = read()
  expect(at).toBe(bytes.length)
  return decodeTree(value, Infinity)
}

const names = fc.constantFrom(
  'constructor',
  'toJSON',
  '__proto__',
  'hasOwnProperty',
  'length',
  '$date',
  '$$x',
  '7',
  '\ufeffé'.repeat(40),
)
const text = fc.oneof(names, fc.string({ unit: 'binary', maxLength: 80, size: 'max' }))
const { value: values } = fc.letrec<{ value: unknown }>(self => ({
  value: fc.oneof(
    { maxDepth: 4 },
    fc.oneof(text, fc.maxSafeInteger(), fc.double(), fc.date(), fc.bigInt(), fc.uint8Array()),
    fc.constantFrom(null, undefined, true, new Date(Number.NaN), 2 ** 32, -(2 ** 31) - 1),
    fc.array(self('value')),
    fc.array(self('value')).map(items => new Set(items)),
    fc.array(fc.tuple(text, self('value'))).map(pairs => new Map(pairs)),
    fc.array(fc.tuple(text, self('value'))).map(Object.fromEntries),
  ),
}))

test('a reply is valid msgpack, and has the same value as its JSON', () => {
  fc.assert(
    fc.property(values, value => {
      const json = jsonOf(fromJson(jsonOf(value, 'reply')), 'reply')
      expect(jsonOf(readStrictly(toMsgpack(value)), 'reply')).toBe(json)
      expect(jsonOf(fromMsgpack(toMsgpack(value)), 'reply')).toBe(json)
    }),
    { numRuns: 500 },
  )
})

test('a map may have more than 65,535 keys', () => {
  const counts = Object.fromEntries(Array.from({ length: 66_000 }, (_, n) => [`w${n}`, n]))
  expect(JSON.stringify(readStrictly(toMsgpack(counts)))).toBe(JSON.stringify(counts))
})

test('half a surrogate pair, which UTF-8 lacks, becomes U+FFFD in keys and in values', () => {
  expect(readStrictly(toMsgpack({ 'a\ud83d': ['\ude00b'] }))).toEqual({ 'a\ufffd': ['\ufffdb'] })
})

test.each([
  ['ddffffffff', 'incomplete'],
  ['92cb00', 'incomplete'],
  [`${'91'.repeat(101)}00`, 'too deep'],
  ['c1', 'invalid byte'],
  ['d47200', 'extension'],
  ['819000', 'key'],
  ['0000', 'extra bytes'],
])('decoding the invalid msgpack bytes %s fails: %s', (hex, why) => {
  expect(() => fromMsgpack(Buffer.from(hex, 'hex'))).toThrow(why)
})
