// Keys that move while they wait for the store. One whose move fails stays where it is, and must serve again.
import { thread } from '@troupe/actors'
import { environmentOf } from '@troupe/actors/hosting'
import { rows } from '@troupe/actors/persistent'
import { expect, test } from 'vitest'
import { shardCoordinator } from '../../src/sharding/shard-coordinator.ts'
import { type Ctx, outcome, run, script, type World } from './script.ts'

function failToMove(_ctx: Ctx, why: string): void {
  if (why === 'moved') throw new Error('broken')
}

test.each([
  ['waits for the store beyond the limit of a turn', {}, 32_000],
  ['throws while a commit waits', { stopping: failToMove }, 2_000],
])('a key serves again after a move whose last hook %s', async (_how, hooks, outageMs) => {
  await run(script({ thread: ctx => environmentOf(ctx).thread }, hooks), async ({ sim, a }) => {
    await a.ask.add(1)
    const elsewhere = thread((await a.ask.thread()) === 1 ? 2 : 1)
    const { routers } = await (await sim.lookup(shardCoordinator, 'script'))!.ask.table(0)
    sim.store.isDown = true
    a.tell.add(1)
    await sim.sleep(100)
    await Promise.all(routers.map(shard => shard.move(elsewhere)))
    await sim.sleep(outageMs)
    sim.store.isDown = false
    await sim.sleep(2_000)
    expect(await outcome(a.ask.add(1))).toBe(3)
  })
})

test.each(['moves', 'stops'])('a persistent key that %s during a long outage of the store waits without a fault', how =>
  run(script({ thread: ctx => environmentOf(ctx).thread }), async ({ sim, a, faults }) => {
    await a.ask.add(1)
    const elsewhere = thread((await a.ask.thread()) === 1 ? 2 : 1)
    const { routers } = await (await sim.lookup(shardCoordinator, 'script'))!.ask.table(0)
    sim.store.isDown = true
    a.tell.add(1)
    await sim.sleep(100)
    void (how === 'moves' ? Promise.all(routers.map(shard => shard.move(elsewhere))) : a.stop()).catch(() => {})
    await sim.sleep(100_000)
    sim.store.isDown = false
    await sim.sleep(5_000)
    expect([await outcome(a.ask.add(1)), faults]).toEqual([3, []])
  }),
)

test.each([
  [10_000, []],
  [20_000, [expect.stringContaining('started')]],
])('the turn limit counts two waits of %i ms in a started hook, but not its wait for the store', (ms, expected) => {
  let world: World
  const started = async (ctx: Ctx): Promise<void> => {
    await world.sim.sleep(ms)
    world.sim.store.isDown = true
    await rows(ctx, 'table').get('settings')
    await world.sim.sleep(ms)
  }
  return run(script({}, { started }), async opened => {
    const { sim, a, faults } = (world = opened)
    void outcome(a.with({ deadline: 200_000 }).ask.add(1))
    await sim.sleep(100_000)
    sim.store.isDown = false
    await sim.sleep(25_000)
    expect(faults).toEqual(expected)
  })
})

test('a key that moves while its claim is on the way does not fence its next thread', () =>
  run(script({ thread: ctx => environmentOf(ctx).thread }), async ({ sim, a }) => {
    await a.ask.add(1)
    const elsewhere = thread((await a.ask.thread()) === 1 ? 2 : 1)
    const { routers } = await (await sim.lookup(shardCoordinator, 'script'))!.ask.table(0)
    await sim.sleep(180_000)
    sim.store.delay = 2_000
    const waiting = a.ask.add(1)
    await sim.sleep(100)
    sim.store.delay = 0
    await Promise.all(routers.map(shard => shard.move(elsewhere)))
    expect([await waiting, await a.ask.thread()]).toEqual([2, elsewhere.thread])
    await sim.sleep(2_000)
    expect(await outcome(a.ask.add(1))).toBe(3)
  }))
