import fc from 'fast-check'
import { expect, test } from 'vitest'
import { checkName, compareNames, endOfPrefix, MAX_NAME_BYTES } from './names.ts'

const name = fc.string({
  unit: fc.constantFrom('a', 'é', '\uD7FF', '\uE000', '\uFFFF', '😀', '\u{10FFFF}'),
  maxLength: 3,
})

test('names are ordered by their bytes, and a prefix ends where its names end', () => {
  fc.assert(
    fc.property(name, name, (a, prefix) => {
      expect(Math.sign(compareNames(a, prefix))).toBe(Buffer.compare(Buffer.from(a), Buffer.from(prefix)))
      const end = endOfPrefix(prefix)
      expect(compareNames(a, prefix) >= 0 && (end === undefined || compareNames(a, end) < 0)).toBe(a.startsWith(prefix))
    }),
  )
})

test.each(['a', 'é', '€', '😀'])('a name of %s is limited by its bytes', char => {
  const longest = char.repeat(MAX_NAME_BYTES / Buffer.byteLength(char))
  expect(checkName('a key', longest)).toBe(longest)
  expect(() => checkName('a key', longest + char)).toThrow('a key must be well-formed text of at most 1000 bytes')
})
