// `singleton`: one actor in the cluster that runs without messages, through losses, leaves and split networks.
//
// SEEDS=500 searches for longer.
import { behavior, type Context, type Events, InvalidCall, type System } from '@troupe/actors'
import { environmentOf } from '@troupe/actors/hosting'
import { anyone, door, gateway } from '@troupe/actors/http'
import { persistent } from '@troupe/actors/persistent'
import { simulate, type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { available, groupOf, sharded, singleton } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { beforeEach, expect, test } from 'vitest'

const SEEDS = Math.ceil(Number(process.env['SEEDS'] ?? 8) / 2)

/** Each turn of a timer, in the order of time. All simulated threads share this module. */
const ticks: { incarnation: number; node: string | undefined; thread: number }[] = []
let incarnations = 0
beforeEach(() => void (ticks.length = incarnations = 0))

const clock = behavior(import.meta, {
  name: 'clock',
  state: () => ({ incarnation: 0, count: 0 }),
  started(ctx, why) {
    if (why === 'moved') return
    ctx.state.incarnation = ++incarnations
    ctx.every(50, 'tick')
  },
  stopping() {},
  handlers: {
    tick(ctx) {
      const { node, thread } = environmentOf(ctx)
      ticks.push({ incarnation: ctx.state.incarnation, node, thread })
    },
    add: ctx => ++ctx.state.count,
    callAnother: (ctx): Promise<unknown> => groupOf(ctx).at('another').ask.add(),
  },
})
const tally = behavior(import.meta, {
  name: 'tally',
  state: (start: number) => start,
  handlers: { add: ctx => ++ctx.state },
})

/** Waits in virtual time, without sending anything, and returns the last tick of that time. */
async function lastTick(system: Simulation, ms: number): Promise<(typeof ticks)[number]> {
  await system.sleep(ms)
  const before = ticks.length
  await system.sleep(200)
  expect(ticks.length).toBeGreaterThan(before)
  return ticks.at(-1)!
}
function expectOneAtATime(): void {
  const order = ticks.map(({ incarnation }) => incarnation)
  expect(order).toEqual(order.toSorted((a, b) => a - b))
}
const otherThan = (cluster: SimulatedNodes, node: string | undefined): Simulation =>
  cluster.system(cluster.names.find(name => name !== node)!)

test('it starts without a message, and again after a stop or a lost thread; nothing is reported', async () => {
  const reported: unknown[] = []
  await simulate(1, async system => {
    for (const event of ['fault', 'deadLetter', 'spawnFailed'] satisfies (keyof Events)[])
      system.on(event, data => reported.push(data))
    const ref = await system.spawn(singleton(clock))
    expect([ref.id, (await lastTick(system, 300)).incarnation]).toEqual(['clock', 1])
    await ref.stop()
    const { incarnation, thread } = await lastTick(system, 1_200)
    expect([incarnation, reported]).toEqual([2, []])
    system.loseThread(thread)
    expect((await lastTick(system, 2_000)).incarnation).toBe(3)
    reported.length = 0
  })
  expect(reported).toEqual([])
  expectOneAtATime()
})

test('it does not start again while a close waits for other actors', async () => {
  await simulate(1, async system => {
    const reported: unknown[] = []
    for (const event of ['fault', 'deadLetter', 'spawnFailed'] as const) system.on(event, data => reported.push(data))
    const slow = { name: 'slow to stop', state: () => 0, stopping: () => system.sleep(3_000), handlers: {} }
    await system.spawn(behavior(import.meta, slow))
    await system.spawn(singleton(clock))
    await lastTick(system, 300)
    await system.close()
    expect([incarnations, reported]).toEqual([1, []])
  })
})

test('all nodes get the same actor, which keeps its state when its node leaves', async () => {
  await simulateNodes(1, async cluster => {
    const refs = await Promise.all(cluster.names.map(name => cluster.system(name).spawn(singleton(clock))))
    expect((await Promise.all(refs.map(ref => ref.ask.add()))).toSorted((a, b) => a - b)).toEqual([1, 2, 3])
    const { node } = await lastTick(cluster.system('a'), 100)
    await cluster.leave(node!)
    const system = otherThan(cluster, node)
    expect((await lastTick(system, 100)).node).not.toBe(node)
    expect([incarnations, await (await system.spawn(singleton(clock))).ask.add()]).toEqual([1, 4])
  })
})

test('it comes back by itself and never runs twice, whenever a node is killed or cut off', async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    ticks.length = 0
    await simulateNodes(
      seed,
      async cluster => {
        const living = [...cluster.names]
        // only one node opens it, and that one may be lost, too
        await cluster.system('b').spawn(singleton(clock))
        for (let round = 0; round < 2; round++) {
          const system = cluster.system(living[0]!)
          await system.sleep(system.random() ** 3 * 600)
          const chosen = living[Math.floor(system.random() * living.length)]!
          const running = ticks.at(-1)?.node ?? ''
          const victim = living.includes(running) && system.random() < 0.7 ? running : chosen
          living.splice(living.indexOf(victim), 1)
          if (system.random() < 0.5) cluster.kill(victim)
          else await cluster.expel(victim)
        }
        expect(living).toContain((await lastTick(cluster.system(living[0]!), 3_000)).node)
        expectOneAtATime()
      },
      { nodes: 5 },
    )
  }
})

