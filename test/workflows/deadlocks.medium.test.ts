// Runs that wait for each other, and runs that only seem to.
import { queueOf, workflow } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { type Ctx, deployed, job } from './scripted.ts'
import { inWorld, type World } from './simulated.ts'

test('parents that hold all permits are reported, and let their children through', () =>
  inWorld(async ({ run, logs }) => {
    deployed.limit = { concurrency: 2 }
    deployed.job = async ctx => {
      await ctx.sleep(100)
      return ctx.key.length > 1 ? ctx.key : await ctx.child(job, undefined, { key: `${ctx.key}1` })
    }
    const results = Array.from('abc', key => run(key).with({ deadline: 9_000 }).ask.run())
    expect(await Promise.all(results)).toEqual(['a1', 'b1', 'c1'])
    expect(logs[0]).toMatch(/stuck: deadlock: it waits for job\/.1, which waits for the limit 'job', .*another name/)
  }))

test('a cycle of children is stuck until one is cancelled, and a run that waits for it is not', () =>
  inWorld(async ({ run, sleep, logs }) => {
    const next: Record<string, string> = { y: 'x', x: 'a', a: 'b', b: 'c', c: 'd', d: 'e', e: 'f', f: 'a' }
    deployed.job = ctx => ctx.child(job, undefined, { key: next[ctx.key] })
    await run('y').ask.start()
    await sleep(70_000)
    expect(logs[0]).toMatch(/^job\/[a-f] is stuck: deadlock.* 1 more, which waits for this run; cancel one/)
    expect(await run('x').ask.status()).toMatchObject({ status: 'running' })
    await run(logs[0]![4]).ask.cancel()
    await expect(run('y').with({ deadline: 9_000 }).ask.result()).rejects.toMatchObject({ code: 'child-cancelled' })
  }))

test("a step that waits for its own run's permit is reported, and goes on when the code is mended", () =>
  inWorld(async ({ run, sleep }) => {
    let limit = (deployed.limit = { name: 'api', concurrency: 1 })
    deployed.job = ctx => ctx.step('call', () => 1, { limit })
    await run().ask.start()
    await sleep(2_000)
    expect((await run().ask.status()).why).toContain("it waits for the limit 'api', which waits for this run")
    limit = { ...limit, name: 'calls' }
    expect(await run().with({ deadline: 62_000 }).ask.result()).toBe(1)
  }))

test('a deadlock is found behind many finished steps', () =>
  inWorld(async ({ run, sleep }) => {
    const limit = (deployed.limit = { name: 'api', concurrency: 1 })
    deployed.job = ctx =>
      Promise.all([ctx.step('call', () => 1, { limit }), ...Array.from({ length: 100 }, () => ctx.sleep(1))])
    await run().ask.start()
    await sleep(3_000)
    expect((await run().ask.status()).why).toContain('deadlock')
  }))

test.for([600, 700, 800])('a run that is cancelled %i ms into the search for its deadlock is not reported', ms =>
  inWorld(async ({ sim, run, sleep, logs }) => {
    const limit = (deployed.limit = { name: 'api', concurrency: 1 })
    deployed.job = ctx => ctx.step('call', () => 1, { limit })
    // The first call of a handler on a thread would wait for the store.
    await run().ask.cancel()
    await run().ask.start()
    await sleep(900)
    sim.store.delay = 100
    await sleep(ms)
    await run().ask.cancel()
    await sleep(3_000)
    expect([(await run().ask.status()).status, logs]).toEqual(['cancelled', []])
  }),
)

const others: Record<string, (ctx: Ctx, world: World) => Promise<unknown>> = {
  'another holder sleeps': ctx => ctx.sleep(9_000),
  'another holder works': (ctx, { sleep }) => ctx.step('work', () => sleep(9_000)),
  'a permit is free in a paused queue': (ctx, { jobs }) => ctx.step('pause', () => queueOf(jobs).pause()),
}

test.for(Object.keys(others))('it is no deadlock while %s', name =>
  inWorld(async world => {
    deployed.limit = { concurrency: 2 }
    deployed.job = ctx => (ctx.key === 'a' ? ctx.sleep(200).then(() => ctx.child(job)) : others[name]!(ctx, world))
    for (const key of 'ab') await world.run(key).ask.start()
    await world.sleep(3_000)
    expect([await queueOf(world.jobs).status(), world.logs]).toMatchObject([{ waiting: 1 }, []])
  }),
)

test('it is no deadlock while the last permit is on its way to the child', () =>
  inWorld(async world => {
    const limit = (deployed.limit = { name: 'shared', group: 'job', concurrency: 2 })
    const guest = workflow(import.meta, { name: 'guest', limit, run: async () => 'through' })
    const spawnGuests = (): Promise<unknown> => world.sim.spawn(sharded(guest, { shards: 1 }))
    deployed.job = ctx => ctx.step('pause', () => queueOf(world.jobs, 'shared').pause()).then(() => ctx.child(guest))
    await spawnGuests()
    await world.run().ask.start()
    await world.sleep(500)
    // the child's group is not there to take the grant
    await world.crash()
    await queueOf(world.jobs, 'shared').resume()
    await world.run().ask.signal('wakes the run')
    await world.sleep(3_000)
    expect(await world.run().ask.status()).toMatchObject({ status: 'running' })
    await spawnGuests()
    expect(await world.run().ask.result()).toBe('through')
  }))
