// The one-pass writer and reader of arguments, against the general codec.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Packed } from '../../core/platform.ts'
import { type Serializer, serializerKey } from '../../core/values/sendable.ts'
import { Codec } from './codec.ts'
import { hasMarks, TreeDecoder } from './decode-tree.ts'
import { Decoder } from './decoder.ts'
import { SharedTable } from './shared-table.ts'

function kindOf(tag: string): Serializer<unknown> {
  const prototype = {}
  const kind: Serializer<unknown> = {
    tag,
    pack: value => structuredClone((value as { plain: unknown }).plain),
    unpack: plain => Object.assign(Object.create(prototype), { tag, plain }),
  }
  Object.defineProperty(prototype, serializerKey, { value: kind })
  return kind
}
const [ref, moment, channel] = [kindOf('ref'), kindOf('moment'), kindOf('channel')]
const kinds = [channel, ref, moment]
const codec = new Codec(SharedTable.create({ entries: 1024, units: 2 ** 16 }), kinds)

const instance = (kind: Serializer<unknown>, plain: fc.Arbitrary<unknown>): fc.Arbitrary<unknown> =>
  plain.map(each => kind.unpack(each, undefined))
const short = fc.oneof(
  fc.integer(),
  fc.nat(300),
  fc.double().map(n => n + 0),
  fc.string({ maxLength: 40, size: 'max' }),
  fc.constantFrom(undefined, null, true, false),
  instance(ref, fc.tuple(fc.nat(200), fc.nat(65_535), fc.nat(), fc.maxSafeNat())),
  instance(moment, fc.double({ min: 0 })),
)
const other = fc.oneof(
  fc.constantFrom<unknown>(-0, '\0', '\0k', '\0!', 'é', 'x'.repeat(41), 1n, ['\0k', 1, 2], [1, 2, 3], { a: 1 }),
  fc.constantFrom<unknown>(new Date(0), new Set([1, 2]), moment.unpack(-0, undefined)),
  instance(channel, fc.nat()),
)
const RUNS = { numRuns: 500 }

const copyOf = ({ bytes, start, end }: Packed): Buffer => Buffer.from(bytes.subarray(start, end))
const decode = (bytes: Buffer): unknown => codec.decode(bytes, 0, bytes.length, undefined)
/** What is transcoded when a frame goes on to another node. */
function treeOf(bytes: Buffer): unknown {
  const tree = new Decoder().tree(bytes, bytes.length)
  return hasMarks(tree) ? tree[1] : tree
}

test('the general decoder reads the same list, and estimates the same memory', () => {
  const property = fc.property(fc.array(short, { maxLength: 15, size: 'max' }), list => {
    const bytes = copyOf(codec.borrowShort(list)!)
    const [parser, general] = [new Decoder(), new TreeDecoder(kinds, undefined, undefined)]
    expect(general.value((parser.tree(bytes, bytes.length) as unknown[])[1])).toEqual(list)
    expect(decode(bytes)).toEqual(list)
    expect(codec.decoded).toEqual({ bytes: parser.heapBytes, kinds: general.instances })
    expect(treeOf(bytes)).toEqual(treeOf(copyOf(codec.pack(list))))
  })
  fc.assert(property, RUNS)
})

test('any other list arrives whole, whichever encoder takes it', () => {
  const item = fc.oneof({ arbitrary: short, weight: 6 }, other)
  const property = fc.property(fc.array(item, { maxLength: 17, size: 'max' }), list => {
    expect(decode(copyOf(codec.pack(list)))).toEqual(list)
    expect(decode(copyOf(codec.borrowShort(list) ?? codec.pack(list)))).toEqual(list)
  })
  fc.assert(property, RUNS)
})

test('a repeated ref, and one that cannot be packed, are left to the general encoder', () => {
  const one = ref.unpack([1, 2, 3, 4], undefined)
  expect(codec.borrowShort([one, one])).toBeUndefined()
  expect(codec.borrowShort([ref.unpack(Symbol('not cloneable'), undefined)])).toBeUndefined()
})
