// A function that is paused for its progress listener does not keep the runs of that listener from the pool.
import { progress, type System } from '@troupe/actors'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { createTestSystem } from '../../../../test/harness/system.ts'
import { countTo, twice } from '../fixtures/runs.ts'

/** More than a function can report before it is paused. */
const STEPS = 300

let system: System
beforeAll(async () => void (system = await createTestSystem({ threads: 0, offload: { maxThreads: 1 } })))
afterAll(() => system.close())

test('progress listeners can await run(), while further runs with listeners wait for the only thread', async () => {
  let steps = 0
  const listener = async (): Promise<void> => void (await system.run(twice, 1), steps++)
  await Promise.all(Array.from({ length: 5 }, () => system.run(countTo, STEPS, progress(listener))))
  expect(steps).toBe(5 * STEPS)
})

test('a progress listener can await a run() that has a listener itself', async () => {
  const inner: number[] = []
  const record = progress(({ n }: { n: number }) => inner.push(n))
  const listener = ({ n }: { n: number }): unknown => n === 0 && system.run(countTo, STEPS, record)
  await system.run(countTo, STEPS, progress(listener))
  expect(inner).toHaveLength(STEPS)
})
