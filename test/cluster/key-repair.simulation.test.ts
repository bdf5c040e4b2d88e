// The repair of a replicated key runs in the background of its supervisor, which answers callers meanwhile.
import { behavior } from '@troupe/actors'
import { simulateNodes, type Simulation } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({ count: 0 }),
  handlers: { add: ctx => ++ctx.state.count },
})
async function keyOn(system: Simulation) {
  for (const event of ['log', 'deadLetter'] as const) system.on(event, () => {})
  return (await system.spawn(sharded(replicated(tally, { durable: false }), { shards: 1 }))).at('k')
}

const DELAYS_MS = Array.from({ length: 20 }, (_, n) => n * 20)

test.for(DELAYS_MS)('a lost replica is replaced if its node calls the key %i ms after its restart', ms =>
  simulateNodes(
    1,
    async cluster => {
      for (const name of cluster.names) await (await keyOn(cluster.system(name))).ask.add()
      const b = cluster.system('b')
      await b.sleep(2_000)
      cluster.kill('a')
      await b.sleep(100)
      const a = await cluster.join('a')
      await b.sleep(ms)
      const key = await keyOn(a)
      await key.ask.add()
      await b.sleep(3_000)
      cluster.kill('c')
      expect(await key.ask.add()).toBe(5)
    },
    { latency: 10 },
  ),
)
