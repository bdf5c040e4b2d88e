// Limits under crashes at random commits: they are never exceeded, every run ends, and no permit leaks.
//
// SEEDS=500 searches for longer.
import { keysOf } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { deployed, part } from './scripted.ts'
import { Gauge, inWorld } from './simulated.ts'

const SEEDS = Math.ceil(Number(process.env['SEEDS'] ?? 24) / 6)
const RUNS = 12

test.each(Array.from({ length: SEEDS }, (_, seed) => seed + 1))('seed %i', seed =>
  inWorld(async world => {
    const [calls, runs] = [new Gauge(), new Gauge()]
    const limit = { concurrency: 3, rate: { count: 5, per: 1_000 } }
    deployed.limit = { concurrency: 4 }
    deployed.part = ctx =>
      ctx.step(
        'call',
        async () => {
          await calls.measure(world, world.sim.random() * 600)
          if (world.sim.random() < 0.2) throw new Error('down')
        },
        { limit, attempts: Infinity, undo: () => calls.measure(world, 10) },
      )
    deployed.job = async ctx => {
      await ctx.step('own', () => runs.measure(world, 300))
      await Promise.all([ctx.child(part), ctx.child(part)])
    }
    const keys = Array.from({ length: RUNS }, (_, n) => `k${n}`)
    for (const key of keys) await world.run(key).ask.start()
    for (let crashes = 0; crashes < 6; crashes++) {
      void world
        .run(keys[Math.floor(world.sim.random() * RUNS)])
        .ask.cancel()
        .catch(() => {})
      const crashed = world.sim.store.crashAt(
        1 + Math.floor(world.sim.random() * 25),
        world.sim.random() < 0.5 ? 'before' : 'after',
      )
      await crashed
      calls.active = runs.active = 0
      await world.restart()
    }
    await Promise.allSettled(keys.map(key => world.run(key).ask.result()))
    const statuses = (await Array.fromAsync(keysOf(world.jobs))).map(({ status }) => status)
    expect(statuses.filter(status => status === 'done' || status === 'cancelled')).toHaveLength(RUNS)
    expect(calls.peak).toBeLessThanOrEqual(3)
    expect(calls.densest(999)).toBeLessThanOrEqual(5)
    expect(runs.peak).toBeLessThanOrEqual(4)
    // a limiter is deleted only when nobody holds or awaits one of its permits
    await world.sleep(150_000)
    const parts = await world.sim.spawn(sharded(part, { shards: 2 }))
    for (const group of [world.jobs, parts])
      expect(await Array.fromAsync(keysOf(group, { status: '~limit' }))).toEqual([])
  }, seed),
)
