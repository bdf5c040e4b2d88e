// `event.follow` by more keys than a thread subscribes directly: what they receive, and what they cost the publisher.
import { type Ref, thread } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { afterEach, expect, test, vi } from 'vitest'
import { Feed } from '../../packages/actors/test/fixtures/feed-internals.ts'
import { config, counts, device } from './devices.ts'

const KEYS = 1_100
const OPTIONS = { threads: 1, steps: 100_000_000 }
const range = (length: number): number[] => Array.from({ length }, (_, at) => at)
afterEach(() => void vi.restoreAllMocks())

const PUBLISHERS = {
  plain: sim => sim.spawn(config),
  persistent: async sim => (await sim.spawn(sharded(persistent(config), { shards: 1 }))).at('one'),
  replicated: sim => sim.spawn(replicated(config, { replicas: 1, durable: false })),
  'replicated, sharded': async sim =>
    (await sim.spawn(sharded(replicated(config, { replicas: 1, durable: false }), { shards: 1 }))).at('one'),
} satisfies Record<string, (sim: Simulation) => Promise<Ref<typeof config>>>
const HOSTS = Object.keys(PUBLISHERS) as (keyof typeof PUBLISHERS)[]

/** Starts all keys. Returns a function that lists their distinct histories. */
async function startKeys(sim: Simulation, init: Ref<typeof config>, { idle = Infinity, isStored = false } = {}) {
  const devices = await sim.spawn(sharded(isStored ? persistent(device) : device, { init, idle, shards: 4 }))
  const histories = async (): Promise<string[]> => {
    await sim.sleep(1_000)
    return [...new Set(await Promise.all(range(KEYS).map(key => devices.at(`${key}`).ask.read())))]
  }
  await histories()
  await sim.sleep(1_000)
  return histories
}

test.for(HOSTS)('a %s publisher gets a limited number of subscriptions, and two requests in 10 idle seconds', host =>
  simulate(
    1,
    async sim => {
      // The confirmations pass the log of a replicated publisher, too: one for each direct subscription, and a shared one.
      const direct = host.startsWith('replicated') ? 2 * 100 + 1 : 1_000
      const requests = vi.spyOn(Feed.prototype, 'follow')
      const publisher = await PUBLISHERS[host](sim)
      await publisher.ask.set(0)
      const histories = await startKeys(sim, publisher)
      expect(requests.mock.calls.length).toBe(direct + 1)
      await sim.sleep(10_000)
      expect(requests.mock.calls.length).toBe(direct + 3)
      await publisher.ask.set(1, 2)
      expect(await histories()).toEqual(['1,2'])
    },
    OPTIONS,
  ),
)

test.for(HOSTS)('each key gets each event of a %s publisher once, through a join and a leave', host =>
  simulateNodes(
    1,
    async cluster => {
      const a = cluster.system('a')
      const publisher = await PUBLISHERS[host](a)
      const histories = await startKeys(a, publisher)
      let next = 0
      const emit = async (): Promise<void> => {
        for (let ms = 1; ms < 5_000; ms *= 3) await Promise.all([publisher.ask.set(next++), a.sleep(ms)])
      }
      await Promise.all([cluster.join('b'), emit()])
      const [{ moved, left }] = await Promise.all([cluster.leave('b'), emit()])
      expect(moved).toBeGreaterThan(KEYS / 8)
      expect(left).toEqual([])
      expect(await histories()).toEqual([range(next).join()])
    },
    { ...OPTIONS, nodes: 1 },
  ),
)

test('each key gets each event once, through an upgrade that replaces its thread', () =>
  simulate(
    1,
    async sim => {
      const publisher = await sim.spawn(config)
      const histories = await startKeys(sim, publisher)
      await Promise.all([sim.upgrade(new URL('../under-way/unrelated.ts', import.meta.url)), publisher.ask.set(1)])
      await publisher.ask.set(2)
      expect(await histories()).toEqual(['1,2'])
    },
    OPTIONS,
  ))

test('each persistent key gets each event once, also from the next actor of a publishing key', () =>
  simulate(
    1,
    async sim => {
      const publisher = await PUBLISHERS.persistent(sim)
      const histories = await startKeys(sim, publisher, { isStored: true })
      await publisher.ask.set(1)
      await publisher.stop()
      await publisher.ask.set(2)
      expect(await histories()).toEqual(['1,2'])
    },
    OPTIONS,
  ))

test('events keep a key with `idle` in memory, and its subscription alone does not', () =>
  simulate(
    1,
    async sim => {
      Object.assign(counts, { starts: 0, stops: 0 })
      const publisher = await sim.spawn(config)
      await startKeys(sim, publisher, { idle: 30_000 })
      for (const value of range(3)) await Promise.all([publisher.ask.set(value), sim.sleep(25_000)])
      expect(counts).toEqual({ starts: KEYS, stops: 0 })
      await sim.sleep(60_000)
      await Promise.all([publisher.ask.set(3), sim.sleep(1_000)])
      expect(counts).toEqual({ starts: KEYS, stops: KEYS })
    },
    OPTIONS,
  ))

test('checkpoints save subscribers in linear time, and a revived publisher reaches the unsaved ones too', () =>
  simulate(
    1,
    async sim => {
      sim.on('threadLost', () => {})
      const saves = vi.spyOn(Feed.prototype, 'data')
      const publisher = await sim.spawn(config, undefined, { on: thread(1) })
      const devices = await Promise.all(range(500).map(() => sim.spawn(device, publisher, { on: thread(0) })))
      await sim.sleep(1_000)
      expect(saves.mock.calls.length).toBeLessThan(150)
      sim.loseThread(1)
      await sim.sleep(1_000)
      await Promise.all([publisher.ask.set(1), sim.sleep(1_000)])
      expect(new Set(await Promise.all(devices.map(ref => ref.ask.read())))).toEqual(new Set(['1']))
    },
    OPTIONS,
  ))
