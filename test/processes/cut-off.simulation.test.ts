// What a process does while it cannot reach its store, after the store has lost commits, and beside another one.
import { behavior } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import type { Simulation } from '@troupe/actors/testing'
import { sharded, singleton } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { type Processes, withProcesses } from './simulated.ts'

const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({ count: 0 }),
  handlers: { add: ctx => ++ctx.state.count, get: ctx => ctx.state.count, read: ctx => ctx.state.count },
  options: { read: { readonly: true } },
})

test.each(['isFull', 'isDown'] as const)(
  'a readonly call never gets a state that another process has replaced (%s)',
  fault =>
    withProcesses(async processes => {
      const server = processes.start(1)
      const tallies = await server.spawn(sharded(persistent(tally), { shards: 2 }))
      const read = (key: string): Promise<number> => tallies.at(key).with({ deadline: 60_000 }).ask.read()
      for (const key of 'ab') await tallies.at(key).ask.add()
      server.store[fault] = true
      await processes.sleep(5_000)
      if (fault === 'isFull') expect(await Promise.all(Array.from('abab', read))).toEqual([1, 1, 1, 1])
      const script = processes.start()
      await (await script.spawn(sharded(persistent(tally), { shards: 2 }))).at('a').ask.add()
      await script.close()
      const replaced = read('a')
      if (fault === 'isFull') expect(await read('b')).toBe(1)
      await processes.sleep(1_000)
      server.store[fault] = false
      expect(await replaced).toBe(2)
    }),
)

test.each([900, 2_500])('on a store that takes %i ms per call, a readonly call waits for at most one store call', ms =>
  withProcesses(async processes => {
    const server = processes.start(1)
    const ref = await server.spawn(singleton(persistent(tally)))
    await ref.ask.add()
    server.store.delay = ms
    await processes.sleep(5_000)
    for (let n = 0; n < 20; n++) {
      // `get` is not readonly, so it needs the lease
      const count = ms < 1_000 ? ref.with({ deadline: 100 }).ask.get() : ref.with({ deadline: ms + 100 }).ask.read()
      expect(await count).toBe(1)
      await processes.sleep(300)
    }
  }),
)

test.each([0, 1])(
  'a readonly call waits for an unreachable store, as another process may have taken over the key (scripts: %i)',
  scripts =>
    withProcesses(async processes => {
      const server = processes.start(1)
      const ref = await server.spawn(singleton(persistent(tally)))
      for (const _outage of [1, 2]) {
        const count = await ref.ask.add()
        server.store.isDown = true
        await processes.sleep(5_000)
        if (scripts > 0) {
          const script = processes.start()
          await (await script.spawn(singleton(persistent(tally)))).ask.add()
          await script.close()
        }
        const read = ref.with({ deadline: 60_000 }).ask.get()
        await processes.sleep(1_000)
        server.store.isDown = false
        expect(await read).toBe(count + scripts)
      }
    }),
)

test.each([0, 3_000])('a process that only reads notices a restore of an older backup (outage: %i ms)', ms =>
  withProcesses(async processes => {
    const server = processes.start(2).on('storeRewound', () => {})
    const tallies = await server.spawn(sharded(persistent(tally), { shards: 4 }))
    const all = (call: 'add' | 'get') => Promise.all(Array.from('abcdef', key => tallies.at(key).ask[call]()))
    await all('add')
    const restore = server.store.backup()
    await all('add')
    server.store.isDown = ms > 0
    restore()
    await processes.sleep(ms || 6_500)
    server.store.isDown = false
    expect([await all('get'), await all('add')]).toEqual([Array(6).fill(1), Array(6).fill(2)])
    await processes.sleep(20_000)
    expect(server.health().store?.rewinds).toBe(1)
  }),
)

describe.each(['plain', 'persistent'])('a %s singleton with a timer', kind => {
  const ticks = new Set<string>()
  const job = behavior(import.meta, {
    name: `${kind} job`,
    state: (process: string) => ({ process }),
    started: ctx => void ctx.every(100, 'tick'),
    handlers: { tick: ctx => void ticks.add(ctx.state.process), ping: () => 'pong' },
  })
  async function start(processes: Processes, init: string): Promise<Simulation> {
    const system = processes.start(1)
    await system.spawn(singleton(kind === 'plain' ? job : persistent(job), { init }))
    return system
  }
  /** Resolves with the processes whose timers fire in the second after `ms`. */
  async function runnersAfter(processes: Processes, ms: number): Promise<string[]> {
    await processes.sleep(ms)
    ticks.clear()
    await processes.sleep(1_000)
    return [...ticks]
  }

  test('runs in the first process, also through an outage, and in the next one once that has ended', () =>
    withProcesses(async processes => {
      const first = await start(processes, 'a')
      expect(await runnersAfter(processes, 0)).toEqual(['a'])
      const [second, third] = [
        await start(processes, 'b'),
        await processes.sleep(3_000).then(() => start(processes, 'c')),
      ]
      expect(await runnersAfter(processes, 5_000)).toEqual(['a'])
      for (const { store } of [first, second, third]) store.isDown = true
      await processes.sleep(20_000)
      for (const { store } of [first, second, third]) store.isDown = false
      expect(await runnersAfter(processes, 5_000)).toEqual(['a'])
      await first.close()
      expect(await runnersAfter(processes, 2_500)).toEqual(['b'])
      processes.kill(second)
      expect(await runnersAfter(processes, 15_000)).toEqual(['c'])
    }))

  test('is not started by calls in a second process, which wait until the first has ended', () =>
    withProcesses(async processes => {
      const first = await start(processes, 'a')
      await processes.sleep(1_000)
      const logs: string[] = []
      const second = processes.start(1).on('log', ({ text }) => void logs.push(text))
      const ref = await second.spawn(singleton(kind === 'plain' ? job : persistent(job), { init: 'b' }))
      await expect(ref.ask.ping()).rejects.toMatchObject({ code: 'expired' })
      const reply = ref.with({ deadline: 60_000 }).ask.ping()
      expect(await runnersAfter(processes, 5_000)).toEqual(['a'])
      expect(logs.filter(text => text.includes('runs in another process'))).toHaveLength(1)
      await first.close()
      expect([await reply, await runnersAfter(processes, 0)]).toEqual(['pong', ['b']])
    }))

  test.each([[['outside']], [[]]])(
    'runs in one process after its node has left (waiting outside the cluster: %j)',
    waiting =>
      withProcesses(async processes => {
        const { cluster } = processes
        const nodes = [await cluster.join(1), await cluster.join(1), await cluster.join(1)]
        const systems = nodes.map(node => node.system)
        for (const system of systems)
          await system
            .on('log', () => {})
            .spawn(singleton(kind === 'plain' ? job : persistent(job), { init: 'cluster' }))
        await processes.sleep(2_000)
        processes.start()
        for (const init of waiting) await start(processes, init)
        expect(await runnersAfter(processes, 5_000)).toEqual(['cluster'])
        await cluster.leave(nodes[0]!)
        expect(await runnersAfter(processes, 15_000)).toEqual([waiting[0] ?? 'cluster'])
      }),
  )

  test('stops in a process that the others have declared dead', () =>
    withProcesses(async processes => {
      const first = await start(processes, 'a')
      await processes.sleep(1_000)
      await start(processes, 'b')
      await processes.sleep(3_000)
      const thaw = processes.freeze(first)
      expect(await runnersAfter(processes, 15_000)).toEqual(['b'])
      thaw()
      expect(await runnersAfter(processes, 6_000)).toEqual(['b'])
    }))
})
