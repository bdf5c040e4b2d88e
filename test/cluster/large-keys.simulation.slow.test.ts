// A replicated key sends no regular heartbeats, so a transfer in pieces must complete without them.
import { replicas, replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { archive } from '../../packages/paxos/test/fixtures/replicated-actors.ts'
import { restart, simulateWithDisks } from '../harness/disks.ts'

test.each(['old', 'empty'] as const)(
  'a key of 5 MiB catches up on a node with an %s disk',
  { timeout: 120_000 },
  disk =>
    simulateWithDisks(1, async cluster => {
      const a = cluster.system('a').on('log', () => {})
      const key = (await a.spawn(sharded(replicated(archive), { name: 'archive', shards: 1 }))).at('k')
      await key.ask.add()
      await cluster.leave('c')
      await Promise.all(Array.from({ length: 1_100 }, () => key.ask.add()))
      await a.sleep(1_000)
      await key.ask.grow(5)
      await a.sleep(1_000)
      await restart(cluster, 'c', disk)
      await a.sleep(10_000)
      expect((await replicas(key).inspect()).replicas.find(({ node }) => node === 'c')?.decided).toBeGreaterThan(1_100)
      cluster.kill('b')
      expect(await key.with({ deadline: 20_000 }).ask.add()).toBe(1_102)
    }),
)
