// A `started` hook that sets timers and subscriptions without a test of `why`, through all that makes it run again.
import { node, type Ref, thread } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { available, sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { bank, mergingMeter, meter, type PlanName, restartingMeter, savedMeter } from '../fixtures/meters.ts'

const UNRELATED = new URL('../under-way/unrelated.ts', import.meta.url)
const KEYS = ['1', '2', '3', '4', '5', '6', '7', '8']
type Counting = { readonly ask: Pick<Ref<typeof meter>['ask'], 'count'> }

/** Returns how many timers of one second each actor has. */
async function timersOf(sim: Simulation, ...refs: Counting[]): Promise<number[]> {
  const counts = (): Promise<number[]> => Promise.all(refs.map(ref => ref.ask.count('tick')))
  const before = await counts()
  await sim.sleep(6_000)
  return (await counts()).map((count, at) => Math.round((count - before[at]!) / 6))
}

const TIMERS = {
  every: 1,
  'two equal timers': 2,
  'a kept handle': 1,
  'only the first handle kept': 1,
  'cancel, then set': 1,
  'set, then cancel': 1,
  'set, cancel that, set, then cancel the old one': 1,
  'set after an await': 1,
  'a chain of after': 1,
  'a chain that begins at once': 1,
  'a chain through a pipe': 1,
  'a period that changes': 1,
  'a channel and a ref as arguments': 1,
} satisfies Partial<Record<PlanName, number>>
const PLANS = Object.keys(TIMERS) as (keyof typeof TIMERS)[]
const WITH_HANDLES = ['a kept handle', 'only the first handle kept', 'cancel, then set', 'set, then cancel'] as const

test('moves between threads and nodes, an upgrade and a revival duplicate no timer of the started hook', () =>
  simulateNodes(
    1,
    async cluster => {
      const a = cluster.system('a').on('threadLost', () => {})
      const out = a.channel<number>().sender
      const refs = await Promise.all(PLANS.map(plan => a.spawn(savedMeter, { plan, out }, { on: thread(1) })))
      for (const to of [thread(0), node('b'), thread(1)]) await a.move(refs, to)
      expect(await timersOf(a, ...refs)).toEqual(Object.values(TIMERS))
      await a.upgrade(UNRELATED)
      expect(await timersOf(a, ...refs)).toEqual(Object.values(TIMERS))
      a.loseThread(1)
      await a.sleep(1_000)
      expect(await timersOf(a, ...refs)).toEqual(Object.values(TIMERS))
    },
    { nodes: 2, threads: 2 },
  ))

test.for(['plain', 'persistent'])('a join and a leave duplicate no timer or subscription of %s keys', host =>
  simulateNodes(
    1,
    async cluster => {
      const a = cluster.system('a')
      const publisher = (await a.spawn(sharded(bank, { shards: 1 }))).at('main')
      const plans = [...PLANS, 'follow', 'follow twice'] as const
      const keys: Ref<typeof meter>[][] = []
      for (const [at, plan] of plans.entries()) {
        const options = { name: `meters${at}`, init: { plan, bank: publisher }, shards: 8, idle: Infinity }
        const group = await a.spawn(sharded(host === 'plain' ? meter : persistent(meter), options))
        keys.push(KEYS.map(key => group.at(`${key}:${plan}`)))
      }
      const credits = (): Promise<number[]> =>
        Promise.all(keys.slice(-2).flatMap(refs => refs.map(ref => ref.ask.count('credit'))))
      await Promise.all(keys.flat().map(ref => ref.ask.count('')))
      const movedPlans = new Set<string>()
      a.on('moved', ({ key }) => void (key?.includes(':') && movedPlans.add(key.slice(2))))
      await cluster.join('b')
      await a.sleep(8_000)
      await Promise.all([cluster.leave('b'), publisher.ask.credit(1)])
      expect([...movedPlans].toSorted()).toEqual(plans.toSorted())
      await publisher.ask.credit(1)
      const expected = [...Object.values(TIMERS), 0, 0].flatMap(count => KEYS.map(() => count))
      expect(await timersOf(a, ...keys.flat())).toEqual(expected)
      expect(await credits()).toEqual([2, 4].flatMap(count => KEYS.map(() => count)))
    },
    { nodes: 1, threads: 1 },
  ),
)

test('an upgrade duplicates no timer of an available() or a replicated() actor', () =>
  simulate(1, async sim => {
    const refs = [
      await sim.spawn(available(mergingMeter, { durable: false })),
      await sim.spawn(replicated(meter, { replicas: 1, durable: false }), { plan: 'every' }),
    ]
    await timersOf(sim, ...refs)
    await sim.upgrade(UNRELATED)
    expect(await timersOf(sim, ...refs)).toEqual([1, 1])
  }))

test('a restart sets the timers of the started hook anew', () =>
  simulate(1, async sim => {
    sim.on('fault', () => {})
    const ref = await sim.spawn(restartingMeter, { plan: 'two equal timers' }, { on: thread(0) })
    await ref.move(thread(1))
    await expect(ref.ask.fail()).rejects.toThrow('on purpose')
    expect(await timersOf(sim, ref)).toEqual([2])
  }))

test.for(WITH_HANDLES)(
  'with %s, each timer handle cancels its own timer after moves, and not an equal one that a handler has set',
  plan =>
    simulate(1, async sim => {
      const ref = await sim.spawn(meter, { plan }, { on: thread(0) })
      await ref.ask.tickToo()
      for (const at of [1, 0, 1]) await ref.move(thread(at))
      expect(await timersOf(sim, ref)).toEqual([2])
      await ref.ask.cancel('timer')
      expect(await timersOf(sim, ref)).toEqual([1])
      await ref.ask.cancel('callTimer')
      expect(await timersOf(sim, ref)).toEqual([0])
    }),
)

test.for([
  ['every', 'tick', 35],
  ['after', 'late', 1],
  ['cancel, then set', 'tick', 0],
  ['set, then cancel', 'tick', 0],
] as const)(
  'frequent moves postpone a timer of the started hook only if the hook cancels it: %s',
  ([plan, what, calls]) =>
    simulate(1, async sim => {
      const ref = await sim.spawn(meter, { plan }, { on: thread(0) })
      const end = sim.now() + 35_100
      for (let at = 1; sim.now() < end; at++) await Promise.all([ref.move(thread(at % 2)), sim.sleep(700)])
      expect(await ref.ask.count(what)).toBe(calls)
    }),
)

test.for([
  ['after, sooner after a move', [1, 1, 1]],
  ['after, later after a move', [0, 0, 1]],
] as const)(
  'a timer that the started hook sets again with another delay replaces the earlier one: %s',
  ([plan, expected]) =>
    simulateNodes(
      1,
      async cluster => {
        const a = cluster.system('a')
        const ref = await a.spawn(meter, { plan }, { on: thread(0) })
        await ref.move(node('b'))
        const counts: number[] = []
        for (const ms of [1_000, 30_000, 60_000]) counts.push(await a.sleep(ms).then(() => ref.ask.count('late')))
        expect(counts).toEqual(expected)
      },
      { nodes: 2, threads: 0 },
    ),
)

test.for([
  ['set, then cancel that', 'every', 'tick', 40],
  ['after, sooner after a move', 'after', 'late', 2],
] as const)(
  'a started hook that does "%s" does not affect a timer that a handler has set',
  ([plan, act, what, calls]) =>
    simulate(1, async sim => {
      const ref = await sim.spawn(meter, { plan }, { on: thread(0) })
      await ref.ask.act(act)
      await ref.move(thread(1))
      await sim.sleep(40_500)
      expect(await ref.ask.count(what)).toBe(calls)
    }),
)

test('a timer that the started hook sets again with other arguments does not replace the earlier one', () =>
  simulate(1, async sim => {
    const ref = await sim.spawn(meter, { plan: 'other arguments after a move' }, { on: thread(0) })
    for (const at of [1, 0]) await ref.move(thread(at))
    expect(await timersOf(sim, ref)).toEqual([2])
  }))

test('a timer set by the handler of a ctx.pipe result does not replace an equal timer of the started hook', () =>
  simulate(1, async sim => {
    const ref = await sim.spawn(meter, { plan: 'after, and a pipe that sets an equal one' })
    await sim.sleep(31_000)
    expect(await ref.ask.count('late')).toBe(2)
  }))
