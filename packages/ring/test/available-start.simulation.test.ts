// An available group serves calls as soon as its hosts have met. It waits for the timeout only if a node has no host.
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { available, sharded, stated } from '@troupe/ring'
import { expect, test } from 'vitest'
import { seedsFrom } from '../../../test/harness/first-seed.ts'
import { post } from './fixtures/posts.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 5)
/** Many round trips, but far less than the 3 s after which a host stops waiting for a handshake. */
const PROMPT_MS = 500
const availablePost = available(post, { durable: false })

async function expectPromptStart(cluster: SimulatedNodes, gapMs: number): Promise<void> {
  const clock = cluster.system('a')
  const lastOpensAt = clock.now() + gapMs * (cluster.names.length - 1)
  const views = cluster.names.map(async (name, at) => {
    await clock.sleep(gapMs * at)
    return await stated(await cluster.system(name).spawn(availablePost)).view()
  })
  for (const { copies } of await Promise.all(views)) expect(copies).toBeGreaterThanOrEqual(2)
  expect(clock.now() - lastOpensAt).toBeLessThan(PROMPT_MS)
}

test.for([
  { nodes: 2, gapMs: 300 },
  { nodes: 3, gapMs: 0 },
  { nodes: 3, gapMs: 300 },
  { nodes: 12, gapMs: 20 },
])('$nodes nodes that open a group $gapMs ms apart answer once the last has opened it', async ({ nodes, gapMs }) => {
  for (const seed of seedsFrom(1, SEEDS))
    await simulateNodes(seed, cluster => expectPromptStart(cluster, gapMs), { nodes, threads: 1, latency: 4 })
})

async function expectSharedCounts(cluster: SimulatedNodes, copies: number): Promise<void> {
  const keyed = sharded(available(post, { durable: false, copies, write: 1 }), { shards: 16 })
  const groups = await Promise.all(cluster.names.map(name => cluster.system(name).spawn(keyed)))
  const counted = Array.from({ length: 20 }, async (_, key) => {
    for (const [at, posts] of groups.entries()) expect(await posts.at(`${key}`).ask.view()).toBe(at + 1)
  })
  await Promise.all(counted)
}

test.for([1, 2, 3])('with %i copies, the first calls from all nodes see each other’s changes', async copies => {
  for (const seed of seedsFrom(1, SEEDS))
    await simulateNodes(seed, cluster => expectSharedCounts(cluster, copies), { nodes: 5, threads: 1, latency: 10 })
})

async function joinYoungGroup(cluster: SimulatedNodes): Promise<void> {
  const system = cluster.system('a')
  const first = await system.spawn(availablePost)
  await first.ask.view()
  await cluster.join('b')
  const joinedAt = system.now()
  const second = await cluster.system('b').spawn(availablePost)
  expect([await first.ask.view(), await second.ask.view()]).toEqual([2, 3])
  expect(system.now() - joinedAt).toBeLessThan(PROMPT_MS)
}

test('a node that joins a group just after its start does not delay calls', async () => {
  for (const seed of seedsFrom(1, SEEDS)) await simulateNodes(seed, joinYoungGroup, { nodes: 1, latency: 4 })
})
