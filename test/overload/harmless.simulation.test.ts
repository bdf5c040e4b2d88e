// Shedding harms no workload. Each runs on each queue, with shedding off and on.
import { describe, expect, test } from 'vitest'
import { firstSeed } from '../harness/first-seed.ts'
import { hasSlowStart, QUEUE_NAMES, runWorkload, type Tally } from './workload-queues.ts'
import { workloadOf } from './workloads.ts'

/** For each queue. With few seeds, the queues get different shapes. `SEED` runs one workload on all queues. */
const SEEDS = Math.ceil(Number(process.env['SEEDS'] ?? 225) / 25)
const ONLY = process.env['SEED']

/** Returns the promises that shedding has broken. */
function harmOf(off: Tally, on: Tally, minShare = 0.9): string[] {
  return [
    off.refused > 0 && `${off.refused} refused with shedding off`,
    off.expired === 0 && on.answered < off.answered && `${off.answered - on.answered} lost, though none would expire`,
    on.answered < minShare * off.answered && `${on.answered} answered instead of ${off.answered}`,
    ...new Set([...off.faults, ...on.faults]),
  ].filter(text => text !== false)
}

describe.each(QUEUE_NAMES)('%s', queue => {
  const first = firstSeed(0) + QUEUE_NAMES.indexOf(queue) * SEEDS
  const seeds = ONLY === undefined ? Array.from({ length: SEEDS }, (_, n) => first + n) : [Number(ONLY)]
  for (const seed of seeds) {
    const workload = workloadOf(seed)
    test(`seed ${seed}: ${workload.shape}`, async () => {
      const off = await runWorkload(queue, workload, { shedding: false })
      const minShare = hasSlowStart(queue, workload) ? 0.8 : 0.9
      expect(harmOf(off, await runWorkload(queue, workload), minShare)).toEqual([])
      expect(off.answered).toBeGreaterThan(0)
    })
  }
})

test('each kind of harm is noticed', () => {
  const tally = (answered: number, refused: number, expired: number): Tally => ({
    answered,
    refused,
    expired,
    faults: [],
  })
  expect(harmOf(tally(100, 0, 0), tally(99, 1, 0))).toEqual(['1 lost, though none would expire'])
  expect(harmOf(tally(100, 0, 1), tally(89, 11, 1))).toEqual(['89 answered instead of 100'])
  expect(harmOf(tally(100, 0, 1), tally(90, 10, 1))).toEqual([])
  expect(harmOf(tally(99, 1, 0), tally(99, 1, 0))).toEqual(['1 refused with shedding off'])
})
