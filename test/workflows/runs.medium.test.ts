// Steps, waits, undoing and getting stuck, in simulated time.
import { behavior, refusal, resource } from '@troupe/actors'
import { Cancelled, keysOf, persistent, rows, type Step, StepFailed, workflow } from '@troupe/actors/persistent'
import { simulate } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { act, type Ctx, deployed, done, isStuck, job, waitsFor } from './scripted.ts'
import { aborted, inWorld } from './simulated.ts'

const NoStock = refusal<{ item: string }>('no-stock')
const refuse = (): never => {
  throw NoStock({ item: 'lamp' })
}
const fail = (): never => {
  throw new Error('down')
}
const HOUR_MS = 3_600_000

const account = persistent(
  behavior(import.meta, {
    name: 'account',
    state: () => ({ sum: 0 }),
    handlers: { add: (ctx, n: number) => (ctx.state.sum += n), sum: ctx => ctx.state.sum },
    options: { sum: { readonly: true } },
  }),
)
const brief = workflow(import.meta, { name: 'brief', version: 3, keep: 10_000, run: async ctx => ctx.version })

describe('steps', () => {
  test('five steps take six commits', () =>
    inWorld(async ({ sim, run }) => {
      deployed.job = async ctx => {
        for (let n = 0; n < 5; n++) await ctx.step('empty', () => n)
      }
      const before = sim.store.commits
      await run().ask.run()
      expect(sim.store.commits - before).toBe(6)
    }))

  test('attempts back off, and the timeline shows their errors', () =>
    inWorld(async ({ run }) => {
      const backoff = { first: 1_000, longest: 3_000 }
      deployed.job = ctx => ctx.step('call', ({ attempt }) => (attempt < 5 ? fail() : { ok: true }), { backoff })
      await run().ask.run()
      const [entry] = await run().ask.timeline({ values: true })
      expect(entry).toMatchObject({
        index: 1,
        kind: 'step',
        name: 'call',
        status: 'done',
        attempts: 5,
        value: '{"ok":true}',
      })
      const times = [...entry!.failures.map(({ endedAt }) => endedAt), entry!.endedAt!]
      expect(times.slice(1).map((time, at) => Math.floor((time - times[at]!) / 1_000))).toEqual([1, 2, 3, 3])
      expect(entry!.failures[0]).toMatchObject({ attempt: 1, error: 'Error: down' })
      expect((await run().ask.timeline())[0]).not.toHaveProperty('value')
    }))

  test('an attempt ends at its deadline, and its late result is ignored', () =>
    inWorld(async ({ run, sleep }) => {
      const signals: AbortSignal[] = []
      deployed.job = ctx =>
        ctx.step(
          'slow',
          ({ attempt, ...rest }) => (signals.push(rest.signal), sleep(attempt === 1 ? 1_700 : 400).then(() => attempt)),
          {
            deadline: 500,
          },
        )
      expect(await run().ask.run()).toBe(2)
      expect(signals.map(({ reason }) => (reason as { code: string } | undefined)?.code)).toEqual([
        'step-expired',
        undefined,
      ])
    }))

  test('a refusal is an answer: it is neither repeated nor undone, and the function can catch it', () =>
    inWorld(async ({ run }) => {
      deployed.job = async ctx => {
        await act(ctx, 'charge')
        await ctx
          .step('take', () => (done.push('take'), refuse()), { undo: () => done.push('undo take') })
          .catch(() => {})
        await ctx.step('ship', fail, {
          attempts: 1,
          undo: (result, { undoes }) => done.push(`undo ${result} ${undoes.slice(20)}`),
        })
      }
      await expect(run().ask.run()).rejects.toSatisfy(StepFailed.is)
      expect(done).toEqual(['charge', 'take', 'undo undefined /ship/1', 'undo charge'])
      expect(await run().ask.status()).toMatchObject({
        status: 'failed',
        why: "step 'ship' has failed once: Error: down",
      })
    }))

  test('a failure waits for the steps beside it before it undoes them', () =>
    inWorld(async ({ run, sleep }) => {
      const slow = (): Promise<string> => sleep(500).then(() => (done.push('slow'), 'ticket'))
      deployed.job = ctx =>
        Promise.all([ctx.step('slow', slow, { undo: ticket => done.push(`undo ${ticket}`) }), ctx.step('take', refuse)])
      await expect(run().ask.run()).rejects.toMatchObject({ code: 'no-stock', data: { item: 'lamp' } })
      expect(done).toEqual(['slow', 'undo ticket'])
    }))

  test('a branch that fails before it is awaited is no unhandled rejection', () =>
    inWorld(async ({ sim, run }) => {
      const strays: unknown[] = []
      sim.on('unhandledRejection', ({ error }) => strays.push(error))
      deployed.job = async ctx => {
        const branch = ctx.step('take', refuse).then(() => 'taken')
        await ctx.sleep(100)
        return await branch.catch(NoStock.is)
      }
      expect([await run().ask.run(), strays]).toEqual([true, []])
    }))

  test('an attempt that fails because its system closes does not count', () =>
    inWorld(async world => {
      const call = ({ attempt }: Step): Promise<number> =>
        world.sleep(1_000).then(() => (attempt === 1 ? fail() : attempt))
      deployed.job = ctx => ctx.step('call', call, { attempts: 1 })
      await world.run().ask.start()
      await world.sim.close()
      await world.restart()
      expect(await world.run().ask.result()).toBe(2)
    }))

  test('runs have different idempotency keys, also after a crash, which fit into a header', () =>
    inWorld(async world => {
      deployed.job = ctx => ctx.step('ü b', step => step.idempotencyKey)
      const first = await world.run('a').ask.run()
      await world.crash()
      expect(await world.run('b').ask.run()).not.toBe(first)
      expect(first).toMatch(/^\w{20}\/%C3%BC%20b\/1$/)
    }))

  test('a step whose await was left out still runs', () =>
    inWorld(async ({ run }) => {
      deployed.job = async ctx => void act(ctx, 'mail')
      await run().ask.run()
      expect(done).toEqual(['mail'])
    }))

  test('a step that was not awaited logs its failure', () =>
    inWorld(async ({ run, logs }) => {
      deployed.job = async ctx => void ctx.step('take', refuse)
      await run().ask.run()
      expect(logs).toEqual(["step 'take' was not awaited, and has failed: refused: no-stock"])
    }))

  test('a step reaches persistent actors once under its key, and resources', () =>
    inWorld(async ({ sim, run }) => {
      await sim.spawn(sharded(account))
      const rate = resource('rate', { open: () => 2 })
      deployed.job = ctx =>
        ctx.step('pay', async step => {
          const sum = await step
            .group(account)
            .at('ann')
            .with(step)
            .ask.add(5 * (await rate.of(step)))
          return step.attempt === 1 ? fail() : sum
        })
      expect(await run().ask.run()).toBe(10)
    }))

  test('a step cannot call a handler twice under its key, unless that is harmless', () =>
    inWorld(async ({ sim, run }) => {
      await sim.spawn(sharded(account))
      const seen: unknown[] = []
      const pay = async (step: Step): Promise<void> => {
        const ann = step.group(account).at('ann').with(step)
        seen.push(await ann.ask.sum(), await ann.ask.add(1), await ann.ask.sum())
        seen.push(await ann.with({ idempotencyKey: `${step.idempotencyKey}/2` }).ask.add(2))
        await ann.ask.add(4)
      }
      deployed.job = ctx => ctx.step('pay', pay, { attempts: 1 })
      const data = { code: 'invalid-call', error: expect.stringContaining('has called account/ann.add already') }
      await expect(run().ask.run()).rejects.toMatchObject({ data })
      expect(seen).toEqual([0, 1, 1, 3])
    }))

  test('an undo gets the stored result, and a back-off needs only one of its numbers', () =>
    inWorld(async ({ run }) => {
      deployed.job = async ctx => {
        const options = { backoff: { first: 10 }, undo: (list: unknown) => done.push(String(list)) }
        ;(await ctx.step('list', ({ attempt }) => (attempt === 1 ? fail() : [1]), options)).push(2)
        refuse()
      }
      await expect(run().with({ deadline: 500 }).ask.run()).rejects.toSatisfy(NoStock.is)
      expect(done).toEqual(['1'])
    }))

  test('a replay neither logs again nor takes progress back', () =>
    inWorld(async world => {
      deployed.job = async ctx => {
        ctx.log.info('first')
        ctx.progress(1)
        await ctx.step('work', () => ctx.progress(2))
        await ctx.receive('go')
        ctx.log.info('last')
      }
      await world.run().ask.start()
      await world.reach(waitsFor('receive'))
      expect(world.logs).toEqual(['first'])
      await world.crash()
      await world.run().ask.signal('go')
      await world.run().ask.result()
      expect([world.logs, (await world.run().ask.status()).progress]).toEqual([['last'], 2])
    }))
})

