// A year of one script a minute, as a server's hub and threads see it. Whole scripts take too long for that: they are in
// forgetting.simulation.slow.test.ts. Here each one is announced and ends, and some get a ref.
import { expect, test } from 'vitest'
import { RELEASE } from '../../src/core/peers/release.ts'
import { behavior } from '../../src/index.ts'
import { collectGarbage, withLongLife } from '../fixtures/long-life.ts'

const DAYS = 365
const SCRIPTS_PER_BATCH = 60
const BATCHES_PER_DAY = 24
const counter = behavior(import.meta, {
  name: 'counter',
  state: () => ({ n: 0 }),
  handlers: { add: ctx => ++ctx.state.n },
})

test('a server outlives 525,600 scripts in flat memory', { timeout: 1_800_000 }, () =>
  withLongLife({ seed: 1, counts: [1], remoteThreads: 1_024 }, async life => {
    const { system, hub, world } = life.cluster.nodes[0]!
    const { core } = world.threads[0]!
    await system.spawn(counter, undefined, { name: 'total' })
    const heaps: number[] = []
    for (let batch = 0; batch < DAYS * BATCHES_PER_DAY; batch++) {
      for (let run = 0; run < SCRIPTS_PER_BATCH; run++) {
        const id = `script-${batch}-${run}~1`
        hub.hub.announceNode({ id, state: 'up', threads: [], behaviors: [], release: RELEASE.number, hosts: false })
        if (run === 0) core.systemOf(core.threadIds.number(`${id}/0`))
        hub.end(id, 'it has ended', run % 2 === 0)
      }
      await life.round()
      if (batch % BATCHES_PER_DAY !== 0) continue
      collectGarbage()
      heaps.push(process.memoryUsage().heapUsed)
    }
    expect(heaps.at(-1)! - heaps[7]!).toBeLessThan(2 * 2 ** 20)
    expect(world.places.length).toBeLessThan(512)
    expect(await (await (await life.startScript()).system.lookup(counter, 'total'))!.ask.add()).toBe(1)
  }),
)
