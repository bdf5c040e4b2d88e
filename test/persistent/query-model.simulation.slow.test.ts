// The check of query-model.ts on the simulated store. SEEDS=1000 looks longer.
import { expect, test } from 'vitest'
import { withProcesses } from '../processes/simulated.ts'
import { QueryCheck, type Site } from './query-model.ts'

const SEEDS = Array.from({ length: Math.ceil(Number(process.env['SEEDS'] ?? 30) / 10) }, (_, at) => at + 1)

test.each(SEEDS)('a complete answer equals a filter over the states (seed %i)', seed =>
  withProcesses(async processes => {
    const start = () => processes.start(seed % 2)
    let system = start()
    const site: Site = {
      async restart() {
        processes.kill(system)
        return (system = start())
      },
      startAnother: async () => start(),
      backup: async () => system.store.backup(),
    }
    expect(await new QueryCheck(site, seed).run(40)).toBeGreaterThan(0)
  }, seed),
)
