// The estimate of a handler's turns follows its samples, but not a single outlier.
import { expect, test } from 'vitest'
import { TurnCosts } from './turn-costs.ts'

function estimateAfter(...samples: number[]): number {
  const cost = new TurnCosts().of(1, 2)
  for (const ms of samples) cost.record(ms)
  return cost.ms
}

test('one slow batch does not count, and two do', () => {
  expect(estimateAfter(3)).toBe(0)
  expect(estimateAfter(0.001, 0.001, 3)).toBe(0.001)
  expect(estimateAfter(0.001, 3, 2)).toBe(2)
})

test('a very long turn counts at once, and so does a short one after it', () => {
  expect(estimateAfter(0.001, 50)).toBe(50)
  expect(estimateAfter(50, 0.001)).toBe(0.001)
})

test('after many short turns it takes two very long ones', () => {
  const short = new Array<number>(100).fill(0.001)
  expect(estimateAfter(...short, 50)).toBe(0.001)
  expect(estimateAfter(...short, 50, 60)).toBe(60)
})

test('a protocol counts by the handler that was measured last', () => {
  const costs = new TurnCosts()
  const [setUp, reply] = [costs.of(1, 2), costs.of(1, 40)]
  setUp.adopt(50)
  costs.setLatest(setUp)
  expect([costs.latestMs(1), costs.latestMs(2)]).toEqual([50, 0])
  reply.adopt(0.002)
  costs.setLatest(reply)
  expect(costs.latestMs(1)).toBe(0.002)
})

test('a reset concerns the handlers of one protocol', () => {
  const costs = new TurnCosts()
  for (const protocol of [1, 2]) costs.of(protocol, 7).record(50)
  costs.reset(1)
  expect([costs.of(1, 7).ms, costs.of(2, 7).ms]).toEqual([0, 50])
})
