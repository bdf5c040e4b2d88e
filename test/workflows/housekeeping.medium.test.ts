// What a run writes, leaves behind and keeps in memory, beside its result.
import { refusal } from '@troupe/actors'
import { queueOf } from '@troupe/actors/persistent'
import { describe, expect, test, vi } from 'vitest'
import { Changes } from '../../packages/actors/test/fixtures/internals.ts'
import { storeOf } from '../../packages/actors/test/fixtures/store-access.ts'
import { act, type Ctx, deployed, done, isStuck, part } from './scripted.ts'
import { aborted, inWorld, type World } from './simulated.ts'

const DAY = 86_400_000
const No = refusal('no')
const limit = { concurrency: 1 }
const fail = (): Promise<never> => Promise.reject(new Error('broken'))
const rowsOf = async ({ sim }: World, key = 'a'): Promise<string[]> =>
  (await storeOf(sim).rows({ group: 'job', key, limit: 100 })).items.map(([name]) => name)
const noticesOf = async (world: World): Promise<string[]> =>
  (await rowsOf(world)).filter(name => name.startsWith('notice/'))

describe('600 calls are stored in commits of about 500 rows', () => {
  const many = (call: () => Promise<unknown>): Promise<unknown> => Promise.all(Array.from({ length: 600 }, call))
  async function largestCommitOf(body: (world: World) => Promise<void>): Promise<number> {
    using commits = vi.spyOn(Changes.prototype, 'toCommit')
    await inWorld(body)
    return Math.max(...commits.mock.contexts.map(changes => (changes as Changes).rows?.size ?? 0))
  }

  test('when they start and are terminated', async () => {
    const rows = await largestCommitOf(async ({ run, sleep }) => {
      deployed.job = ctx => many(() => ctx.sleep(DAY))
      await run().ask.start()
      await sleep(500)
      await run().ask.terminate()
      await expect(run().ask.result()).rejects.toMatchObject({ code: 'cancelled' })
    })
    expect(rows).toBeCloseTo(500, -1)
  })

  test('when they end and are retried', async () => {
    const rows = await largestCommitOf(async ({ run }) => {
      deployed.job = ctx => many(() => ctx.step('one', () => {})).then(() => ctx.step('last', fail, { attempts: 1 }))
      await expect(run().ask.run()).rejects.toThrow('broken')
      await run().ask.retry()
      await expect(run().ask.result()).rejects.toThrow('broken')
    })
    expect(rows).toBeCloseTo(500, -1)
  })

  test('when a failure cuts them off, and a retry makes them again', async () => {
    const rows = await largestCommitOf(async ({ run, sleep }) => {
      let pay: () => unknown = fail
      deployed.job = ctx => Promise.all([many(() => ctx.sleep(DAY)), ctx.step('pay', pay, { attempts: 1 })])
      await expect(run().ask.run()).rejects.toThrow('broken')
      pay = () => {}
      await run().ask.retry()
      await sleep(500)
      expect(await run().ask.timeline({ limit: 1_000 })).toHaveLength(601)
    })
    expect(rows).toBeCloseTo(500, -1)
  })

  test('when half as many children have ended while their parent was stuck', async () => {
    const rows = await largestCommitOf(async ({ run, reach, sleep }) => {
      const children = (ctx: Ctx): Promise<unknown[]> =>
        Promise.all(Array.from({ length: 300 }, () => ctx.child(part, undefined, { key: 'shared' })))
      deployed.part = ctx => ctx.sleep(2_000)
      deployed.job = ctx => Promise.all([children(ctx), ctx.sleep(500).then(fail)])
      await run().ask.start()
      await reach(isStuck)
      await sleep(3_000)
      deployed.job = ctx => Promise.all([children(ctx), ctx.sleep(500)])
      await run().ask.resume()
      await run().ask.result()
    })
    expect(rows).toBeCloseTo(500, -1)
  })
})

test('a step that is cancelled while its start is stored neither runs nor is undone', () =>
  inWorld(async ({ sim, run, sleep }) => {
    deployed.job = ctx => ctx.sleep(500).then(() => act(ctx, 'book'))
    // The first call of a handler on a thread would wait for the store.
    await run().ask.cancel()
    await run().ask.start()
    sim.store.delay = 400
    await sleep(600)
    await run().ask.cancel()
    await expect(run().ask.result()).rejects.toMatchObject({ code: 'cancelled' })
    expect(done).toEqual([])
  }))

test('a run that undoes its steps says why, and cannot be cancelled any more', () =>
  inWorld(async ({ run, sleep }) => {
    deployed.job = ctx => ctx.step('book', () => {}, { undo: () => sleep(900) }).then(() => Promise.reject(No()))
    await run().ask.start()
    await sleep(300)
    expect(await run().ask.status()).toMatchObject({ status: 'running', why: No().message })
    expect(await run().ask.cancel()).toBe(false)
  }))

test('a cancel can be repeated after the end', () =>
  inWorld(async ({ run, sleep }) => {
    deployed.job = ctx => ctx.step('hang', ({ signal }) => aborted(signal))
    await run().ask.start()
    await run().ask.cancel()
    await sleep(300)
    expect(await run().ask.cancel()).toBe(true)
    expect(await run().ask.timeline()).toMatchObject([{ status: 'cancelled' }])
  }))

