// Each classic program gives its undisturbed result while its actors move, its keys are evicted, and nodes leave.
// `search.ts` replays a seed.
import { describe, expect, test } from 'vitest'
import { seedsFrom } from '../harness/first-seed.ts'
import { CLASSICS } from './classics/all.ts'
import { PLACES, play } from './play.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 100)

describe.each(Object.keys(CLASSICS))('%s', name => {
  test('gives its result if nothing disturbs it', async () => {
    await expect(play('nodes', 1, CLASSICS[name]!, false)).resolves.toBeUndefined()
  })

  test.each(PLACES)('gives the same on %s that are disturbed', async place => {
    for (const seed of seedsFrom(0, SEEDS)) await expect(play(place, seed, CLASSICS[name]!)).resolves.toBeUndefined()
  })
})