test('a replicated singleton keeps its state when a node is killed', async () => {
  await simulateNodes(1, async cluster => {
    const what = singleton(replicated(tally, { durable: false }), { init: 10, name: 'total' })
    const [a, b] = [await cluster.system('a').spawn(what), await cluster.system('b').spawn(what)]
    expect([a.id, await a.ask.add()]).toEqual(['total', 11])
    cluster.kill('a')
    expect(await b.ask.add()).toBe(12)
  })
})

test('a persistent singleton comes back by itself with its state when its node is killed', async () => {
  await simulateNodes(1, async cluster => {
    const refs = await Promise.all(cluster.names.map(name => cluster.system(name).spawn(singleton(persistent(clock)))))
    expect([refs[0]!.id, await refs[0]!.ask.add()]).toEqual(['clock', 1])
    const { node } = await lastTick(cluster.system('a'), 100)
    cluster.kill(node!)
    const { node: next, incarnation } = await lastTick(otherThan(cluster, node), 3_000)
    expect([next === node, incarnation]).toEqual([false, 2])
    expect(await refs[cluster.names.indexOf(next!)]!.ask.add()).toBe(2)
    expectOneAtATime()
  })
})

test('a door takes its ref', async () => {
  await simulate(1, async system => {
    const ref = await system.spawn(singleton(tally, { init: 4 }))
    const api = gateway(system as unknown as System, { tally: door(ref, { calls: ['add'], allow: anyone }) })
    const request = { method: 'POST', body: '[]', headers: { 'content-type': 'application/json' } }
    expect(await (await api.fetch(new Request('http://localhost/tally/add', request))).json()).toBe(5)
  })
})

test('mistakes are refused', async () => {
  const votes = behavior(import.meta, {
    name: 'votes',
    state: () => mergeable({ yes: counter() }),
    handlers: { vote: (_ctx: Context) => {} },
  })
  expect(() => singleton(available(votes))).toThrow('runs on several nodes at once')
  expect(() => singleton(sharded(clock) as never)).toThrow(InvalidCall)
  expect(() => singleton(clock, { shards: 2 } as never)).toThrow("'shards'")
  await simulate(1, async system => {
    await expect(system.spawn(singleton(clock), { name: 'x' })).rejects.toThrow('singleton(…, { name })')
    const ref = await system.spawn(singleton(clock))
    await expect(system.spawn(sharded(clock, { shards: 1 }))).rejects.toThrow("exists, as a singleton of 'clock'")
    await system.spawn(sharded(tally, { shards: 1, init: 0 }))
    await expect(system.spawn(singleton(tally, { init: 0 }))).rejects.toThrow('exists, as a sharded group')
    await ref.ask.add()
    expect(incarnations).toBe(1)
    await expect(ref.ask.callAnother()).rejects.toThrow('it has no other keys')
  })
})

test.each([5, 41])('a close that overtakes the start of a singleton reports no fault: seed %i', seed =>
  simulate(
    seed,
    async sim => {
      const faults: string[] = []
      sim.on('fault', ({ error }) => faults.push(String(error)))
      await sim.spawn(singleton(clock))
      if (seed === 41) await sim.sleep(0.2)
      await sim.close({ drain: false })
      expect(faults).toEqual([])
    },
    { threads: 2 },
  ),
)
