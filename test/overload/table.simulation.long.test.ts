// Each host keeps answering under a sudden flood, and is back to normal soon. `pnpm chaos overload` runs the same table
// on real processes.
import { expect, test } from 'vitest'
import { GOALS, missedGoals } from './load.ts'
import { floodCell, runCell } from './simulated.ts'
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
