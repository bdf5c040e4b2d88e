// The check of query-model.ts on the simulated store. SEEDS=1000 looks longer.
import { simulate } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { QueryCheck, type Site } from './query-model.ts'

const SEEDS = Array.from({ length: Math.ceil(Number(process.env['SEEDS'] ?? 30) / 10) }, (_, at) => at + 1)

test.each(SEEDS)('a complete answer equals a filter over the states (seed %i)', seed =>
  simulate(
    seed,
    async sim => {
      const site: Site = { restart: async () => (sim = sim.restart()), backup: async () => sim.store.backup() }
      expect(await new QueryCheck(site, seed).run(40)).toBeGreaterThan(0)
    },
    { threads: seed % 2 },
  ),
)
