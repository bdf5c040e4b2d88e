import fc from 'fast-check'
import { expect, test } from 'vitest'
import { ByNumber } from './by-number.ts'

test.each([0, 2 ** 32 - 50])('behaves like a Map, with numbers from %i', first => {
  const steps = fc.array(fc.tuple(fc.nat(2), fc.nat(40)), { size: 'large' })
  fc.assert(
    fc.property(steps, list => {
      const [table, model] = [new ByNumber(), new Map<number, { number: number }>()]
      let last = first
      for (const [action, distance] of list) {
        const number = action > 0 ? (last += 1 + distance) : ([...model.keys()][distance] ?? last)
        if (action > 0) table.add(model.set(number, { number }).get(number)!)
        else for (const one of [table, model]) one.delete(number)
        expect(table.get(last - distance)).toBe(model.get(last - distance))
      }
      expect([table.size, ...table]).toEqual([model.size, ...model.values()])
    }),
    { numRuns: 30 },
  )
})
