// The lock server of a key ends no lease early, and frees each in time, when its actor is idle, moves or is lost.
import { behavior, type Ref } from '@troupe/actors'
import { simulatedTime } from '@troupe/actors/internal'
import { persistent } from '@troupe/actors/persistent'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { lockServer, mutex } from '@troupe/lock'
import { sharded, singleton } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { seedsFrom } from '../harness/first-seed.ts'

const SEEDS = Number(process.env['TIME_SEEDS'] ?? 2)
const LEASE_MS = 15_000
/** Longer than the keys may be idle, and than it takes to declare a node down. */
const POLL_MS = 6_000
const init = { longest: LEASE_MS }
const KEYS = ['1', '2', '3', '4', '5', '6']

const changes: Readonly<Record<string, (cluster: SimulatedNodes) => unknown>> = {
  'nobody calls': () => {},
  'a node joins': cluster => cluster.join('d'),
  'a node leaves': cluster => cluster.leave('b'),
  'a node is killed': cluster => cluster.kill('c'),
  'a thread is lost': cluster => cluster.system('c').loseThread(1),
}

export const holder = behavior(import.meta, {
  name: 'holder',
  state: () => ({}),
  handlers: {
    hold: (ctx, server: Ref<typeof lockServer>, ms: number) =>
      mutex(server, 'lock').using(async () => {
        const since = ctx.now()
        await simulatedTime(ctx.self)!.sleep(ms)
        return since
      }),
  },
})

test.for(Object.entries(changes))('actors wait in turn at a persistent server while %s', async ([, change]) => {
  const HOLD_MS = 2_000
  const run = async (cluster: SimulatedNodes): Promise<void> => {
    const system = cluster.system('a')
    const servers = await system.spawn(sharded(persistent(lockServer), { shards: 4 }))
    const hold = async (key: string): Promise<number> =>
      await (await system.spawn(holder)).with({ deadline: 60_000 }).ask.hold(servers.at(key), HOLD_MS)
    const holds = Promise.all(KEYS.map(key => Promise.all([hold(key), hold(key), hold(key)])))
    await system.sleep(HOLD_MS / 4)
    await change(cluster)
    for (const times of await holds) {
      const [first, second, third] = Float64Array.from(times).sort()
      expect(Math.min(second! - first!, third! - second!)).toBeGreaterThanOrEqual(HOLD_MS)
    }
  }
  for (const seed of seedsFrom(0, SEEDS)) await simulateNodes(seed, run)
})

describe.for([
  ['in memory', lockServer],
  ['persistent', persistent(lockServer)],
] as const)('%s', ([, server]) => {
  test.for(Object.entries(changes))('%s', async ([, change]) => {
    const run = async (cluster: SimulatedNodes): Promise<void> => {
      const system = cluster.system('a')
      const group = await system.spawn(sharded(server, { shards: 4, idle: 1_000, init }))
      const servers = [...KEYS.map(key => group.at(key)), await system.spawn(singleton(server, { name: 'one', init }))]
      const locks = servers.map(ref => mutex(ref, 'lock', { renew: false }))
      const sentAt = system.now()
      await Promise.all(locks.map(lock => lock.acquire({ lease: LEASE_MS })))
      await change(cluster)
      const freed = locks.map(async lock => {
        do {
          await system.sleep(POLL_MS)
          expect(system.now() - sentAt).toBeLessThan(LEASE_MS + 2 * POLL_MS)
        } while ((await lock.tryAcquire()) === undefined)
        expect(system.now() - sentAt).toBeGreaterThan(LEASE_MS)
      })
      await Promise.all(freed)
    }
    for (const seed of seedsFrom(0, SEEDS)) await simulateNodes(seed, run)
  })
})
