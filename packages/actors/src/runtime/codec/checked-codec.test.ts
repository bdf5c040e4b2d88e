import { isDeepStrictEqual } from 'node:util'
import { describe, expect, test } from 'vitest'
import type { Packed } from '../../core/platform.ts'
import { CheckedCodec } from './checked-codec.ts'
import { Codec } from './codec.ts'
import { SharedTable } from './shared-table.ts'
import { WireCodec, type WireDialect } from './wire-codec.ts'

const create = (Class: typeof Codec): Codec =>
  new Class(SharedTable.create({ entries: 16, units: 256 }), [], undefined, { Encoder: WireCodec } as WireDialect)
const decode = (codec: Codec, { bytes, start, end }: Packed): unknown => codec.decode(bytes, start, end, undefined)

const OWNED: Record<string, (codec: Codec, value: unknown) => Packed> = {
  encode(codec, value) {
    const bytes = codec.encode(value)
    return { bytes, start: 0, end: bytes.length }
  },
  pack: (codec, value) => codec.pack(value),
  packWire: (codec, value) => codec.packWire(value),
}
/** A value for each buffer of the codec: those for primitives, flat maps, and small, medium and large trees. */
const valuesOf = (n: number): unknown[] => [
  n,
  { n },
  ...[50, 400_000, 1_100_000].flatMap(size => [[String(n).repeat(size)], [new Uint8Array(size).fill(n)]]),
]

test.for(Object.entries(OWNED))(
  "the bytes that the codec's %s returns stay valid while other values are encoded",
  ([, encode]) => {
    const codec = create(Codec)
    const results = valuesOf(1).map(value => encode(codec, value))
    for (const value of valuesOf(2)) encode(codec, value)
    // `toEqual` takes seconds for large byte arrays.
    expect(
      isDeepStrictEqual(
        results.map(packed => decode(codec, packed)),
        valuesOf(1),
      ),
    ).toBe(true)
  },
)

const BORROWED: Record<string, (codec: Codec) => Packed> = {
  borrow: codec => codec.borrow([1]),
  encodeIntoReusedBuffer: codec => codec.encodeIntoReusedBuffer([1]),
  borrowShort: codec => codec.borrowShort([1])!,
  packInto: codec => codec.packInto([1], new Uint8Array(64), 0) as Packed,
  transcode: codec => codec.transcode(Uint8Array.of(0x91, 1), 0, 2),
}

describe.for(Object.entries(BORROWED))('with the codec that checks buffer reuse, the result of %s', ([, borrow]) => {
  test('can no longer be read once any codec of the thread has encoded another value', () => {
    const codec = create(CheckedCodec)
    const borrowed = borrow(codec)
    const view = { bytes: borrowed.bytes, start: borrowed.start, end: borrowed.end }
    expect(decode(codec, borrowed)).toEqual([1])
    create(CheckedCodec).encode(2)
    expect(() => decode(codec, borrowed)).toThrow('used after another value was encoded')
    expect(() => decode(codec, view)).toThrow(RangeError)
  })
})
