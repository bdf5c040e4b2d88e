// The setup of a production program runs in the simulator, and its durable actors survive on simulated disks.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { behavior, type System } from '@troupe/actors'
import { environmentOf, openStore } from '@troupe/actors/hosting'
import { postgres } from '@troupe/actors/persistent'
import { simulate, simulateNodes } from '@troupe/actors/testing'
import { lockServer, mutex } from '@troupe/lock'
import { replicated } from '@troupe/paxos'
import { available, sharded } from '@troupe/ring'
import { mergeable, set } from '@troupe/ring/mergeable'
import { expect, onTestFinished, test, vi } from 'vitest'

const PRODUCTION = {
  dataDir: 'never-created',
  node: { name: 'web-1', join: ['web-2'] },
  store: postgres('postgres://localhost/never-opened'),
  resourceLimits: { maxOldGenerationSizeMb: 512 },
  balance: 'off',
  onBackup: () => {},
} as const

const counter = behavior(import.meta, {
  name: 'counter',
  state: () => 0,
  handlers: { add: (ctx, by: number) => (ctx.state += by) },
})
const bag = behavior(import.meta, {
  name: 'bag',
  state: () => mergeable({ items: set<number>() }),
  handlers: { add: ctx => ctx.state.items.add([...ctx.state.items].length), size: ctx => [...ctx.state.items].length },
})

/** Opens each kind of durable actor, changes it once, and returns how often it has been changed. */
async function use(system: System, replicas = 3): Promise<number[]> {
  const one = await system.spawn(replicated(counter, { replicas }))
  const keys = await system.spawn(sharded(replicated(counter, { replicas }), { name: 'keys', shards: 2 }))
  const copies = await system.spawn(available(bag))
  await mutex(await system.spawn(replicated(lockServer, { replicas })), 'payout').using(() => {})
  await copies.ask.add()
  return [await one.ask.add(1), await keys.at('ann').ask.add(1), await copies.ask.size()]
}

test.each([{}, PRODUCTION])(
  'durable actors survive a simulated power cut of all nodes, without touching a real file: %#',
  async options => {
    const spies = (['existsSync', 'mkdirSync', 'openSync', 'readdirSync', 'readFileSync'] as const).map(name =>
      vi.spyOn(fs, name),
    )
    syncBuiltinESMExports()
    onTestFinished(() => {
      vi.restoreAllMocks()
      syncBuiltinESMExports()
    })
    const run = (): Promise<string> =>
      simulateNodes(
        1,
        async cluster => {
          const openCopies = () => Promise.all(cluster.names.map(name => cluster.system(name).spawn(available(bag))))
          await openCopies()
          expect(await use(cluster.system('a'))).toEqual([1, 1, 1])
          await cluster.restart()
          await openCopies()
          expect(await use(cluster.system('b'))).toEqual([2, 2, 2])
          return cluster.system('b').trace
        },
        options,
      )
    expect(await run()).toBe(await run())
    const paths = spies.flatMap(spy => spy.mock.calls.map(([path]) => String(path)))
    expect(paths.filter(path => /^.simulated|never-created/.test(path))).toEqual([])
  },
)

test('with the option node, simulate keeps durable actors over a restart', () =>
  simulate(
    1,
    async sim => {
      expect(environmentOf(sim).node).toBe('web-1')
      expect(await use(sim, 1)).toEqual([1, 1, 1])
      expect(await use(sim.restart(), 1)).toEqual([2, 2, 2])
    },
    PRODUCTION,
  ))

test('durable replicas survive the random node leaves of disturb()', () =>
  simulateNodes(
    1,
    async cluster => {
      const keys = await cluster.system('a').spawn(sharded(replicated(counter), { shards: 2 }))
      for (let round = 1; round <= 15; round++) {
        for (const key of 'xyz') expect(await keys.at(key).ask.add(1)).toBe(round)
        await cluster.system('a').sleep(200)
      }
    },
    { disturb: true, nodes: 2 },
  ))

test('killing a simulated node keeps what its store has synced, and can lose the rest', async () => {
  const writer = behavior(import.meta, {
    name: 'writer',
    state: () => 0,
    handlers: {
      async write(ctx) {
        const store = await openStore(`${environmentOf(ctx).dataDir}/own`)
        const found = store.replicas
        store.write('synced', [{ do: 'persist', record: { promised: 1 } }] as never)
        await store.sync()
        store.write('unsynced', [{ do: 'persist', record: { promised: 1 } }] as never)
        return found.toSorted().join()
      },
    },
  })
  const outcomes = new Set<string>()
  for (let seed = 1; seed <= 20; seed++) {
    const write = async (system: System) => await (await system.spawn(writer)).ask.write()
    const run = simulate(seed, sim => write(sim).then(() => write(sim.restart())), { ...PRODUCTION, threads: 0 })
    outcomes.add(await run)
  }
  expect([...outcomes].toSorted()).toEqual(['synced', 'synced,unsynced'])
})
