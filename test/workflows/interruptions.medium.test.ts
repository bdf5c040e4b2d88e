// Runs that an operator, a deployment or the store interrupts, in simulated time.
import { keysOf, queueOf } from '@troupe/actors/persistent'
import { describe, expect, test } from 'vitest'
import { storeOf } from '../../packages/actors/test/fixtures/store-access.ts'
import { act, type Ctx, deployed, done, isStuck, job, part, waitsFor } from './scripted.ts'
import { aborted, inWorld, type World } from './simulated.ts'

const DAY = 86_400_000
const A = { group: 'job', key: 'a' }
const fail = (): Promise<never> => Promise.reject(new Error('broken'))
const statusOf = async ({ run }: World, key = 'a'): Promise<string> => (await run(key).ask.status()).status
const stepsOf = async ({ run }: World): Promise<string[]> =>
  (await run().ask.timeline()).map(({ name, kind, status }) => `${name || kind} ${status}`)
const hang = (ctx: Ctx): Promise<never> =>
  ctx.step('hang', ({ signal }) => (done.push('hang'), aborted(signal).finally(() => done.push('aborted'))))

describe('terminate', () => {
  test('aborts the running step, and neither cleans up nor undoes', () =>
    inWorld(async world => {
      const { run, sleep } = world
      deployed.job = async ctx => {
        await act(ctx, 'book')
        await hang(ctx).catch(() => act(ctx, 'clean'))
      }
      await run().ask.start()
      await sleep(100)
      expect(await run().ask.terminate()).toBe(true)
      await expect(run().ask.result()).rejects.toMatchObject({ code: 'cancelled' })
      expect(done).toEqual(['book', 'hang', 'aborted'])
      expect(await stepsOf(world)).toEqual(['book done', 'hang abandoned'])
      expect(await run().ask.terminate()).toBe(true)
    }))

  test('and resume leave a run alone that is new or done', () =>
    inWorld(async ({ run }) => {
      deployed.job = async () => 7
      expect([await run().ask.terminate(), await run().ask.resume()]).toEqual([false, false])
      expect(await run().ask.run()).toBe(7)
      expect([await run().ask.terminate(), await run().ask.resume()]).toEqual([false, false])
    }))

  test('ends many open calls in few commits', () =>
    inWorld(async ({ sim, run, sleep }) => {
      deployed.job = ctx => Promise.all(Array.from({ length: 30 }, () => ctx.sleep(DAY)))
      await run().ask.start()
      const before = sim.store.commits
      await run().ask.terminate()
      await sleep(1_000)
      expect(sim.store.commits - before).toBeLessThan(4)
    }))

  test('closes all open calls, though its actor is stopped between two commits', () =>
    inWorld(async world => {
      const { sim, run, sleep } = world
      deployed.job = ctx => Promise.all(Array.from({ length: 600 }, () => ctx.sleep(DAY)))
      await run().ask.terminate()
      await run().ask.start()
      await sleep(500)
      sim.store.delay = 4_000
      await Promise.all([run().ask.terminate(), sleep(100).then(() => run().stop())])
      sim.store.delay = 0
      await expect(run().ask.result()).rejects.toMatchObject({ code: 'cancelled' })
      expect(await run().ask.timeline({ after: 599 })).toMatchObject([{ status: 'abandoned' }])
    }))

  test('keeps a run from getting stuck while that gives back its many permits', () =>
    inWorld(async ({ sim, jobs, run, sleep, logs }) => {
      const pay = (ctx: Ctx): Promise<void> => ctx.step('pay', () => {}, { limit: { concurrency: 1 } })
      const bug = (ctx: Ctx): Promise<void> => ctx.step('check', () => sleep(900)).then(fail)
      deployed.job = ctx => Promise.all([bug(ctx), ...Array.from({ length: 500 }, () => pay(ctx))])
      await queueOf(jobs, 'pay').pause()
      await run().ask.terminate()
      await run().ask.start()
      await sleep(500)
      sim.store.delay = 500
      await sleep(600)
      await run().ask.terminate()
      await expect(run().ask.result()).rejects.toMatchObject({ code: 'cancelled' })
      expect(logs.filter(line => line.includes('stuck'))).toEqual([])
    }))

  test('ends a run that is stuck on a journal that cannot be read', () =>
    inWorld(async world => {
      const { sim, run, sleep, reach } = world
      deployed.job = ctx => ctx.receive('go')
      await run().ask.start()
      await sleep(5_000)
      const { epoch } = (await storeOf(sim).peek(A))!
      await storeOf(sim).send({ kind: 'commit', ...A, epoch, rows: [['input', '{"$unheard":1}']] })
      await run().ask.signal('go')
      expect((await reach(isStuck)).why).toContain('its journal cannot be read')
      await run().ask.terminate()
      await sleep(100)
      expect(await statusOf(world)).toBe('cancelled')
    }))
})

