import { expect, test } from 'vitest'
import type { Entry } from './history.ts'
import { Verdict } from './verdict.ts'

/** Judges a history such as 'accepted 1, delivered 1', all of one workload. */
function violationsOf(history: string): string[] {
  const verdict = new Verdict()
  for (const [kind, value] of history.split(', ').map(entry => entry.split(' ')))
    verdict.add([kind, 'work', value] as Entry)
  return [...verdict.violations, ...verdict.unmatched()]
}

test('a roll passes if each item is delivered once, counts have no gap, and holders take turns', () => {
  const items = 'accepted 1, delivered 2, accepted 2, delivered 1, warning slow'
  expect(violationsOf(`${items}, counted 1, counted 2, locked 4, unlocked 4, locked 9, unlocked 9`)).toEqual([])
})

test.each([
  ['accepted 1, accepted 2, delivered 2', 'work: 1 was lost'],
  ['accepted 1, delivered 1, delivered 1', 'work: 1 was delivered again'],
  ['delivered 1', 'work: 1 was never confirmed'],
  ['counted 1, counted 3', 'work: 3 came after 1'],
  ['counted 1, counted 1', 'work: 1 came after 1'],
  ['locked 1, locked 2', 'work: 2 was granted while 1 was held'],
  ['locked 2, unlocked 2, locked 2', 'work: 2 came after 2'],
  ['failure expired', 'work: expired'],
])('a roll fails with the history %s', (history, violation) => {
  expect(violationsOf(history)).toEqual([violation])
})
