import { expect, test } from 'vitest'
import { stageTimes } from './stage-times.ts'

const NOW = 1_000

test.for([
  [30_000, { workMs: 15_000, promisesMs: 27_000, stepsMs: 28_000, turnsMs: { hooks: 5_000 }, storeMs: 30_000 }],
  [3_000, { workMs: 1_500, stepsMs: 2_400, turnsMs: { hooks: 1_000, leave: 3_000, close: 1_000 }, overtimeMs: 0 }],
  [-1, { totalMs: 0, overtimeMs: 3_000, retirementStepMs: 1_000, resourcesMs: 500, storeMs: 250 }],
  [Infinity, { workMs: 30_000, promisesMs: 30_000, stepsMs: Infinity, stallMs: 6_000, lastStallMs: undefined }],
  [25_000, { exit: { requestsMs: 12_500, shutdownMs: 22_000, movesMs: 19_000, leaveLimitMs: 23_500 } }],
] as const)('a deadline in %d ms is divided among the stages', ([ms, expected]) => {
  expect(stageTimes({ at: NOW + ms, isFirm: true }, NOW)).toMatchObject(expected)
})

test('without a deadline, only a lack of progress ends the hooks', () => {
  const times = stageTimes({ at: NOW, isFirm: false }, NOW)
  expect(times).toMatchObject({ totalMs: Infinity, stepsMs: 10_000, stallMs: 6_000, lastStallMs: 10_000 })
})