describe('cancel', () => {
  test('of a queued run runs none of its code', () =>
    inWorld(async ({ run }) => {
      deployed.limit = { concurrency: 1 }
      deployed.job = ctx => (done.push(ctx.key), ctx.receive('go'))
      for (const key of ['a', 'b']) await run(key).ask.start()
      await run('b').ask.cancel()
      await expect(run('b').ask.result()).rejects.toMatchObject({ code: 'cancelled' })
      expect(done).not.toContain('b')
    }))

  test('does not wait for a sleep that the cleanup has left behind', () =>
    inWorld(async world => {
      deployed.job = ctx => ctx.receive('go').catch(() => Promise.race([ctx.step('clean', () => {}), ctx.sleep(DAY)]))
      await world.run().ask.start()
      await world.run().ask.cancel()
      await world.sleep(500)
      expect(await stepsOf(world)).toEqual(['go cancelled', 'clean done', 'sleep abandoned'])
    }))

  test('shows the child of the run as cancelled', () =>
    inWorld(async world => {
      deployed.part = ctx => ctx.receive('go')
      deployed.job = ctx => ctx.child(part)
      await world.run().ask.start()
      await world.run().ask.cancel()
      await world.sleep(500)
      expect(await stepsOf(world)).toEqual(['part cancelled'])
    }))

  test('of a run that queues again after it was stuck does not wait for its turn, and frees its place', () =>
    inWorld(async world => {
      const { run, reach, sleep } = world
      deployed.limit = { concurrency: 1 }
      deployed.job = ctx => act(ctx, 'book').then(fail)
      await run().ask.start()
      await reach(isStuck)
      deployed.job = ctx => act(ctx, 'book').then(() => ctx.receive('go').catch(() => ctx.receive('cleaned')))
      await run('b').ask.start()
      await run().ask.resume()
      await reach(({ status }) => status === 'queued')
      await run('c').ask.start()
      await run().ask.cancel()
      await run('b').ask.signal('go')
      await sleep(500)
      expect([await statusOf(world), await statusOf(world, 'c')]).toEqual(['running', 'running'])
    }))

  test('of a stuck run starts nothing that mended code comes to', () =>
    inWorld(async ({ run, reach, sleep }) => {
      deployed.job = fail
      await run().ask.start()
      await reach(isStuck)
      deployed.part = ctx => act(ctx, 'ship')
      deployed.job = ctx => ctx.start(part)
      await run().ask.cancel()
      await sleep(500)
      expect(done).toEqual([])
    }))
})

describe('an orderly stop', () => {
  test('waits for a short step and no longer, and the run goes on right after the start', () =>
    inWorld(async world => {
      const { sim } = world
      deployed.job = async ctx => {
        await ctx.step('pay', () => (done.push('pay'), sim.sleep(500)))
        await act(ctx, 'ship')
      }
      await world.run().ask.start()
      await sim.sleep(50)
      const before = sim.now()
      await sim.close()
      expect(sim.now() - before).toBeLessThan(1_000)
      await world.restart()
      await world.sleep(1_000)
      expect(done).toEqual(['pay', 'ship'])
    }))
})

test('a back-off keeps its time through a crash', () =>
  inWorld(async ({ run, sleep, crash }) => {
    deployed.job = ctx => ctx.step('pay', () => (done.push('pay'), fail()), { backoff: { first: 20_000 } })
    await run().ask.start()
    await sleep(100)
    await crash()
    await run().ask.signal('wakes the run')
    await sleep(15_000)
    expect(done).toHaveLength(1)
    await sleep(10_000)
    expect(done).toHaveLength(2)
  }))

test('a run whose key another owner has claimed aborts its step, and starts none that it could not store', () =>
  inWorld(async ({ sim, run, sleep }) => {
    deployed.job = ctx => Promise.all([hang(ctx), ctx.step('wait', () => sleep(200)).then(() => act(ctx, 'ship'))])
    await run().ask.start()
    await storeOf(sim).send({ kind: 'claim', ...A })
    await sleep(300)
    expect(done).toEqual(['hang', 'aborted', 'hang'])
  }))

