// The build bundles msgpackr's encoder. This file imports no source, so it tests the result.
import { seal } from '@troupe/actors/internal'
import { simulateNodes } from '@troupe/actors/testing'
import { Packr } from 'msgpackr/pack'
import { expect, test } from 'vitest'

const original = new Packr({ useRecords: false, variableMapSize: true })
/** The lengths on either side of each change in the size of a header. The last ones outgrow the encoder's buffer. */
const LENGTHS = [0, 15, 16, 31, 32, 255, 256, 65_535, 65_536]
const range = (length: number): number[] => Array.from({ length }, (_, at) => at)

test.for(
  Object.entries({
    scalars: [null, true, false, 0.1, ...range(53).flatMap(bits => [2 ** bits - 1, -(2 ** bits)])],
    strings: LENGTHS.flatMap(length => ['a', 'ł', '😀'].map(text => text.repeat(length))),
    arrays: LENGTHS.map(range),
    objects: LENGTHS.map(length => Object.fromEntries(range(length).map(at => [`key${at}`, at]))),
  }),
)('the built encoder writes the same bytes as msgpackr for %s', ([, values]) =>
  simulateNodes(1, async cluster => {
    const tree = { nested: { values } }
    const expected = original.pack(tree)
    expect(Buffer.compare(seal(cluster.system('a'), tree).bytes.subarray(-expected.length), expected)).toBe(0)
  }),
)
