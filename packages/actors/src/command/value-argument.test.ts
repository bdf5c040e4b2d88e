// An argument reaches its handler as it was written, or not at all.
import { expect, test } from 'vitest'
import { valueIn } from './value-argument.ts'

test.each([
  ['5', 5],
  ['0.1', 0.1],
  ['1e21', 1e21],
  ['"5"', '5'],
  ['ann', 'ann'],
  ['007', '007'],
  ['{"a":[1]}', { a: [1] }],
])('%s is read', (word, value) => {
  expect(valueIn(word)).toEqual(value)
})

test.each(['3544790567247868102', '{"id":-3544790567247868102}', '9007199254740993.5', '1e999'])(
  '%s would change, and is refused',
  word => {
    expect(() => valueIn(word)).toThrow('is too large for a number')
  },
)

test('a key with an escape is not mistaken for the key of an earlier object', () => {
  for (const key of ['\\', '"', '\n']) {
    const value = { first: 1, [key]: 2 }
    expect(valueIn(JSON.stringify(value))).toEqual(value)
  }
})

test('broken JSON does not pass for a string', () => {
  expect(() => valueIn('{"a":1')).toThrow('is not valid JSON')
})
