// Tokens and the decoder against msgpackr itself: the same bytes for a tree, and the same tree for those bytes. Nodes of
// earlier releases write and read with msgpackr alone.
import fc from 'fast-check'
import { Packr, Unpackr } from 'msgpackr/pack'
import { expect, test } from 'vitest'
import { Decoder } from './decoder.ts'
import { Encoder, Tokens } from './tokens.ts'

const packr = new Packr({ useRecords: false, variableMapSize: true })
const unpackr = new Unpackr({ useRecords: false })
const [encoder, decoder] = [new Encoder(false), new Decoder()]

const text = fc.oneof(fc.string({ maxLength: 45 }), fc.string({ unit: 'grapheme', maxLength: 90 }))
const { tree } = fc.letrec(tie => ({
  tree: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(fc.integer({ min: -200, max: 300 }), fc.integer(), fc.double(), fc.bigInt(-(2n ** 63n), 2n ** 64n - 1n)),
    fc.oneof(text, fc.constantFrom(null, undefined, true, false), fc.uint8Array({ maxLength: 300, size: 'max' })),
    fc.array(tie('tree'), { maxLength: 18, size: 'max' }),
    fc.dictionary(fc.oneof(text, fc.constant('__proto__')), tie('tree'), { maxKeys: 18, noNullPrototype: true }),
  ),
}))

const isLeaf = (node: unknown): boolean => typeof node !== 'object' || node === null || node instanceof Uint8Array
function addTo(tokens: Tokens, node: unknown): Tokens {
  if (isLeaf(node)) tokens.leaf(node)
  else if (!Array.isArray(node)) {
    const entries = Object.entries(node as object)
    tokens.map(entries.length)
    for (const part of entries.flat(1)) addTo(tokens, part)
  } else if (node.every(isLeaf)) tokens.leaves(node)
  else {
    tokens.array(node.length)
    for (const item of node) addTo(tokens, item)
  }
  return tokens
}

function expectSameAsMsgpackr(value: unknown): void {
  const expected = Buffer.from(packr.pack(value))
  const { bytes, start, end } = encoder.tokens(addTo(new Tokens(), value))
  expect(expected.equals(bytes.subarray(start, end))).toBe(true)
  const decoded = decoder.tree(expected, expected.length)
  expect(Buffer.from(packr.pack(decoded)).equals(packr.pack(unpackr.unpack(expected)))).toBe(true)
}

test('any tree has the bytes that msgpackr writes, and is read as msgpackr reads it', () => {
  fc.assert(fc.property(tree, expectSameAsMsgpackr), { numRuns: 60 })
})

test.each([15, 16, 65_535, 65_536])('so have containers of %i', length => {
  const numbers = Array.from({ length }, (_, i) => i)
  const wide = Object.fromEntries(numbers.map(i => [`k${i}`, 'short']))
  expectSameAsMsgpackr([numbers, 'x'.repeat(length), new Uint8Array(length), [...numbers.slice(1), {}], wide, {}])
})

test('a key beyond ASCII is not taken for a cached key whose characters equal its bytes', () => {
  for (const key of ['Ã©', 'é', 'Ã©']) expectSameAsMsgpackr({ [key]: 1 })
})

test('bytes that end too early or too late are refused', () => {
  const bytes = Buffer.from(packr.pack({ list: Array.from({ length: 20 }, (_, i) => `item ${i}`), n: 1.5 }))
  for (let size = 0; size < bytes.length; size++) expect(() => decoder.tree(bytes, size)).toThrow(RangeError)
  expect(() => decoder.tree(Buffer.concat([bytes, bytes]), bytes.length + 1)).toThrow(RangeError)
})