describe('a stuck run', () => {
  test('that waits for resume is not taken up by a signal or a restart', () =>
    inWorld(async ({ run, reach, sleep, crash }) => {
      deployed.job = ctx => ctx.step('pay', () => (done.push('pay'), fail))
      await run().ask.start()
      await reach(isStuck)
      await crash()
      await run().ask.signal('go')
      await sleep(120_000)
      expect(done).toEqual(['pay'])
    }))

  test('runs again, and has no reason any more, once its code is mended', () =>
    inWorld(async ({ run, reach, sleep }) => {
      deployed.job = async ctx => [await act(ctx, 'book'), await ctx.receive('a'), await ctx.receive('b')]
      const mended = deployed.job
      await run().ask.start()
      await sleep(5_000)
      deployed.job = fail
      await run().ask.signal('a')
      expect((await reach(isStuck)).why).toContain('its code has thrown Error: broken')
      deployed.job = ctx => act(ctx, 'book').then(fail)
      await run().ask.resume()
      await sleep(100)
      expect((await run().ask.status()).why).toContain('its code has thrown Error: broken')
      deployed.job = mended
      await run().ask.resume()
      await sleep(100)
      const { status, why } = await run().ask.status()
      expect([status, why]).toEqual(['running', undefined])
    }))

  test('whose undo fails for a long time is not taken for one that crashes', () =>
    inWorld(async ({ run, reach, sleep }) => {
      const undo = (): Promise<never> => (done.push('undo'), fail())
      deployed.job = ctx => ctx.step('book', () => {}, { undo, attempts: 1 }).then(() => ctx.receive('go'))
      await run().ask.start()
      await reach(waitsFor('receive'))
      await run().ask.cancel()
      await sleep(12.5 * 60_000)
      expect(done).toHaveLength(13)
    }))

  test('names the call that it had ended without, if new code waits for it', () =>
    inWorld(async ({ run, reach, sleep, crash }) => {
      deployed.job = ctx => Promise.race([act(ctx, 'book'), ctx.sleep(DAY)]).then(() => void hang(ctx))
      await run().ask.start()
      await sleep(100)
      deployed.job = ctx => Promise.all([act(ctx, 'book'), ctx.sleep(DAY)])
      await crash()
      expect((await reach(isStuck)).why).toContain('the run has ended without sleep')
    }))
})

describe('limits', () => {
  test('a rate of runs counts their starts, however long they take', () =>
    inWorld(async ({ run, sleep }) => {
      deployed.limit = { rate: { count: 1, per: 1_000 } }
      deployed.job = ctx => act(ctx, ctx.key).then(() => ctx.receive('go'))
      for (const key of ['a', 'b', 'c']) await run(key).ask.start()
      await sleep(1_500)
      expect(done).toEqual(['a', 'b'])
    }))

  test('steps keep their places through a crash, and the one that was running is first', () =>
    inWorld(async ({ run, sleep, crash }) => {
      deployed.job = ctx => ctx.step('pay', () => (done.push(ctx.key), sleep(500)), { limit: { concurrency: 1 } })
      for (const key of ['a', 'b', 'c']) await run(key).ask.start()
      await sleep(100)
      await crash()
      await run('b').ask.signal('wakes the run')
      await sleep(20_000)
      expect(done).toEqual(['a', 'a', 'b', 'c'])
      await run('d').ask.start()
      await sleep(100)
      expect(done.at(-1)).toBe('d')
    }))

  test('a step and a run that are cancelled far back in a long queue leave it', () =>
    inWorld(async world => {
      const { run, sleep } = world
      const limit = { name: 'one', concurrency: 1 }
      const queue = queueOf(world.jobs, 'one')
      deployed.job = (ctx, steps: number) => {
        done.push(ctx.key)
        const all = Array.from({ length: steps }, () => ctx.step('pay', () => {}, { limit }))
        return Promise.all(all).catch(() => ctx.receive('go'))
      }
      await queue.pause()
      // a limiter has 512 waiters in memory
      await run('first').ask.start(520)
      await sleep(2_000)
      await run('step').ask.start(1)
      deployed.limit = limit
      for (const key of ['run', 'last']) await run(key).ask.start(0)
      for (const key of ['step', 'run']) await run(key).ask.cancel()
      await sleep(500)
      expect(await queue.status()).toMatchObject({ waiting: 521 })
      await run('first').ask.terminate()
      await sleep(2_000)
      await queue.resume()
      await sleep(2_000)
      const statuses = await Promise.all(['step', 'run', 'last'].map(key => statusOf(world, key)))
      expect(statuses).toEqual(['running', 'cancelled', 'done'])
      expect(done).not.toContain('run')
    }))

  test('a step that is cancelled while a restarted limiter asks about it does not disturb its run', () =>
    inWorld(async world => {
      const { run, sleep } = world
      deployed.job = ctx => ctx.step('pay', () => {}, { limit: { concurrency: 1 } }).catch(() => ctx.receive('go'))
      await queueOf(world.jobs, 'pay').pause()
      await run().ask.start()
      await sleep(500)
      await world.crash()
      await run().ask.cancel()
      await sleep(500)
      expect([await statusOf(world), world.logs]).toEqual(['running', []])
    }))

  test('a limiter whose key another owner has claimed grants nothing that it could not store', () =>
    inWorld(async ({ sim, jobs, run, sleep }) => {
      deployed.limit = { concurrency: 1 }
      deployed.job = ctx => act(ctx, 'ship')
      await queueOf(jobs).pause()
      await run().ask.start()
      await sleep(500)
      await storeOf(sim).send({ kind: 'claim', group: 'job', key: '~limit/job' })
      await expect(queueOf(jobs).resume()).rejects.toMatchObject({ code: 'not-stored' })
      await sleep(500)
      expect([done, await queueOf(jobs).status()]).toMatchObject([[], { isPaused: true, waiting: 1 }])
    }))

  test('a grant leaves no row behind', () =>
    inWorld(async ({ sim, run }) => {
      deployed.job = ctx => ctx.step('pay', () => {}, { limit: { concurrency: 1 } })
      await run().ask.run()
      expect((await storeOf(sim).rows({ ...A, prefix: 'notice/', limit: 9 })).items).toEqual([])
    }))
})

