// Each host keeps answering under a sudden flood, and is back to normal soon. `pnpm chaos overload` runs the same table
// on real processes.
import { expect, test } from 'vitest'
import { GOALS } from './load.ts'
import { runCell } from './simulated.ts'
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

test.for(['ref', 'door'])(
  'transaction-cold by %s on three threads, at 10 times the capacity of a slow store',
  async way => {
    expect(await runCell('transaction-cold', way, 10, SLOW_ROW_MS, 3)).toEqual([])
  },
)