describe('waits', () => {
  test('a sleep keeps its time through a crash and a deployment, and its run leaves memory', () =>
    inWorld(async world => {
      const code = (ms: number) => async (ctx: Ctx) => {
        done.push('top')
        const from = ctx.now()
        await ctx.sleep(ms)
        return Math.round((ctx.now() - from) / 1_000)
      }
      deployed.job = code(HOUR_MS)
      await world.run().ask.start()
      await world.crash(60_000)
      deployed.job = code(1)
      const result = world.run().ask.result()
      await world.run().ask.signal('other')
      await world.sleep(10_000)
      expect(await result).toBe(3_600)
      expect(done).toEqual(['top', 'top', 'top'])
    }))

  test('of a signal and a timeout that both come while the system is down, the earlier wins', () =>
    inWorld(async world => {
      deployed.job = async (ctx, within: number) =>
        (await ctx.receive('x', { within })) ?? (await ctx.receive('x'), 'late')
      await Promise.all([world.run('early').ask.start(20_000), world.run('late').ask.start(5_000)])
      await world.sleep(2_000)
      const code = deployed.job
      deployed.job = fail
      await world.sleep(8_000)
      for (const key of ['early', 'late']) await world.run(key).ask.signal('x', 'in time')
      await world.reach(isStuck, 'early')
      deployed.job = code
      await world.crash(HOUR_MS)
      expect([await world.run('early').ask.result(), await world.run('late').ask.result()]).toEqual(['in time', 'late'])
    }))

  test('a receive takes one of several names, also a signal from before the start', () =>
    inWorld(async ({ run }) => {
      deployed.job = async ctx => [await ctx.receive(['yes', 'no']), await ctx.receive(['yes', 'no'])]
      await run().ask.signal('no', 1)
      await run().ask.signal('yes', 2)
      expect(await run().ask.run()).toEqual([
        { name: 'no', value: 1 },
        { name: 'yes', value: 2 },
      ])
    }))

  test('a receive that has lost a race does not take the signal from the next one', () =>
    inWorld(async ({ run, sleep, logs }) => {
      deployed.job = async ctx => {
        for (let round = 1; ; round++)
          if (await Promise.race([(async () => await ctx.receive('x'))(), ctx.sleep(1_000)])) return round
      }
      await run().ask.start()
      await sleep(2_500)
      await run().ask.signal('x', true)
      expect([await run().ask.result(), logs]).toEqual([3, []])
    }))

  test('many callers get the result, though others have given up meanwhile', () =>
    inWorld(async ({ run }) => {
      deployed.job = ctx => ctx.receive('go')
      await run().ask.start()
      const patient: Promise<unknown>[] = []
      for (let n = 0; n < 6; n++) {
        patient.push(run().ask.result())
        await expect(run().with({ deadline: 100 }).ask.result()).rejects.toThrow('100 ms')
      }
      await run().ask.signal('go', 7)
      expect(await Promise.all(patient)).toEqual([7, 7, 7, 7, 7, 7])
    }))

  test('a caller gets the result although the actor has stopped meanwhile', () =>
    inWorld(async ({ run, reach }) => {
      deployed.job = ctx => ctx.receive('x')
      const result = run().ask.run()
      await reach(waitsFor('receive'))
      await run().stop()
      await run().ask.signal('x', 7)
      expect(await result).toBe(7)
    }))
})