describe('a child that cannot start', () => {
  test('fails its parent if it refuses', () =>
    inWorld(async ({ run }) => {
      deployed.job = ctx => ctx.child(part, undefined, { key: '~limit/x' })
      await expect(run().ask.run()).rejects.toMatchObject({ code: 'reserved-key' })
    }))

  test('with its input makes its parent stuck, which can be terminated', () =>
    inWorld(async world => {
      deployed.job = ctx => ctx.child(part, fail)
      await world.run().ask.start()
      expect((await world.reach(isStuck)).why).toContain("child 'part' cannot start")
      await world.run().ask.terminate()
      await world.sleep(500)
      expect([await statusOf(world), await stepsOf(world)]).toEqual(['cancelled', ['part abandoned']])
    }))

  test('is tried again if its code is at fault', () =>
    inWorld(async ({ sim, run, sleep }) => {
      sim.on('fault', () => {})
      deployed.job = async (ctx, isChild) => isChild ?? ctx.receive('go').then(() => ctx.child(job, true))
      await run().ask.start()
      deployed.limit = {}
      await run().ask.signal('go')
      await sleep(500)
      deployed.limit = undefined
      expect(await run().ask.result()).toBe(true)
    }))

  test('is reported once for a missing group, and not when the system closes first', () =>
    inWorld(async ({ sim, run, sleep, logs }) => {
      sim.on('deadLetter', () => {})
      deployed.job = (ctx, group: string) => Promise.all([1, 2].map(n => ctx.child(part, n, { group })))
      await run().ask.start('absent')
      await sleep(60_000)
      await run('b').ask.start('late')
      await sim.close({ drain: false })
      expect(logs.filter(line => line.includes('waits for the group'))).toEqual([expect.stringContaining("'absent'")])
    }))
})

test('a run from ctx.start does not wake its parent when it ends', () =>
  inWorld(async ({ sim, run, sleep }) => {
    deployed.part = ctx => ctx.sleep(10_000)
    deployed.job = ctx => ctx.start(part).then(() => ctx.receive('go'))
    await run().ask.start()
    await sleep(5_000)
    const before = await storeOf(sim).peek(A)
    await sleep(10_000)
    expect(await storeOf(sim).peek(A)).toEqual(before)
  }))

test('the end of a child that has lost a race does not disturb its parent', () =>
  inWorld(async ({ run, sleep }) => {
    deployed.part = ctx => ctx.receive('never')
    deployed.job = async ctx => {
      await Promise.race([ctx.child(part), ctx.sleep(100)])
      void ctx.step('report', () => sleep(1_000))
      return 'late'
    }
    expect(await run().ask.run()).toBe('late')
  }))

test('a signal for a run that never starts is deleted after keep', () =>
  inWorld(async ({ jobs, run, sleep }) => {
    await run().ask.signal('go')
    expect(await Array.fromAsync(keysOf(jobs))).toHaveLength(1)
    await sleep(31 * DAY)
    expect(await Array.fromAsync(keysOf(jobs))).toEqual([])
  }))

test('a run refuses a signal while 10,000 wait', () =>
  inWorld(async ({ run }) => {
    for (let n = 0; n < 20; n++) await Promise.all(Array.from({ length: 500 }, () => run().ask.signal('go')))
    await expect(run().ask.signal('go')).rejects.toMatchObject({ code: 'too-many-signals' })
  }))
