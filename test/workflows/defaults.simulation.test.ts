// With no option set, a run gives the right and whole result, refuses, or is stuck.
import { findKeys, retryRuns, workflow } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { act, type Ctx, deployed, done, isStuck, job, part } from './scripted.ts'
import { inWorld } from './simulated.ts'

const DAY = 86_400_000
const REUSED = { code: 'idempotency-key-reused' }
const fail = (ctx: Ctx): Promise<never> => ctx.step('pay', () => Promise.reject(new Error('down')), { attempts: 1 })

describe('the clean-up of a cancelled workflow run', () => {
  const code = (cleanUp: (error: unknown) => unknown) => async (ctx: Ctx) => {
    await act(ctx, 'rent')
    await ctx.receive('never').catch(cleanUp)
    await act(ctx, 'apologize')
  }

  test.for<[string, () => Promise<unknown>]>([
    ['TypeError', () => Promise.reject(new TypeError('a bug'))],
    ['not from ctx', () => new Promise(() => {})],
  ])('is stuck at a bug, and goes on after a fix: %s', ([why, bug]) =>
    inWorld(async world => {
      deployed.job = code(bug)
      await world.run().ask.start()
      await world.sleep(5_000)
      await world.run().ask.cancel()
      expect([(await world.reach(isStuck)).why, done]).toEqual([expect.stringContaining(why), ['rent']])
      deployed.job = code(() => {})
      await world.crash()
      await expect(world.run().ask.result()).rejects.toMatchObject({ code: 'cancelled' })
      expect(done).toEqual(['rent', 'apologize', 'undo apologize', 'undo rent'])
    }),
  )

  test('may throw an error whose cause is Cancelled', () =>
    inWorld(async ({ run, sleep }) => {
      deployed.job = code(cause => Promise.reject(new Error('no answer', { cause })))
      await run().ask.start()
      await sleep(500)
      await run().ask.cancel()
      await expect(run().ask.result()).rejects.toMatchObject({ code: 'cancelled' })
      expect(done).toEqual(['rent', 'undo rent'])
    }))
})

describe('a workflow key that has been used', () => {
  test('refuses a run with another input, also after a crash and after continueAsNew', () =>
    inWorld(async world => {
      deployed.job = async (ctx, input) => (typeof input === 'string' ? input : await ctx.continueAsNew(input.who))
      expect(await world.run().ask.run({ who: 'ann', total: 30 })).toBe('ann')
      await world.crash()
      const { ask } = world.run()
      for (const other of [{ who: 'bob', total: 30 }, 'ann', undefined])
        await expect(ask.run(other)).rejects.toMatchObject(REUSED)
      expect([await ask.run({ total: 30, who: 'ann' }), await ask.start('bob')]).toEqual(['ann', false])
    }))

  test('refuses a parent workflow that passes another input, also on retry, and serves those with the same input', () =>
    inWorld(async ({ run }) => {
      deployed.part = (ctx, who) => ctx.sleep(2_000).then(() => who)
      deployed.job = (ctx, who) => ctx.child(part, who, { key: 'shared' })
      await run('first').ask.start('ann')
      await expect(run('other').ask.run('bob')).rejects.toMatchObject(REUSED)
      expect([await run('same').ask.run('ann'), await run('first').ask.result()]).toEqual(['ann', 'ann'])
      await run('other').ask.retry()
      await expect(run('other').ask.result()).rejects.toMatchObject(REUSED)
    }))
})

test.for([
  [{}, ['failed', 'new']],
  [{ keep: DAY }, ['new', 'new']],
  [{ keep: DAY, keepFailed: Infinity }, ['failed', 'new']],
  [{ keep: Infinity, keepFailed: DAY }, ['new', 'done']],
] as const)('with %o, a failed and a completed workflow run have the statuses %o after a year', ([options, statuses]) =>
  inWorld(async ({ sim }) => {
    const run = async (ctx: Ctx): Promise<unknown> => ctx.key === 'bad' && (await fail(ctx))
    const jobs = await sim.spawn(sharded(workflow(import.meta, { name: 'kept', ...options, run }), { shards: 1 }))
    const runs = ['bad', 'good'].map(key => jobs.at(key))
    await Promise.allSettled(runs.map(({ ask }) => ask.run()))
    sim.jumpClock(365 * DAY)
    await sim.sleep(120_000)
    expect(await Promise.all(runs.map(async ({ ask }) => (await ask.status()).status))).toEqual(statuses)
  }),
)

test("a workflow run's timeline has all entries, unless it is given a limit", () =>
  inWorld(async ({ run }) => {
    deployed.job = ctx => Promise.all(Array.from({ length: 1_100 }, () => ctx.sleep(1)))
    const { ask } = run()
    await ask.run()
    const lists = [await ask.timeline(), await ask.timeline({ after: 50 }), await ask.timeline({ limit: 1_050 })]
    expect(lists.map(list => list.length)).toEqual([1_100, 1_050, 1_050])
  }))

test('the pages of a search for failed workflow runs together hold all of them', () =>
  inWorld(async ({ run, jobs }) => {
    deployed.job = fail
    await Promise.allSettled(Array.from({ length: 110 }, (_, n) => run(`${n}`).ask.run()))
    const where = { status: 'failed' } as const
    const first = await findKeys(jobs, { where })
    const second = await findKeys(jobs, { where, after: first.next })
    expect([first.items.length, second.items.length, second.next]).toEqual([100, 10, undefined])
  }))

describe('a retry of a workflow run that would skip a step whose effect was already undone', () => {
  const order = (pay: (ctx: Ctx) => Promise<unknown>) => async (ctx: Ctx) => {
    await ctx.step('hold', () => {})
    await pay(ctx).catch((error: unknown) => ctx.step('release', () => {}).then(() => Promise.reject(error)))
  }
  const succeed = (ctx: Ctx): Promise<void> => ctx.step('pay', () => {})

  test('is left out by retryRuns, unless that is forced', () =>
    inWorld(async ({ run, jobs }) => {
      deployed.job = order(fail)
      await expect(run().ask.run()).rejects.toThrow('down')
      deployed.job = order(succeed)
      expect(await retryRuns(jobs)).toEqual({ count: 0, incomplete: expect.stringContaining("skips step 'hold'") })
      expect(await retryRuns(jobs, { force: true })).toEqual({ count: 1 })
      await run().ask.result()
    }))

  test('leaves a child workflow stuck until the child is retried with force', () =>
    inWorld(async ({ run, reach }) => {
      const code = (pay: typeof succeed) => (ctx: Ctx) =>
        ctx.key === 'child' ? order(pay)(ctx) : ctx.child(job, undefined, { key: 'child' })
      deployed.job = code(fail)
      await expect(run().ask.run()).rejects.toThrow('down')
      deployed.job = code(succeed)
      await run().ask.retry()
      expect((await reach(isStuck, 'child')).why).toContain("skips step 'hold'")
      await run('child').ask.retry({ force: true })
      await run().ask.result()
    }))
})
