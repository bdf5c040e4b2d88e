import { expect, test } from 'vitest'
import { StoreLimit } from './store-limit.ts'

function measure(limit: StoreLimit, load: number, ms: number): void {
  limit.measure({ at: 0, count: load, load, size: load }, ms, ms)
}
/** Returns the limit after a lone operation, and then `batches` as large as it allows. */
function limitAfter(batches: number, msFor: (load: number) => number): StoreLimit {
  const limit = new StoreLimit()
  measure(limit, 1, msFor(1))
  for (let n = 0; n < batches; n++) measure(limit, limit.operations, msFor(limit.operations))
  return limit
}

test('a store that is only far away gets twice as much with each round trip', () => {
  expect(limitAfter(4, () => 1_000).operations).toBe(1_024)
})

test('a store that takes 10 ms an operation gets what adds 200 ms', () => {
  expect(limitAfter(30, load => 10 * load).operations).toBeCloseTo(22, 0)
})

test('a single slow batch does not make the limit collapse', () => {
  const limit = limitAfter(30, load => 10 * load)
  measure(limit, 22, 1_000)
  expect(limit.operations).toBeGreaterThan(10)
})

test('a store that has become distant is found out at the lowest limit', () => {
  const limit = limitAfter(3, () => 1)
  for (let n = 0; n < 80; n++) measure(limit, limit.operations, 5_000)
  expect(limit.operations).toBeGreaterThan(1_000)
})
