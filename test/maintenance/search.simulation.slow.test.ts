// Replicated data survives an operator's random plans. main.ts runs more seeds, and traces single ones.
import { expect, test } from 'vitest'
import { execute } from './execute.ts'
import { describeOperation, type Operation, planOf } from './plan.ts'

/** Seeds that have shown faults, each with the operations that matter. README.md describes the faults. */
const KNOWN_SEEDS = new Map([
  [1_205, /erase disk a.*erase disk b.*erase disk c/],
  [155, /decommission a.*decommission b.*decommission c.*stop d,e,f/],
  [604, /stop a,b,c,d,e,f leave; start f,e,d; call all/],
  [19, /restore disk a.*restore disk b.*restore disk c/],
  [70, /restore disk a.*erase disk b.*restore disk a/],
  [86, /decommission a.*restore disk b.*restore disk c/],
  [94, /erase disk a.*erase disk b.*erase disk c/],
  [77, /copy disk e.*erase disk e.*restore disk e/],
  [352, /start d,e,f.*erase disk a.*erase disk b.*erase disk c/],
  [417, /rebalance.*erase disk a.*erase disk b.*erase disk c/],
  [1_095, /restore disk a.*restore disk b.*restore disk c/],
  [1_145, /start writes; stop b,c kill.*restore disk a/],
  [1_857, /restore disk a.*restore disk b.*restore disk c/],
  [2_749_630, /restore disk a.*restore disk b/],
  [5_054_284, /copy disk a; copy disk b; stop c kill.*restore disk a.*restore disk b/],
  [2_392_517, /start d.*erase disk a.*erase disk b.*erase disk c/],
])
const FIRST_SEEDS = Array.from({ length: 12 }, (_, index) => index + 1)

test.for([...FIRST_SEEDS, ...KNOWN_SEEDS.keys()])('replicated data survives the plan of seed %i', async seed => {
  expect(await execute(planOf(seed))).toBeUndefined()
})

test('`planOf` still gives the known seeds the operations that showed their faults', () => {
  for (const [seed, pattern] of KNOWN_SEEDS)
    expect(planOf(seed).operations.map(describeOperation).join('; ')).toMatch(pattern)
})

test('`execute` reports an empty key and a second lock holder if all disks are erased at once', async () => {
  const nodes = ['a', 'b', 'c']
  const operations: Operation[] = [
    { do: 'stop', nodes, how: 'kill' },
    ...nodes.map((node): Operation => ({ do: 'erase disk', node })),
    { do: 'start', nodes },
  ]
  const failure = await execute({
    seed: 1,
    operator: 'careless',
    placement: 'default',
    threads: 0,
    busyGroups: ['locks'],
    operations,
  })
  expect(failure).toContain('started empty: sleepy/0')
  expect(failure).toContain('two holders')
  expect(failure).toContain('erase disk c')
})
