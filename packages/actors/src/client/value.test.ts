// What `toJson` says, `fromJson` understands: any value that has a form in JSON comes back equal.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { MAX_DEPTH, fromJson, toJson } from './value.ts'

const { tree } = fc.letrec<{ tree: unknown }>(tie => ({
  tree: fc.oneof(
    { maxDepth: 4 },
    fc.constantFrom<unknown>(null, true, undefined, Number.NaN, Number.NEGATIVE_INFINITY, '$date', ''),
    fc.double({ noNaN: true }).map(n => n + 0), // JSON has no -0
    fc.string({ unit: 'binary' }),
    fc.bigInt(),
    fc.date(),
    fc.uint8Array(),
    fc.array(tie('tree')),
    fc.array(fc.tuple(tie('tree'), tie('tree'))).map(pairs => new Map(pairs)),
    fc.array(tie('tree')).map(items => new Set(items)),
    fc.dictionary(fc.oneof(fc.string(), fc.constantFrom('$date', '$$map', '$x', '$', '__proto__')), tie('tree'), {
      noNullPrototype: true,
      maxKeys: 3,
    }),
  ),
}))

test('every value comes back equal', () => {
  fc.assert(
    fc.property(tree, value => {
      expect(fromJson(toJson(value))).toEqual(value)
    }),
    { numRuns: 2_000 },
  )
})

test('is plain JSON wherever JSON has a word for it', () => {
  const plain = { name: 'saw', load: [0.5, null, true], more: { $ref: 1, b: '$' } }
  expect(toJson(plain)).toBe(JSON.stringify(plain))
  expect(toJson({ at: new Date(0), left: undefined })).toBe('{"at":{"$date":"1970-01-01T00:00:00.000Z"}}')
})

test('an object of one’s own is not taken for a date, and unknown words stay', () => {
  expect(toJson({ $date: 1 })).toBe('{"$$date":1}')
  expect(fromJson('{"$gt": 5}')).toEqual({ $gt: 5 })
  expect(fromJson('{"\\u0024bigint": "5"}')).toBe(5n)
})

test.each([/a/, new Int16Array(1), new Error('no'), () => 1, Symbol('s')])('refuses what has no form: %s', value => {
  expect(() => toJson([value])).toThrow(TypeError)
})

test.each([
  '{"$date": 5}',
  '{"$bigint": "five"}',
  '{"$bigint": "' + '9'.repeat(10_001) + '"}',
  '{"$bytes": "?"}',
  '{"$map": 5}',
  '{"$set": 5}',
  '{"a"',
])('refuses what is none: %.20s', text => {
  expect(() => fromJson(text)).toThrow(Error)
})

test('refuses what is nested too deep, both ways', () => {
  const deep = (levels: number) => '['.repeat(levels) + ']'.repeat(levels)
  expect(fromJson(deep(MAX_DEPTH), MAX_DEPTH)).toHaveLength(1)
  expect(() => fromJson(deep(MAX_DEPTH + 1), MAX_DEPTH)).toThrow(RangeError)
  const cycle: unknown[] = []
  cycle.push(cycle)
  expect(() => toJson(cycle)).toThrow(/nested/)
})

test('a key with an escape is decoded as it was sent, also after a value whose key is a backslash', () => {
  for (const key of ['\\', '"', '\n', '\\', '\t']) {
    const value = { first: 1, [key]: 2 }
    expect(fromJson(toJson(value))).toEqual(value)
  }
})
