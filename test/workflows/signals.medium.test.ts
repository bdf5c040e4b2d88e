// A signal is received, or its loss is reported: in races, at a run's end, and in floods. In simulated time.
import { behavior, refusal } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { type Ctx, deployed, isStuck, type Run, type Script } from './scripted.ts'
import { inWorld } from './simulated.ts'

const Declined = refusal('declined')
const refuse = (): never => {
  throw Declined()
}
const ignore = (): void => {}
const awaiting = async <T>(promise: Promise<T>): Promise<T> => await promise

const source = behavior(import.meta, {
  name: 'source',
  state: () => ({}),
  handlers: {
    send(_ctx, to: Run, count: number) {
      for (let n = 0; n < count; n++) to.tell.signal('x', n)
    },
  },
})

/** Runs a script that gets the signal `x` after 5 s, when it has been unloaded. */
function expectAfterSignal(script: Script, result: unknown, ...warnings: string[]): Promise<void> {
  return inWorld(async ({ run, sleep, logs }) => {
    deployed.job = script
    await run().ask.start()
    await sleep(5_000)
    await run().ask.signal('x', 7)
    expect(await run().ask.result()).toEqual(result)
    await sleep(100)
    expect(logs).toEqual(warnings.map(text => expect.stringContaining(text)))
  })
}

const thenReceive =
  (first: (ctx: Ctx) => Promise<unknown>): Script =>
  async ctx => {
    await first(ctx)
    await ctx.sleep(9_000)
    return await ctx.receive('x', { within: 1_000 })
  }

describe("a workflow's receive that has lost a race", () => {
  test.for<[string, (ctx: Ctx) => Promise<unknown>]>([
    ['to a sleep', ctx => Promise.race([ctx.receive('x'), ctx.sleep(1_000)])],
    ['to a step, in any', ctx => Promise.any([ctx.receive(['x', 'y']), ctx.step('s', ignore)])],
    ['through then', ctx => Promise.race([ctx.receive('x').then(String), ctx.sleep(1_000).then(String)])],
    ['to a refusal, in all', ctx => Promise.all([ctx.receive('x'), ctx.step('s', refuse)]).catch(ignore)],
    ['a race made by hand', ctx => new Promise(win => [ctx.receive('x').then(win), ctx.sleep(1_000).then(win)])],
    [
      'with a catch beside it',
      ctx => {
        const answer = ctx.receive('x')
        answer.catch(ignore)
        return Promise.race([answer, ctx.sleep(1_000)])
      },
    ],
  ])('%s leaves the signal to the next one', ([, race]) => expectAfterSignal(thenReceive(race), 7))

  test.for<[string, (answer: Promise<unknown>) => Promise<unknown>]>([
    ['await', awaiting],
    ['then', answer => answer.then(Number)],
    ['catch', answer => answer.catch(ignore)],
    ['race', answer => Promise.race([answer, new Promise(ignore)])],
  ])('gets its signal if the function uses it in another %s, before or after', async ([, use]) => {
    for (const isBefore of [true, false])
      await expectAfterSignal(async ctx => {
        const answer = ctx.receive('x')
        const early = isBefore ? use(answer) : undefined
        await Promise.race([answer.then(ignore), answer, ctx.sleep(1_000)])
        await ctx.sleep(9_000)
        return await (early ?? use(answer))
      }, 7)
  })

  test('leaves its signal to be reported at the end', () =>
    expectAfterSignal(
      ctx => Promise.race([ctx.receive('x'), ctx.sleep(1_000)]).then(() => ctx.sleep(9_000)),
      undefined,
      'it has ended without receiving 1 signal',
    ))

  const unheard = "receive 'x' has taken a signal that has made no difference to the run"
  const race = (ctx: Ctx, rival: Promise<void>): Promise<unknown> => Promise.race([awaiting(ctx.receive('x')), rival])

  test('inside an async function makes the run stuck at the next receive, until it is resumed', () =>
    inWorld(async ({ run, sleep }) => {
      deployed.job = thenReceive(ctx => race(ctx, ctx.step('s', ignore)))
      await run().ask.start()
      await sleep(5_000)
      await run().ask.signal('x', 7)
      await sleep(120_000)
      const info = await run().ask.status()
      expect([isStuck(info), info.why]).toEqual([true, expect.stringContaining("receive 'x' has taken a signal after")])
      await run().ask.signal('x', 7)
      await run().ask.resume()
      expect(await run().ask.result()).toBe(7)
    }))

  test.for<[string, (ctx: Ctx) => Promise<unknown>]>([
    ['to a sleep', ctx => race(ctx, ctx.sleep(1_000))],
    ['to a step', ctx => race(ctx, ctx.step('s', ignore))],
    ['to a settled promise', ctx => race(ctx, Promise.resolve())],
    ['to an async function', ctx => Promise.race([ctx.receive('x'), awaiting(ctx.step('s', ignore))])],
    [
      'after a step',
      ctx => Promise.race([awaiting(ctx.step('s', ignore).then(() => ctx.receive('x'))), ctx.sleep(1_000)]),
    ],
    ['beside a longer wait', ctx => Promise.all([ctx.sleep(7_000), race(ctx, ctx.step('s', ignore))])],
  ])('unseen %s is reported at the end', ([, first]) =>
    expectAfterSignal(ctx => first(ctx).then(() => ctx.sleep(9_000)), undefined, unheard),
  )

  test('unseen is reported by a run that fails, whose steps, undos and logs are not repeated', () =>
    inWorld(async ({ run, sleep, logs }) => {
      const done: string[] = []
      deployed.job = async ctx => {
        await race(
          ctx,
          ctx.step('s', () => void done.push('step'), { undo: () => done.push('undo') }),
        )
        await ctx.sleep(9_000)
        ctx.log.warn('giving up')
        refuse()
      }
      await run().ask.start()
      await sleep(5_000)
      await run().ask.signal('x', 7)
      await expect(run().ask.result()).rejects.toMatchObject({ code: 'declined' })
      await sleep(100)
      expect(done).toEqual(['step', 'undo'])
      expect(logs).toEqual(['giving up', 'declined', unheard].map(text => expect.stringContaining(text)))
    }))
})

