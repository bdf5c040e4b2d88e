// The first call to a replicated key asks the key's shard where its replicas are. That shard may be going away.
import { behavior } from '@troupe/actors'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({ count: 0 }),
  handlers: { add: ctx => ++ctx.state.count },
})

const OUTAGES = {
  'is expelled': (cluster: SimulatedNodes) => cluster.expel('d'),
  'leaves without time to move them': (cluster: SimulatedNodes) => cluster.leave('d', { deadline: 1 }),
}

test.for(Object.entries(OUTAGES))('first calls to keys run once if shards have moved to a node that %s', ([, strike]) =>
  simulateNodes(1, async cluster => {
    const system = cluster.system('a')
    const inner = replicated(tally, { replicas: 1, nodes: ['a'], durable: false })
    const keys = await system.spawn(sharded(inner, { shards: 12 }))
    await keys.at('x').ask.add()
    await cluster.join('d')
    for (const name of cluster.names)
      cluster
        .system(name)
        .on('log', () => {})
        .on('deadLetter', () => {})
    await system.sleep(4_000)

    const outage = strike(cluster)
    const calls = Array.from({ length: 40 }, async (_, n) => {
      await system.sleep(n)
      const key = keys.at(`k${n}`).with({ deadline: 30_000 })
      if (n % 2 === 0) key.tell.add()
      else await key.ask.add()
      return await key.ask.add()
    })
    expect(await Promise.all(calls)).toEqual(calls.map(() => 2))
    await outage
  }),
)
