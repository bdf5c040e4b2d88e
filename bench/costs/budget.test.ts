import { expect, test } from 'vitest'
import { overruns } from './budget.ts'

const budget = { calls: 100, commits: 1, margin: 0.02 }

test('a cost within the margin passes', () => {
  expect(overruns({ calls: 102, commits: 0.5, syncs: 0 }, budget)).toEqual([])
})

test('a cost beyond the margin fails, as does work that has no record', () => {
  expect(overruns({ calls: 103, commits: 1, syncs: 1 }, budget)).toEqual(['calls', 'syncs'])
})