test('a step that waits for a permit frees its place when its run gets stuck, and takes a new one', () =>
  inWorld(async ({ jobs, run, reach, sleep }) => {
    const work = (ctx: Ctx): Promise<void> => ctx.step('work', () => sleep(3_000), { limit })
    deployed.job = ctx => Promise.all([work(ctx), ctx.key === 'a' && ctx.sleep(200).then(fail)])
    await run('holder').ask.start()
    await run().ask.start()
    await reach(isStuck)
    await sleep(200)
    expect(await queueOf(jobs, 'work').status()).toMatchObject({ active: 1, waiting: 0 })
    deployed.job = ctx => Promise.all([work(ctx), ctx.sleep(200)])
    await run().ask.resume()
    await run().ask.result()
    expect(await run().ask.timeline()).toMatchObject([{ status: 'done', attempts: 1 }, {}])
  }))

test.for([0, 20, 40])('a grant that meets a terminate after %i ms goes back, and leaves no row', ms =>
  inWorld(async world => {
    const { sim, jobs, run, sleep } = world
    deployed.job = ctx => ctx.step('work', ({ signal }) => aborted(signal), { limit })
    sim.store.delay = 10
    await run().ask.start()
    await sleep(ms)
    await run().ask.terminate()
    await sleep(500)
    expect(await queueOf(jobs, 'work').status()).toMatchObject({ active: 0, waiting: 0 })
    expect(await rowsOf(world)).toHaveLength(2)
  }),
)

test('a grant that comes while a run is about to get stuck goes back, and leaves no row', () =>
  inWorld(async world => {
    const { jobs, run, reach, sleep } = world
    const queue = queueOf(jobs, 'work')
    deployed.job = ctx =>
      Promise.all([
        ctx.step('work', () => done.push('work'), { limit }),
        ctx.step('slow', () => sleep(2_000)),
        ctx.sleep(200).then(fail),
      ])
    await queue.pause()
    await run().ask.start()
    await sleep(1_000)
    await queue.resume()
    await reach(isStuck)
    await sleep(200)
    expect([done, await noticesOf(world), await queue.status()]).toMatchObject([[], [], { active: 0, waiting: 0 }])
  }))

test('a grant for a step that loses its race at the same moment goes back, and leaves no row', () =>
  inWorld(async world => {
    const { sim, jobs, run, sleep } = world
    const queue = queueOf(jobs, 'work')
    deployed.job = ctx => Promise.race([ctx.step('work', () => done.push('work'), { limit }), ctx.receive('skip')])
    await queue.pause()
    await run().ask.start()
    await sleep(3_000)
    // both reach the run while it is read from the store
    sim.store.delay = 100
    await queue.resume()
    await run().ask.signal('skip')
    await sleep(3_000)
    expect([done, await noticesOf(world), await queue.status()]).toMatchObject([[], [], { active: 0, waiting: 0 }])
  }))

test('a run that is stopped while its journal is read logs its first line once', () =>
  inWorld(async ({ sim, run, sleep, logs }) => {
    deployed.job = ctx => (ctx.log.warn('top'), ctx.receive('go'))
    await run().ask.signal('go')
    sim.store.delay = 100
    await run().ask.start()
    await run().stop()
    await sleep(3_000)
    expect([(await run().ask.status()).status, logs]).toEqual(['done', ['top']])
  }))

test('terminate cancels a child', () =>
  inWorld(async ({ run, sleep }) => {
    deployed.part = ctx => act(ctx, 'book').then(() => ctx.sleep(DAY))
    deployed.job = ctx => ctx.child(part)
    await run().ask.start()
    await sleep(300)
    await run().ask.terminate()
    await sleep(300)
    expect(done).toEqual(['book', 'undo book'])
  }))

test('a run that is in memory is not replayed for a signal, and one that has waited is', () =>
  inWorld(async ({ run, sleep }) => {
    deployed.job = async ctx => {
      for (done.push('top'); ;) await ctx.receive('go')
    }
    await run().ask.start()
    await run().ask.signal('go')
    await sleep(3_000)
    expect(done).toEqual(['top'])
    await run().ask.signal('go')
    await sleep(300)
    expect(done).toEqual(['top', 'top'])
  }))

test('a branch that uses ctx after the end does not hinder the undo', () =>
  inWorld(async ({ run, sleep }) => {
    deployed.job = async ctx => {
      await ctx.step('book', () => {}, { undo: () => sleep(500) })
      void sleep(200).then(() => act(ctx, 'late'))
      throw No()
    }
    await run().ask.start()
    await sleep(1_000)
    expect([(await run().ask.status()).status, done]).toEqual(['failed', []])
  }))

test('a run that is stuck on a foreign await can be cancelled', () =>
  inWorld(async ({ run, reach, sleep }) => {
    deployed.job = ctx => act(ctx, 'book').then(() => new Promise(() => {}))
    await run().ask.start()
    await reach(isStuck)
    await run().ask.cancel()
    await sleep(300)
    expect(done).toEqual(['book', 'undo book'])
  }))
