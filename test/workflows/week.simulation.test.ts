// Random workflows through an ordinary week: deployments, rollbacks, nights, cancels and retries. See week/week.ts.
//
// WEEKS=300 searches for longer, and SEED=17 repeats one week, and prints its diary.
import { expect, test } from 'vitest'
import { seedsFrom } from '../harness/first-seed.ts'
import { liveWeek } from './week/week.ts'

const WEEKS = Number(process.env['WEEKS'] ?? 20)
const SEED = process.env['SEED']

/** In this week, a node crashes just after a shard has moved there, while the shard's runs still finish their steps. */
const CRASH_DURING_MOVE = 20_024_062
/** In this week, a deployment fixes the bug of a cancelled run that has begun to undo its steps. */
const FIX_DURING_UNDO = 30_213_063
const ALL_SEEDS = [...seedsFrom(1, WEEKS), CRASH_DURING_MOVE, FIX_DURING_UNDO]

test.for(SEED === undefined ? ALL_SEEDS : [Number(SEED)])('seed %i', async seed => {
  const { faults, diary, effects } = await liveWeek(seed)
  if (SEED !== undefined) console.log(diary.join('\n'))
  expect(faults).toEqual({})
  expect(effects.size, 'steps that have taken effect').toBeGreaterThan(0)
})