test.for<[string, Script, unknown]>([
  ['in all', thenReceive(ctx => Promise.all([ctx.receive('x'), ctx.sleep(1_000), ctx.sleep(7_000)])), undefined],
  [
    'that ends one of several branches',
    ctx => {
      const slow = ctx.sleep(1).then(() => ctx.sleep(9_000))
      return Promise.all([awaiting(ctx.receive('x')), slow.then(() => ctx.receive('x', { within: 1_000 }))])
    },
    [7, undefined],
  ],
  [
    'with a shared callback',
    ctx => Promise.all([ctx.receive('x'), ctx.sleep(1)].map(one => one.then(Boolean))),
    [true, false],
  ],
  [
    'beside several steps',
    ctx =>
      Promise.all([
        ctx.receive('x'),
        ctx
          .step('s', ignore)
          .then(() => ctx.sleep(9_000))
          .then(() => ctx.step('x', () => 1)),
      ]),
    [7, 1],
  ],
  [
    'in an async branch of all',
    ctx => Promise.all([awaiting(ctx.receive('x')), ctx.sleep(1).then(() => ctx.sleep(9_000))]).then(ignore),
    undefined,
  ],
  [
    'in the background, for the result',
    async ctx => {
      let latest: unknown
      void awaiting(ctx.receive('x')).then(value => (latest = value))
      await ctx.sleep(1).then(() => ctx.sleep(9_000))
      return latest
    },
    7,
  ],
  [
    'with a callback, for a step',
    async ctx => {
      let latest: unknown
      void ctx.receive('x').then(value => (latest = value))
      await ctx.sleep(1).then(() => ctx.sleep(9_000))
      return await ctx.step('s', () => latest)
    },
    7,
  ],
  [
    'that wins late',
    thenReceive(ctx => Promise.race([ctx.receive('x'), ctx.sleep(1).then(() => ctx.sleep(9_000))])),
    undefined,
  ],
  ['that ends the run', ctx => Promise.race([ctx.receive('x'), ctx.sleep(1).then(() => ctx.sleep(9_000))]), 7],
  [
    'that is awaited after its time',
    async ctx => {
      const answer = ctx.receive('x', { within: 6_000 })
      void ctx.receive('y', { within: 2_000 })
      await ctx.sleep(1_000)
      await ctx.sleep(9_000)
      return await answer
    },
    7,
  ],
])('a receive %s takes its signal without a warning', ([, script, result]) => expectAfterSignal(script, result))

test('a run that awaits many signals at once is not replayed for each of them at its end', () =>
  inWorld(async ({ run, sleep, logs }) => {
    let executions = 0
    deployed.job = ctx => {
      executions++
      return Promise.all([...Array.from({ length: 200 }, () => ctx.receive('x')), ctx.step('ask', ignore)])
    }
    await run().ask.start()
    await sleep(100)
    await Promise.all(Array.from({ length: 200 }, (_, n) => run().ask.signal('x', n)))
    expect([await run().ask.result(), logs]).toEqual([expect.objectContaining({ length: 201 }), []])
    expect(executions).toBeLessThan(150)
  }))

test('signals that wait at the end are reported, and so is a tell that comes later', () =>
  inWorld(async ({ run, sleep, logs }) => {
    deployed.job = ctx => ctx.receive('x')
    for (const n of [1, 2, 3]) await run().ask.signal('x', n)
    await run().ask.run()
    const why = 'it has ended without receiving 2 signals'
    expect(await run().ask.status()).toMatchObject({ status: 'done', signals: 2, why })
    expect(await run().ask.signal('asked', 4)).toBe(false)
    run().tell.signal('told', 5)
    await sleep(1_000)
    expect(logs).toEqual([why, "a signal 'told' is lost: the run has ended"].map(text => expect.stringContaining(text)))
  }))

test('signals whose run never starts are reported when they are deleted', () =>
  inWorld(async ({ run, sim, sleep, logs }) => {
    await run().ask.signal('x', 1)
    sim.jumpClock(31 * 86_400_000)
    await sleep(5_000)
    expect(logs).toEqual([expect.stringContaining('never started, and is deleted without receiving 1 signal')])
  }))

test('a full run takes stored signals in order, and refuses others', () =>
  inWorld(async ({ run, sim, sleep, reach, logs }) => {
    const count = 10_002
    deployed.job = async ctx => {
      for (let n = 0; n < count; n++) if ((await ctx.receive('x')) !== n) throw Declined()
      await ctx.receive('end')
    }
    await (await sim.spawn(sharded(persistent(source), { shards: 1 }))).at('file').ask.send(run(), count)
    expect((await reach(({ signals }) => signals === count)).why).toContain('have piled up')
    await expect(run().ask.signal('x', 0)).rejects.toMatchObject({ code: 'too-many-signals' })
    run().tell.signal('x', 0)
    await run().ask.start()
    await sleep(5_000)
    const { finished, why } = await run().ask.status()
    expect([finished, why]).toEqual([count, undefined])
    expect(logs).toContainEqual(expect.stringContaining("a signal 'x' is lost: 10000 signals wait"))
  }))
