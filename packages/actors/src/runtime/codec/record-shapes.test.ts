// Record shapes in their key tree: it must hold the shapes that have a number and a bounded rest, whatever
// keys come by. That frames stay readable is tested in codec.test.ts.

import { describe, expect, test } from 'vitest'
import { fieldsOf } from './fields.ts'
import { MAX_SHAPES, RecordShapes } from './record-shapes.ts'
import { SharedTable } from './shared-table.ts'

function encoder(table: SharedTable): { shapes: RecordShapes; encode: (value: object) => number } {
  const shapes = new RecordShapes(table)
  const encode = (value: object): number => {
    for (const inner of Object.values(value)) if (typeof inner === 'object') encode(inner as object)
    return shapes.assign(fieldsOf(value))
  }
  return { shapes, encode }
}

describe('the key tree stays bounded', () => {
  test('when no key comes twice', () => {
    const { shapes, encode } = encoder(SharedTable.create({ entries: 1024, units: 1 << 16 }))
    let most = 0
    for (let i = 0; i < 30_000; i++) {
      encode({ [`user-${i}`]: { [`n${i}`]: 1 } })
      if (i % 500 === 0) most = Math.max(most, shapes.size)
    }
    expect(most).toBeGreaterThan(1000)
    expect(most).toBeLessThan(10_000)
  })

  test('when the keys are too long for a shape, and when the table is full', () => {
    const table = SharedTable.create({ entries: 1, units: 100 })
    const { shapes, encode } = encoder(table)
    for (let i = 0; i < 5; i++) encode({ a: 1 })
    for (let i = 0; i < 20_000; i++) encode({ [`${'long'.repeat(200)}-${i}`]: 1, [`x${i % 3000}`]: 1 })
    expect([table.length, encode({ a: 1 })]).toEqual([1, 0])
    expect(shapes.size).toBeLessThan(10_000)
  })

  test('when the last number is given away', () => {
    const table = SharedTable.create({ entries: MAX_SHAPES, units: 1 << 16 })
    for (let i = 0; i < MAX_SHAPES; i++) table.intern(JSON.stringify([`taken${i}`]))
    const { shapes, encode } = encoder(table)
    for (let i = 0; i < 3; i++) encode({ taken3: 1 })
    expect(encode({ [`taken${MAX_SHAPES - 1}`]: 1 })).toBe(MAX_SHAPES - 1)
    for (let i = 0; i < 30_000; i++) encode({ [`user-${i}`]: 1 })
    expect(shapes.size).toBeLessThan(10_000 + MAX_SHAPES)
  })
})
