import { expect, test } from 'vitest'
import { Codec } from './codec.ts'
import { SharedTable } from './shared-table.ts'

test('neither pack nor decode copies the byte arrays that are sent apart', () => {
  const codec = new Codec(SharedTable.create({ entries: 16, units: 256 }), [])
  const value = { large: new Uint32Array(2 ** 18), small: Uint8Array.of(1) }
  const apart: object[] = []
  const { bytes, start, end } = codec.borrow(value, true, apart)
  expect(end - start).toBeLessThan(100)
  const decoded = codec.decode(bytes, start, end, undefined, apart) as typeof value
  expect([decoded.large === value.large, decoded.small === value.small, decoded.small[0]]).toEqual([true, false, 1])
})
