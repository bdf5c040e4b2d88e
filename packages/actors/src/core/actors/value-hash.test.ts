import { expect, test } from 'vitest'
import { Refusal } from '../errors.ts'
import { ValueHasher } from './value-hash.ts'

const hash = (value: unknown): number => new ValueHasher(undefined).hash(value)

// prettier-ignore
const VALUES: readonly unknown[] = [
  undefined, null, false, true, 0, -0, 1, -1, 0.5, 2 ** 32, NaN, Infinity, 1n, '', '1', 'ab', 'ba', [], [1], [1, 2], [2, 1],
  [[1], 2], [1, [2]], {}, { a: 1 }, { a: 1, b: 2 }, { a: 2, b: 1 }, { a: undefined }, new Map([[1, 2]]), new Map([[2, 1]]),
  new Set([1, 2]), new Date(1), new Date(2), /a/, /a/g, Uint8Array.of(1), Uint8Array.of(2), Float64Array.of(1),
]

test('different values have different hashes, and a copy has the same', () => {
  expect(new Set(VALUES.map(hash)).size).toBe(VALUES.length)
  expect(structuredClone(VALUES).map(hash)).toEqual(VALUES.map(hash))
})

test('the algorithm stays, because hashes are on disks', () => {
  expect(hash(VALUES)).toMatchInlineSnapshot(`1774387282`)
})

test('the order of keys, shared objects and the text of an error do not count', () => {
  const shared = Array.from({ length: 100 }, (_, n) => n)
  expect(hash({ a: shared, b: shared })).toBe(hash({ b: [...shared], a: [...shared] }))
  expect(hash(new Refusal('broke', 1, { message: 'one' }))).toBe(hash(new Refusal('broke', 1, { message: 'other' })))
  expect(hash(new Refusal('broke', 1))).not.toBe(hash(new Refusal('broke', 2)))
})

test('objects that all refer to each other are hashed in few steps', () => {
  const all = Array.from({ length: 50 }, (_, n) => ({ n, others: [] as object[] }))
  for (const one of all) one.others.push(...all)
  const hasher = new ValueHasher(undefined)
  expect(hasher.hash(all)).toBe(hash(structuredClone(all)))
  expect(hasher.size).toBeLessThan(10_000)
})

test('the cache of strings changes neither hash nor size, and keeps only strings of the latest value', () => {
  let strings = new Map<string, number>()
  for (const count of [3, 4, 300, 300, 2]) {
    const texts = Array.from({ length: count }, (_, n) => String(n).padEnd(40 + n, 'é'))
    const value = [texts, { [texts[0]!]: 'short' }, 'x'.repeat(20_000)]
    const [cached, plain] = [new ValueHasher(undefined, strings), new ValueHasher(undefined)]
    expect([cached.hash(value), cached.size]).toEqual([plain.hash(value), plain.size])
    strings = cached.strings!
    expect([...strings.keys()]).toEqual(texts.slice(0, 256))
  }
})