describe('cancel', () => {
  test('aborts the running step, lets the function clean up, and undoes', () =>
    inWorld(async ({ run, reach }) => {
      deployed.job = async ctx => {
        await act(ctx, 'book')
        try {
          await ctx.step('long', ({ signal }) => (done.push('long'), aborted(signal)))
        } catch (error) {
          if (Cancelled.is(error)) await ctx.step('apologize', () => done.push('apologize'))
        }
        return 'no matter'
      }
      await run().ask.start()
      await reach(() => done.includes('long'))
      expect(await run().ask.cancel()).toBe(true)
      await expect(run().ask.result()).rejects.toSatisfy(Cancelled.is)
      expect(done).toEqual(['book', 'long', 'apologize', 'undo book'])
    }))

  test('stops a branch whose step has succeeded nevertheless', () =>
    inWorld(async ({ run, reach, sleep }) => {
      const deaf = (): Promise<number> => (done.push('deaf'), sleep(500).then(() => 1))
      deployed.job = ctx =>
        Promise.allSettled([
          ctx.sleep(HOUR_MS),
          ctx.step('deaf', deaf, { undo: n => done.push(`undo ${n}`) }).then(() => act(ctx, 'next')),
        ])
      await run().ask.start()
      await reach(() => done.length > 0)
      await run().ask.cancel()
      await expect(run().ask.result()).rejects.toSatisfy(Cancelled.is)
      expect(done).toEqual(['deaf', 'undo 1'])
    }))

  test('undoes a run whose code throws; only terminate ends one whose code does not fit', () =>
    inWorld(async ({ run, reach }) => {
      deployed.job = async ctx => (await act(ctx, ctx.key), fail())
      for (const key of ['a', 'b'])
        await run(key)
          .ask.start()
          .then(() => reach(isStuck, key))
      await run('a').ask.cancel()
      await expect(run('a').ask.result()).rejects.toSatisfy(Cancelled.is)
      deployed.job = ctx => act(ctx, 'other')
      await run('b').ask.cancel()
      await reach(({ why }) => why?.includes('other') === true, 'b')
      expect(await run('b').ask.terminate()).toBe(true)
      await expect(run('b').ask.result()).rejects.toSatisfy(Cancelled.is)
      expect(done).toEqual(['a', 'b', 'undo a'])
    }))
})

