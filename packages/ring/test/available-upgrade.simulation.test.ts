// A hot upgrade of available actors while another owner is gone, or goes at that moment.
import type { Keyed } from '@troupe/actors'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { available, ownersOf, sharded, stated } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { seedsFrom } from '../../../test/harness/first-seed.ts'
import { post } from './fixtures/posts.ts'

const NEXT_POST = new URL('./fixtures/posts.ts?next', import.meta.url)
const SEEDS = seedsFrom(1, Number(process.env['SEEDS'] ?? 25))
const SIMULATED = { threads: 1, steps: 2_000_000, askDeadline: 5_000, latency: 4 }

async function fillStandInAndUpgrade(cluster: SimulatedNodes): Promise<void> {
  const limited = available(post, { durable: false, copies: 2, standIn: 5_000 })
  const refs = await Promise.all(cluster.names.map(name => cluster.system(name).spawn(limited)))
  const nodes = await ownersOf(refs[0]!).inspect()
  const [owner, lost] = nodes.filter(({ shards }) => shards > 0).map(({ node }) => node)
  const standIn = cluster.system(nodes.find(({ shards }) => shards === 0)!.node)
  const ref = stated(refs[cluster.names.indexOf(owner!)]!)
  cluster.kill(lost!)
  await standIn.sleep(1_000)
  expect((await ref.view()).copies).toBe(2)
  for (let n = 0; n < 100; n++) await ref.view()
  expect((await ref.view()).copies).toBe(1)

  await standIn.upgrade(NEXT_POST)
  await standIn.sleep(3_000)
  expect((await ref.view()).copies).toBe(1)
}

test('a node that has reached its standIn limit accepts no more after an upgrade', () =>
  simulateNodes(6, fillStandInAndUpgrade, { ...SIMULATED, nodes: 3 }))

type Fault = (cluster: SimulatedNodes) => unknown
const FAULTS: Record<string, Fault> = {
  closes: cluster => cluster.system('a').close(),
  'is killed': cluster => cluster.kill('a'),
  'is cut off': cluster => {
    cluster.cut('a', 'b')
    cluster.cut('b', 'a')
  },
}

/** Node a serves the only shard. When it fails, node b must repeat its reads on its own copy. */
async function expectReadsSurvive(
  cluster: SimulatedNodes,
  fault: Fault,
  atMs: number,
  upgrades: boolean,
): Promise<void> {
  const keyed = sharded(available(post, { durable: false }), { shards: 1 })
  const open = (name: string): Promise<Keyed<typeof post>> => cluster.system(name).spawn(keyed)
  const [, posts] = await Promise.all([open('a'), open('b')])
  const system = cluster.system('b')
  await system.sleep(2_000)

  const failed = system.sleep(atMs).then(() => fault(cluster))
  const upgraded = upgrades ? system.sleep(20).then(() => system.upgrade(NEXT_POST)) : undefined
  const keys = Array.from({ length: 50 }, (_, at) => posts.at(`key ${at}`))
  const reads = keys.map(async (key, at) => {
    await system.sleep(at)
    const read = (): Promise<number | string> => key.ask.read().then(({ views }) => views, String)
    return [await read(), await read()] // the second would find a key that the first has left on the old thread
  })
  const [answers] = await Promise.all([Promise.all(reads), failed, upgraded])
  expect([...new Set(answers.flat())]).toEqual([0])

  await system.sleep(2_000) // a change is not repeated, so it must wait until the loss is known
  expect(await Promise.all(keys.map(key => key.ask.view()))).toEqual(keys.map(() => 1))
}

describe.for(Object.entries(FAULTS))('if the serving node %s, reads are repeated and all keys answer', ([, fault]) => {
  test.for([false, true])('with an upgrade at that moment: %s', async upgrades => {
    for (const seed of SEEDS) {
      const atMs = 10 + (seed % 25)
      await simulateNodes(seed, cluster => expectReadsSurvive(cluster, fault, atMs, upgrades), {
        ...SIMULATED,
        nodes: 2,
      })
    }
  })
})
