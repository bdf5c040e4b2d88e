import { expect, test } from 'vitest'
import { Cost, NARROWEST, WIDEST, Window } from './window.ts'

/** After steps of ten calls, each of which has taken so many ms, where the quickest call took `trip`. */
function sizeAfter(costs: readonly number[], trip: number): number {
  const [cost, window] = [new Cost(), new Window()]
  for (const ms of costs) cost.add(10, 10 * ms)
  for (const ms of [3 * trip, trip, 2 * trip]) window.answered(ms)
  window.fit(cost.ms)
  return window.size
}

test('a slow handler gets few calls at a time, and more of them where the replicas are far apart', () => {
  expect([1, 50, 5_000].map(trip => sizeAfter([2, 2, 2, 2], trip))).toEqual([27, 125, 225])
  expect(sizeAfter([100, 100, 100, 100], 1)).toBe(NARROWEST)
})

test('a pause of the machine, or a first call that is compiled, is no slow handler', () => {
  expect(sizeAfter([0.01, 0.01, 0.01, 90, 90], 1)).toBe(WIDEST)
  expect(sizeAfter([5], 1)).toBe(WIDEST)
  expect(sizeAfter([2, 2, 2, 2, 0.01], 1)).toBe(WIDEST)
})
