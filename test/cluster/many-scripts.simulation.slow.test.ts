// No host keeps the threads of its ended callers from being forgotten.
import { behavior } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import type { Simulation } from '@troupe/actors/testing'
import { lockServer, mutex } from '@troupe/lock'
import { replicated } from '@troupe/paxos'
import { available, sharded } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { expect, test } from 'vitest'
import { idsOf, withLongLife } from '../../packages/actors/test/fixtures/long-life.ts'

export const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({ n: 0 }),
  handlers: { add: ctx => ++ctx.state.n },
})
export const views = behavior(import.meta, {
  name: 'views',
  state: () => mergeable({ n: counter() }),
  handlers: { add: ctx => ctx.state.n.add(1) },
})

const USES: Record<string, (system: Simulation, key: string) => Promise<unknown>> = {
  sharded: async (system, key) => (await system.spawn(sharded(tally, { shards: 8 }))).at(key).ask.add(),
  persistent: async (system, key) => (await system.spawn(sharded(persistent(tally), { shards: 8 }))).at(key).ask.add(),
  available: async (system, key) =>
    (await system.spawn(sharded(available(views, { durable: false }), { shards: 8 }))).at(key).ask.add(),
  replicated: async system => (await system.spawn(replicated(tally, { durable: false }))).ask.add(),
  'replicated locks': async (system, key) =>
    (await mutex(await system.spawn(replicated(lockServer, { durable: false })), key).acquire()).release(),
  async locks(system, key) {
    const locks =
      (await system.lookup(lockServer, 'locks')) ?? (await system.spawn(lockServer, undefined, { name: 'locks' }))
    await (await mutex(locks, key).acquire()).release()
  },
}

test.for(Object.entries(USES))('servers forget the scripts that have used %s', ([, use]) =>
  withLongLife({ seed: 1, counts: [1, 1, 1], remoteThreads: 31 }, async life => {
    const servers = life.cluster.living
    for (const { system } of servers) await use(system, 'first')
    for (let run = 0; run < 12; run++) {
      const script = await life.startScript()
      await use(script.system, `key ${run}`)
      await life.end(script, run % 2 === 0 ? 'leaves' : 'is killed')
    }
    await life.cluster.scheduler.sleep(15_000)
    await life.forget()
    const scripts = life.cluster.nodes.slice(servers.length, -2)
    expect(
      scripts.filter(script => servers.some(server => idsOf(script, server).length > 0)).map(({ id }) => id),
    ).toEqual([])
    await use((await life.startScript()).system, 'last')
  }),
)
