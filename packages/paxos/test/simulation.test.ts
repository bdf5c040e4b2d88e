// Replicated logs under faults: run.ts says what happens in a run, and what has to hold of it. SEEDS in the environment
// runs more, `pnpm --filter @troupe/paxos simulate --seeds N` as many as one likes.
import { expect, test, vi } from 'vitest'
import { seedsFrom } from '../../../test/harness/first-seed.ts'
import { run, type RunOptions } from './simulation/run.ts'

/** Fewer seeds do not meet every kind of case that the tests require. */
const MIN_SEEDS = 60
const SEEDS = Math.max(MIN_SEEDS, Number(process.env['SEEDS'] ?? 2_000))
// A seed takes up to 60 ms on a busy machine.
vi.setConfig({ testTimeout: Math.max(600_000, 200 * SEEDS) })

test('a log under faults: one value a slot, nothing lost or done twice, linearizable; and all comes to an end', () => {
  const sums = { operations: 0, epochs: 0, faults: 0, damages: 0, troubles: 0, restored: 0 }
  for (const seed of seedsFrom(0, SEEDS)) {
    try {
      const ran = run(seed)
      for (const key of Object.keys(sums) as (keyof typeof sums)[]) sums[key] += ran[key]
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error })
    }
  }
  expect(sums.operations).toBeGreaterThan(50 * SEEDS)
  expect(sums.faults).toBeGreaterThan(10 * SEEDS)
  expect(sums.epochs).toBeGreaterThan(SEEDS / 2)
  expect(sums.damages).toBeGreaterThan(SEEDS / 10)
  expect(sums.restored).toBeGreaterThan(SEEDS / 10)
  expect(sums.troubles).toBeGreaterThan(SEEDS / 20)
})

test('the same holds for replicas that send heartbeats only on demand', () => {
  for (const seed of seedsFrom(0, SEEDS)) expect(() => run(seed, { isQuiescent: true }), `seed ${seed}`).not.toThrow()
})

test('a candidate that was restored and has caught up does not wait for a voter that is lost later', () => {
  expect(() => run(15_032_891, { isQuiescent: true })).not.toThrow()
})

test('a run does not damage the only disk that knows a change of voters, if its replica crashes as it replies', () => {
  expect(() => run(6_181_906, { isQuiescent: true })).not.toThrow()
})

test('the same seed is the same run', () => expect(run(7)).toEqual(run(7)))

test.each<[string, RunOptions]>([
  ['a quorum of one', { broken: { accept: 1 } }],
  ['an answer before the sync', { broken: { lazyDisk: true } }],
  ['a promise that is not stored', { broken: { forgetsPromises: true } }],
  ['a retry that the session table does not know', { broken: { newSessions: true } }],
  ['a client whose commands take whatever number is next', { broken: { ownOrder: true } }],
  ['a snapshot without the sessions', { broken: { noSessions: true } }],
  ['reads that are served from any state', { broken: { staleReads: true } }],
  ['a replica that makes promises although its disk has lost votes', { broken: { ignoresDamage: true } }],
  ['a replica that trusts a disk that was restored', { broken: { trustsCopies: true } }],
  ['a replica that comes back with an empty disk under its name', { broken: { oldName: true } }],
])('found out: %s', (_, options) => {
  const isFound = (seed: number): boolean => {
    try {
      run(seed, options)
      return false
    } catch {
      return true
    }
  }
  let seed = 0
  while (seed < 3_000 && !isFound(seed)) seed++
  expect(seed).toBeLessThan(3_000)
})
