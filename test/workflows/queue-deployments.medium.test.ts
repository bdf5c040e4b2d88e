// A backlog under other code: another limit, an older version, another `keep`.
import { refusal } from '@troupe/actors'
import { keysOf, type Limit, queueOf, workflow } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { deployed, isStuck } from './scripted.ts'
import { Gauge, inWorld, type World } from './simulated.ts'

const Declined = refusal('declined')
const HOURLY = { rate: { count: 1, per: 3_600_000 } }

async function redeploy(world: World): Promise<void> {
  await world.sim.close()
  await world.restart(10)
}

describe.for(['run', 'step'])('the backlog of a %s limit', kind => {
  function deploy(world: World, limit: Limit | undefined): Gauge {
    const gauge = new Gauge()
    deployed.limit = kind === 'run' ? limit : undefined
    deployed.job = ctx => ctx.step('work', () => gauge.measure(world, 1_000), kind === 'run' ? {} : { limit })
    return gauge
  }

  test.for([
    ['raised', { concurrency: 2 }, 2],
    ['renamed', { name: 'other', concurrency: 2 }, 2],
    ['removed', undefined, 3],
  ] as const)('goes on at once when that is %s', ([, limit, peak]) =>
    inWorld(async world => {
      deploy(world, HOURLY)
      await world.run().ask.run()
      for (const key of 'bcd') await world.run(key).ask.start('a long input '.repeat(50))
      await world.sleep(100)
      const gauge = deploy(world, limit)
      await redeploy(world)
      await world.sleep(3_000)
      expect([gauge.starts.length, gauge.peak]).toEqual([3, peak])
    }),
  )

  test('follows the code while it is paused', () =>
    inWorld(async world => {
      deploy(world, { name: 'q', concurrency: 1 })
      await queueOf(world.jobs, 'q').pause()
      for (const key of 'ab') await world.run(key).ask.start()
      await world.sleep(100)
      const gauge = deploy(world, undefined)
      await redeploy(world)
      await world.sleep(3_000)
      expect(gauge.starts).toHaveLength(2)
    }))

  test('gives no precedence to the one that reports the new numbers', () =>
    inWorld(async world => {
      deploy(world, HOURLY)
      await world.run().ask.run()
      await world.run('b').ask.start()
      const gauge = deploy(world, { rate: { count: 1, per: 5_000 }, priority: 1 })
      await redeploy(world)
      await world.sleep(3_000)
      await world.run('urgent').ask.run()
      expect(gauge.starts).toHaveLength(1)
    }))

  test.for([
    ['lowered', 3, false],
    ['rolled back', 1, true],
  ] as const)('never exceeds one that is %s', ([, first, isRestarted]) =>
    inWorld(async world => {
      await queueOf(world.jobs, 'q').pause()
      for (const key of 'abc') {
        deploy(world, { name: 'q', concurrency: key === 'c' ? 3 : first })
        await world.run(key).ask.start()
      }
      await world.sleep(2_000)
      const gauge = deploy(world, { name: 'q', concurrency: 1 })
      if (isRestarted) await redeploy(world)
      await queueOf(world.jobs, 'q').resume()
      await world.sleep(4_000)
      expect([gauge.starts.length, gauge.peak]).toEqual([3, 1])
    }),
  )
})

test('the latest request of the same code counts for those that wait', () =>
  inWorld(async world => {
    const gauge = new Gauge()
    deployed.job = (ctx, concurrency) => ctx.step('work', () => gauge.measure(world, 900), { limit: { concurrency } })
    for (const key of 'abc') await world.run(key).ask.start(key === 'c' ? 3 : 1)
    await world.sleep(500)
    expect(gauge.active).toBe(3)
  }))

test.for([{ concurrency: 4 }, undefined])(
  "runs that have failed or got stuck under %o go on under today's limit",
  old =>
    inWorld(async world => {
      const { run, reach, sleep } = world
      const gauge = new Gauge()
      deployed.limit = old
      deployed.job = async ctx => {
        await ctx.sleep(1)
        throw ctx.key === 'stuck' ? new Error('mistake') : Declined()
      }
      for (const key of ['failed', 'stuck']) await run(key).ask.start()
      await reach(isStuck, 'stuck')
      deployed.limit = { concurrency: 1 }
      deployed.job = ctx => ctx.sleep(1).then(() => ctx.step('work', () => gauge.measure(world, 1_000)))
      for (const key of 'ab') await run(key).ask.start()
      for (const key of ['failed', 'stuck']) await run(key).ask.retry()
      await sleep(5_000)
      expect([gauge.starts.length, gauge.peak]).toEqual([4, 1])
    }),
)

test('a limit whose name is different each time lets its run begin', () =>
  inWorld(async ({ sim }) => {
    const limit = (): Limit => ({ name: `${sim.random()}`, concurrency: 1 })
    const runs = await sim.spawn(
      sharded(workflow(import.meta, { name: 'any', limit, run: async () => 1 }), { shards: 1 }),
    )
    expect(await runs.at('a').ask.run()).toBe(1)
  }))

test('after a rollback, newer runs free their permits, can be ended, and go on under their version', () =>
  inWorld(async world => {
    const release = (version: number) => {
      const flow = workflow(import.meta, {
        name: 'mail',
        version,
        limit: { concurrency: 2 },
        run: (ctx, ms: number) => ctx.sleep(ms),
      })
      return world.sim.spawn(sharded(flow, { shards: 1 }))
    }
    let mails = await release(2)
    for (const key of 'abcd') await mails.at(key).ask.start(key < 'c' ? 30_000 : 0)
    await world.sleep(3_000)
    await redeploy(world)
    mails = await release(1)
    await mails.at('e').ask.run(0)
    await world.sleep(100) // with the second permit, it may have overtaken d
    const statuses = async () => (await Array.fromAsync(keysOf(mails))).map(({ status }) => status).join(' ')
    expect(await statuses()).toBe('stuck stuck stuck stuck done')
    await mails.at('a').ask.terminate()
    await mails.at('c').ask.cancel()
    await world.sleep(100)
    expect(await statuses()).toBe('cancelled stuck cancelled stuck done')
    await world.crash(60_000)
    mails = await release(2)
    await world.sleep(3_000)
    expect(await statuses()).toBe('cancelled done cancelled done done')
  }))

test("an ended run stays for today's keep, counted from its end", () =>
  inWorld(async world => {
    const release = (keep: number) =>
      world.sim.spawn(sharded(workflow(import.meta, { name: 'pay', keep, run: async () => {} }), { shards: 1 }))
    await (await release(3_000)).at('a').ask.run()
    await redeploy(world)
    const runs = await release(9_000)
    await world.sleep(8_000)
    expect(await Array.fromAsync(keysOf(runs))).toHaveLength(1)
    await world.sleep(2_000)
    expect(await Array.fromAsync(keysOf(runs))).toEqual([])
  }))