describe('stuck runs', () => {
  test.each<[string, (ctx: Ctx) => Promise<unknown>, RegExp]>([
    ['awaits something else', () => new Promise(() => {}), /awaits something that is not from ctx/],
    ['nests steps', ctx => ctx.step('outer', () => ctx.step('inner', () => 1)), /step 'inner' inside a step/],
    ['misspells an option', ctx => ctx.step('x', () => 1, { retries: 3 } as never), /there is no option 'retries'/],
    ['sleeps for no time', ctx => ctx.sleep(Number.NaN), /must be a number of ms, or a Date/],
    ['sleeps until no date', ctx => ctx.sleep(new Date('never')), /the Date is invalid/],
    ['throws an Error', () => Promise.reject(new Error('declined')), /declined \(to make a run fail, throw a refusal/],
    ['takes its ctx for an actor', async ctx => rows(ctx as never, 'lines'), /ctx is not that of an actor/],
    ['waits for itself', ctx => ctx.child(job, 1, { key: ctx.key }), /the run would wait for itself/],
    ['returns a function', async () => ({ f: () => 1 }), /its code has ended, but .*result\.f/],
  ])('code that %s says so', (_, code, why) =>
    inWorld(async ({ run, reach, logs }) => {
      deployed.job = code
      await run().ask.start()
      expect((await reach(isStuck)).why).toMatch(why)
      expect(logs).toEqual([expect.stringMatching(/^job\/a is stuck: /)])
    }),
  )

  test('a step that is put before a sleep is noticed, and fitting code goes on unasked', () =>
    inWorld(async ({ jobs, run, reach, sleep }) => {
      const code = (hasTips: boolean) => async (ctx: Ctx) => {
        if (hasTips) await act(ctx, 'tips')
        await ctx.sleep(5_000)
      }
      deployed.job = code(false)
      await run().ask.start()
      deployed.job = code(true)
      expect((await reach(isStuck)).why).toBe("the run has come to sleep, but this code comes to step 'tips' instead")
      expect(await Array.fromAsync(keysOf(jobs, { status: 'stuck' }))).toMatchObject([{ key: 'a', version: 1 }])
      deployed.job = code(false)
      await sleep(61_000)
      expect([await run().ask.status(), done]).toMatchObject([{ status: 'done' }, []])
    }))

  test('a step whose result cannot be stored is not repeated until resume', () =>
    inWorld(async ({ run, reach, sleep }) => {
      deployed.job = ctx => ctx.step('get', () => (done.push('get') === 1 ? new WeakMap() : 'plain'))
      await run().ask.start()
      expect((await reach(isStuck)).why).toMatch(/^step 'get' has ended, but .*WeakMap/)
      await sleep(200_000)
      expect(done).toEqual(['get'])
      await run().ask.resume()
      expect(await run().ask.result()).toBe('plain')
    }))

  test('a step that ends its process ten times waits for resume', () =>
    inWorld(async world => {
      let entered = Promise.withResolvers<void>()
      deployed.job = ctx =>
        ctx.step('poison', ({ attempt }) => (attempt > 10 ? attempt : (entered.resolve(), world.sleep(HOUR_MS))), {
          attempts: 1,
        })
      await world.run().ask.start()
      for (let crashes = 0; crashes < 10; crashes++) {
        await entered.promise
        entered = Promise.withResolvers()
        await world.crash()
      }
      await world.sleep(200_000)
      const { why } = await world.run().ask.status()
      expect(why).toBe("step 'poison' has ended with its process 10 times in a row")
      await world.run().ask.resume()
      expect(await world.run().ask.result()).toBe(11)
    }))

  test('orderly stops are no crashes', () =>
    inWorld(async ({ run, reach }) => {
      deployed.job = ctx =>
        ctx.step('long', ({ attempt, signal }) => (done.push('long') > 12 ? attempt : aborted(signal)))
      await run().ask.start()
      for (let stops = 1; stops <= 12; stops++) {
        await reach(() => done.length === stops)
        await run().stop()
      }
      expect(await run().ask.result()).toBe(13)
    }))

  test('an undo that keeps failing makes the run stuck, and is never skipped', () =>
    inWorld(async ({ run, reach, logs, sleep }) => {
      let isDown = true
      deployed.job = async ctx => {
        await act(ctx, 'first')
        await ctx.step('second', () => 1, { attempts: 2, undo: () => (isDown ? fail() : done.push('undo second')) })
        refuse()
      }
      await run().ask.start()
      expect((await reach(isStuck)).why).toBe("undo 'second' keeps failing: Error: down")
      expect(await run().ask.cancel()).toBe(false)
      await sleep(130_000)
      isDown = false
      await expect(run().ask.result()).rejects.toSatisfy(NoStock.is)
      expect([done, logs.length]).toEqual([['first', 'undo second', 'undo first'], 2])
    }))
})

describe('definitions', () => {
  test('an ended run is deleted after keep, and its key is free again', () =>
    simulate(1, async sim => {
      const runs = await sim.spawn(sharded(brief))
      expect([await runs.at('a').ask.run(), await runs.at('a').ask.start()]).toEqual([3, false])
      expect(await Array.fromAsync(keysOf(runs))).toEqual([{ key: 'a', status: 'done', version: 3 }])
      expect(() => keysOf(runs, { status: 'completed' })).toThrow(/must be one of new, queued/)
      await sim.sleep(11_000)
      expect(await Array.fromAsync(keysOf(runs))).toEqual([])
      expect([await runs.at('a').ask.start(), await runs.at('a').ask.result()]).toEqual([true, 3])
    }))

  test.each([
    [{ run: undefined }, /run is undefined; it must be a function/],
    [{ keep: -1 }, /keep is -1/],
    [{ limit: { concurrency: 0 } }, /limit.concurrency is 0/],
    [{ limit: {} }, /needs concurrency, rate or both/],
    [{ input: {} }, /must be a Standard Schema/],
    [{ retries: 3 }, /there is no option 'retries'/],
  ])('%o is refused', (wrong, message) => {
    expect(() => workflow(import.meta, { name: 'wrong', run: async () => {}, ...wrong } as never)).toThrow(message)
  })
})
