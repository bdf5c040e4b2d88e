// Limits on steps and runs, in simulated time. limits.simulation.test.ts adds crashes at random moments.
import { keysOf } from '@troupe/actors/persistent'
import { expect, test } from 'vitest'
import { storeOf } from '../../packages/actors/test/fixtures/store-access.ts'
import { deployed, done, isStuck, part } from './scripted.ts'
import { aborted, Gauge, inWorld } from './simulated.ts'

const keys = (count: number): string[] => Array.from({ length: count }, (_, n) => `k${n}`)

test('a backlog of runs goes through its limit in order, and is listed as queued', () =>
  inWorld(async world => {
    const gauge = new Gauge()
    deployed.limit = { concurrency: 3 }
    deployed.job = ctx => (
      done.push(ctx.key),
      ctx.step('work', () => gauge.measure(world, ctx.key < 'k3' && ctx.key.length === 2 ? 9_000 : 50))
    )
    for (const key of keys(50)) await world.run(key).ask.start()
    expect((await Array.fromAsync(keysOf(world.jobs, { status: 'queued' }))).length).toBe(47)
    expect((await Array.fromAsync(keysOf(world.jobs))).length).toBe(50)
    await Promise.all(keys(50).map(key => world.run(key).ask.result()))
    expect([gauge.peak, done.length]).toEqual([3, 50])
    expect(done.every((key, at) => Math.abs(Number(key.slice(1)) - at) <= 3)).toBe(true)
  }))

test('a rate holds in every window, and long steps do not lower it', () =>
  inWorld(async world => {
    const gauge = new Gauge()
    const limit = { rate: { count: 10, per: 1_000 } }
    deployed.job = ctx =>
      Promise.all(keys(50).map(() => ctx.step('call', () => gauge.measure(world, 5_000), { limit })))
    await world.run().ask.run()
    expect(gauge.densest(999)).toBe(10)
    expect(gauge.starts.at(-1)! - gauge.starts[0]!).toBeLessThan(4_600)
  }))

test('a rate counts runs that end without a step', () =>
  inWorld(async ({ run, sleep }) => {
    deployed.limit = { rate: { count: 2, per: 1_000 } }
    deployed.job = async ctx => done.push(ctx.key)
    for (const key of keys(5)) await run(key).ask.start()
    await sleep(500)
    expect(done.toSorted()).toEqual(['k0', 'k1'])
  }))

test('limits are apart by name, and two workflows can share one', () =>
  inWorld(async world => {
    const gauges = { ann: new Gauge(), bob: new Gauge(), all: new Gauge() }
    deployed.part = (ctx, name: 'ann' | 'bob') =>
      ctx.step('call', () => Promise.all([gauges[name], gauges.all].map(gauge => gauge.measure(world, 500))), {
        limit: { name, concurrency: 1, group: 'job' },
      })
    deployed.job = (ctx, name) => Promise.all([deployed.part(ctx, name), ctx.child(part, name)])
    await Promise.all(['ann', 'bob'].map(name => world.run(name).ask.run(name)))
    expect(Object.values(gauges).map(({ peak }) => peak)).toEqual([1, 1, 2])
  }))

test('a permit comes back however its holder or waiter ends', () =>
  inWorld(async ({ run, reach, sleep }) => {
    const limit = { concurrency: 1 }
    deployed.job = async (ctx, how: string) => {
      const options = {
        limit,
        attempts: how === 'retries' ? 2 : 1,
        backoff: { first: 3e6, longest: 3e6 },
        deadline: how === 'hangs' ? 100 : 3e6,
      }
      const step = ctx.step(
        'work',
        ({ signal }) => {
          done.push(how)
          if (how === 'retries') throw new Error('down')
          if (how === 'throws') return sleep(700)
          return how === 'works' ? 1 : how === 'is unstorable' ? Symbol() : aborted(signal)
        },
        options,
      )
      await Promise.race([step, ...(how.startsWith('loses') || how === 'throws' ? [ctx.sleep(500)] : [])])
      if (how === 'throws') throw new Error('mistake')
    }
    const ways = ['hangs', 'retries', 'is unstorable', 'loses', 'throws', 'is cancelled', 'is terminated']
    for (const how of ways) {
      await run(how).ask.start(how)
      await reach(() => done.includes(how))
      await run(`waiter ${how}`).ask.start('leaves the queue')
      await run(`waiter ${how}`).ask.cancel()
      if (how === 'is cancelled') await run(how).ask.cancel()
      if (how === 'is terminated') await run(how).ask.terminate()
      await sleep(1_000)
    }
    await run('last').with({ deadline: 1_000 }).ask.run('works')
    expect(done.filter(how => how !== 'leaves the queue')).toEqual([...ways, 'works'])
  }))

test('a stuck run gives up its place, and queues again', () =>
  inWorld(async ({ run, reach }) => {
    let isMended = false
    deployed.limit = { concurrency: 1 }
    deployed.job = async ctx => {
      if (ctx.key === 'a' && !isMended) throw new Error('mistake')
      return ctx.key === 'a' ? await ctx.step('work', () => 1) : await ctx.receive('go')
    }
    for (const key of ['a', 'b', 'c']) await run(key).ask.start()
    await reach(isStuck)
    isMended = true
    await run().ask.resume()
    await reach(({ status }) => status === 'queued')
    expect(await run('c').ask.cancel()).toBe(true)
    await run('b').ask.signal('go')
    expect(await run().ask.result()).toBe(1)
  }))

test("a limiter's key is no run, and an idle limiter is deleted", () =>
  inWorld(async ({ jobs, run, sleep }) => {
    deployed.limit = { concurrency: 1 }
    deployed.job = async () => 1
    await run().ask.run()
    await expect(run('~limit/job').ask.start()).rejects.toMatchObject({ code: 'reserved-key' })
    const limiters = (): Promise<unknown[]> => Array.fromAsync(keysOf(jobs, { status: '~limit' }))
    expect(await limiters()).toHaveLength(1)
    await sleep(130_000)
    expect([await limiters(), await run('b').ask.run()]).toEqual([[], 1])
  }))

test('a permit comes back if an operator deletes the run that holds it', () =>
  inWorld(async ({ sim, run, sleep }) => {
    deployed.limit = { concurrency: 1 }
    deployed.job = async ctx => (ctx.key === 'a' ? await ctx.receive('never') : 'through')
    await run().ask.start()
    await sleep(5_000)
    const key = { group: 'job', key: 'a' }
    const { epoch } = (await storeOf(sim).send({ kind: 'claim', ...key })) as { epoch: number }
    await storeOf(sim).send({ kind: 'commit', ...key, epoch, forget: true })
    expect(await run('b').ask.run()).toBe('through')
  }))

test('runs that wait leave memory, and those that have ended too', () =>
  inWorld(async ({ sim, run, sleep }) => {
    deployed.limit = { concurrency: 2 }
    deployed.job = async ctx => (ctx.key === 'k0' ? undefined : await ctx.sleep(3e6))
    for (const key of keys(6)) await run(key).ask.start()
    await sleep(3_000)
    const epochs = (): Promise<unknown[]> =>
      Promise.all(keys(6).map(async key => (await storeOf(sim).peek({ group: 'job', key }))?.epoch))
    const before = await epochs()
    for (const key of keys(6)) await run(key).ask.status()
    // only an actor that starts claims its key
    expect((await epochs()).filter(epoch => before.includes(epoch))).toEqual([])
  }))
