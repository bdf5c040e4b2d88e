// A thread that starts in a running cluster must not show its actors a cluster of one node. A shard coordinator would
// stop the regions of the other nodes, and an available group would serve calls as if it were cut off.
import { thread } from '@troupe/actors'
import { simulateNodes, type Simulation } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { nodeCounter } from './node-counter.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 30)
const NEXT_VERSION = new URL('./node-counter.ts?next', import.meta.url)

const REPLACEMENTS: Record<string, (system: Simulation) => unknown> = {
  'an upgrade': system => system.upgrade(NEXT_VERSION),
  'a lost thread': system => system.loseThread(1),
}

test.for(Object.entries(REPLACEMENTS))('after %s, old and new actors start knowing all nodes', async ([, replace]) => {
  for (let seed = 1; seed <= SEEDS; seed++)
    await simulateNodes(
      seed,
      async cluster => {
        const system = cluster.system('b')
        const spawn = () => system.spawn(nodeCounter, undefined, { on: thread(1) })
        const old = await spawn()
        const replaced = new Promise(done => system.on('threadReplaced', done))
        const [fresh] = await Promise.all([replaced.then(spawn), replace(system)])
        expect([await old.ask.nodesAtStart(), await fresh.ask.nodesAtStart()]).toEqual([3, 3])
      },
      { latency: 10 },
    )
})
