// A stopping node logs the changes that it could not hand off, and is quiet if no other node can miss them.
import type { Ref } from '@troupe/actors'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { available, stated } from '@troupe/ring'
import { expect, test } from 'vitest'
import { post } from './fixtures/posts.ts'

const simulated = { nodes: 3, threads: 1, steps: 2_000_000, latency: 4 }
const SEEDS = [1, 2, 3]

const open = (cluster: SimulatedNodes, name: string, write = 2): Promise<Ref<typeof post>> =>
  cluster.system(name).spawn(available(post, { durable: false, write }))

/** Collects the lines that the nodes log about their handoffs. */
function handoffLog(cluster: SimulatedNodes): string[] {
  const lines: string[] = []
  for (const name of cluster.names)
    cluster.system(name).on('log', ({ text }) => void (/no other node/.test(text) && lines.push(`${name}: ${text}`)))
  return lines
}
async function isolate(cluster: SimulatedNodes, away: string): Promise<void> {
  for (const name of cluster.names.filter(name => name !== away)) {
    cluster.cut(name, away)
    cluster.cut(away, name)
  }
  await cluster.system('a').sleep(1_400)
}

test.each([
  {
    what: 'with a change that only it has',
    isAlone: true,
    logged: [expect.stringMatching(/^c: post: .* may be lost$/)],
  },
  { what: 'with nothing new', isAlone: false, logged: [] },
])('a node that closes while it is cut off, $what', async ({ isAlone, logged }) => {
  for (const seed of SEEDS)
    await simulateNodes(
      seed,
      async cluster => {
        const lines = handoffLog(cluster)
        for (const name of ['a', 'b']) await open(cluster, name)
        const own = await open(cluster, 'c')
        expect((await stated(own).view()).copies).toBeGreaterThan(1)
        await isolate(cluster, 'c')
        if (isAlone) expect((await stated(own).view()).copies).toBe(1)
        await cluster.system('c').close()
        expect(lines).toEqual(logged)
      },
      simulated,
    )
})

test.each([
  { how: 'together', write: 2 },
  { how: 'one by one', write: 1 },
])('nodes that close $how are quiet about what they have just changed with write: $write', async ({ how, write }) => {
  for (const seed of SEEDS)
    await simulateNodes(
      seed,
      async cluster => {
        const lines = handoffLog(cluster)
        const posts = await Promise.all(cluster.names.map(name => open(cluster, name, write)))
        await Promise.all(posts.map(own => own.ask.view()))
        const systems = cluster.names.map(name => cluster.system(name))
        if (how === 'together') await Promise.all(systems.map(system => system.close()))
        else for (const system of systems) await system.close()
        expect(lines).toEqual([])
      },
      simulated,
    )
})

test('an expelled node whose changes no owner takes logs that', async () => {
  for (const seed of SEEDS)
    await simulateNodes(
      seed,
      async cluster => {
        const lines = handoffLog(cluster)
        await open(cluster, 'b')
        const own = await open(cluster, 'c')
        await cluster.leave('b')
        expect((await stated(own).view()).copies).toBe(1)
        await cluster.expel('c')
        expect(lines).toEqual([expect.stringMatching(/^c: .* no other node has taken the changes of 1 of its shards$/)])
      },
      { ...simulated, nodes: 5 },
    )
})
