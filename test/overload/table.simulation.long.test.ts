// Each host keeps answering under a sudden flood, and is back to normal soon. `pnpm chaos overload` runs the same table
// on real processes.
import { simulate } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { flood, GOALS, missedGoals } from './load.ts'
import { floodCell, OPTIONS, runCell } from './simulated.ts'
import { SLOW_ROW_MS, SUBJECTS } from './subjects.ts'

for (const name of Object.keys(SUBJECTS))
  for (const way of ['ref', 'door'])
    for (const times of GOALS.keys())
      test(`${name} by ${way} at ${times} times its capacity`, async () => {
        expect(await runCell(name, way, times)).toEqual([])
      })

for (const name of ['transaction-few', 'transaction-warm', 'transaction-cold'])
  for (const way of ['ref', 'door'])
    for (const times of GOALS.keys())
      test(`${name} by ${way} at ${times} times the capacity of a slow store`, async () => {
        expect(await runCell(name, way, times, SLOW_ROW_MS)).toEqual([])
      })

// After a calm, the gate's first burst is too large for this store. With seeds 28 and 29, that costs up to half of the replies.
for (let seed = 21; seed <= 30; seed++)
  test(`transaction-warm keeps answering in a second flood (seed ${seed})`, async () => {
    const result = await floodCell('transaction-warm', 'door', 10, { rowMs: SLOW_ROW_MS, seed, earlierTimes: 3 })
    expect(Math.min(result.answered, result.settled)).toBeGreaterThanOrEqual(GOALS.get(10)!)
  })

// With seed 98, a call is refused that starts 5.9 s after the flood.
for (let seed = 91; seed <= 100; seed++)
  test(`stored-warm answers each call soon after a flood, if need be at a retry (seed ${seed})`, async () => {
    const result = await floodCell('stored-warm', 'ref', 10, { rowMs: SLOW_ROW_MS, seed })
    expect(missedGoals(10, result, { allowsRetries: true })).toEqual([])
  })

test('a service that goes on refusing after a flood misses its goal, even if retries are allowed', async () => {
  const refuse = (): Promise<never> => Promise.reject(Object.assign(new Error('full'), { code: 'mailbox-full' }))
  const result = await simulate(1, sim => flood(sim, () => refuse, 0.02, 3), OPTIONS)
  expect(missedGoals(3, result, { allowsRetries: true })).toContainEqual(expect.stringContaining('calls still failed'))
})

// The second half of such a flood has room for only 25 replies, so one seed says little. Behind a door, three threads
// start transactions at once, which then need more time than shedding may leave them
// (packages/actors/src/core/turns/overload/README.md).
test.for([
  ['ref', GOALS.get(10)!],
  ['door', 0.25],
] as const)(
  'transaction-cold by %s on three threads, at 10 times the capacity of a slow store',
  async ([way, goal]) => {
    const seeds = 8
    let sum = 0
    for (let seed = 1; seed <= seeds; seed++) {
      // More clients would overload this store while they measure it.
      const result = await floodCell('transaction-cold', way, 10, { rowMs: SLOW_ROW_MS, threads: 3, clients: 8, seed })
      expect(missedGoals(10, result).filter(text => !text.includes('of the capacity'))).toEqual([])
      sum += Math.min(result.answered, result.settled)
    }
    expect(sum / seeds).toBeGreaterThanOrEqual(goal)
  },
)
