import { node, thread } from '@troupe/actors'
import { expect, test } from 'vitest'
import { firstPlace, placementOf } from './placement.ts'

test('the threads of this process, or the first where there are no others', () => {
  expect(placementOf(3)).toEqual({ all: [thread(1), thread(2), thread(3)], begin: 3 })
  expect(placementOf(0)).toEqual({ all: [thread(0)], begin: 1 })
})
test('a single thread has the first beside it, for moves alone', () => {
  const placement = placementOf(1)
  expect(placement).toEqual({ all: [thread(1), thread(0)], begin: 1 })
  expect([0, 1, 2].map(n => firstPlace(n, placement))).toEqual([0, 0, 0])
})
test('the threads of all nodes; neighbours begin on different ones', () => {
  const placement = placementOf(2, ['a', 'b'])
  expect(placement).toEqual({ all: [node('a', 1), node('b', 1), node('a', 2), node('b', 2)], begin: 4 })
  expect([0, 1, 2, 3, 4].map(n => firstPlace(n, placement))).toEqual([0, 1, 2, 3, 0])
  expect(placementOf(0, ['a', 'b'])).toEqual({ all: [node('a', 0), node('b', 0)], begin: 2 })
  expect(placementOf(1, ['a', 'b']).all).toHaveLength(2)
})
