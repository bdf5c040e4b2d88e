// How the failure of a run reaches somebody, and how runs are found, retried and deleted in numbers.
import { inspect } from 'node:util'
import { behavior, type Events, refusal } from '@troupe/actors'
import {
  countKeys,
  deleteRuns,
  findKeys,
  keysOf,
  persistent,
  queueOf,
  retryRuns,
  workflow,
} from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { describe, expect, expectTypeOf, test } from 'vitest'
import { deployed, done, isStuck, type Script } from './scripted.ts'
import { inWorld, type World } from './simulated.ts'

function problemsOf({ sim }: World): Events['runProblem'][] {
  const problems: Events['runProblem'][] = []
  sim.on('runProblem', problem => problems.push(problem))
  return problems
}
function callBank(): never {
  throw new TypeError('fetch failed', { cause: Object.assign(new Error('no route'), { code: 'EHOSTUNREACH' }) })
}
/** Fails in the step that its input names. */
const failing: Script = (ctx, name: string) => ctx.step(name, callBank, { attempts: 1 })
const runAll = ({ run }: World, inputs: readonly string[], prefix = ''): Promise<unknown> =>
  Promise.allSettled(inputs.map((input, n) => run(`${prefix}${n}`).ask.run(input)))

describe('reports', () => {
  test('a failure has its stack and cause, also if the process has died during the undo', () =>
    inWorld(async world => {
      deployed.job = ctx => ctx.step('pay', callBank, { attempts: 1, undo: () => world.sleep(5_000) })
      await world.run().ask.start()
      await world.reach(({ steps }) => steps[0]?.kind === 'undo')
      await world.crash()
      const problems = problemsOf(world)
      await world.reach(({ status }) => status === 'failed')
      const why = "step 'pay' has failed once: TypeError: fetch failed (caused by Error: no route)"
      expect([problems, world.logs]).toMatchObject([
        [{ group: 'job', key: 'a', kind: 'failed', why }],
        [`job/a has failed: ${why}`],
      ])
      const stack = /fetch failed\s+at .*callBank[^]*no route[^]*EHOSTUNREACH/
      expect(inspect(problems[0]!.error)).toMatch(stack)
      expect((await world.run().ask.timeline({ values: true }))[0]!.stack).toMatch(stack)
      expect(JSON.stringify(await world.run().ask.timeline())).not.toContain('callBank')
    }))

  test.for<[string, Script]>([
    ['code', async () => callBank()],
    ['code after a step', ctx => ctx.step('a', () => {}).then(callBank)],
    ['undo', ctx => ctx.step('a', () => {}, { undo: callBank }).then(() => Promise.reject(refusal('no')()))],
  ])('a run that is stuck in its %s is reported once, with the stack', ([, code]) =>
    inWorld(async world => {
      const problems = problemsOf(world)
      deployed.job = code
      await world.run().ask.start()
      await world.sleep(90_000)
      await world.run().ask.terminate()
      await world.reach(({ status }) => status === 'cancelled')
      expect(problems).toMatchObject([{ kind: 'stuck', error: { stack: expect.stringContaining('callBank') } }])
    }),
  )

  test('the log has the stack of an error without control characters, and none of a refusal', () =>
    inWorld(async world => {
      const logged: unknown[] = []
      world.sim.on('log', ({ data }) => logged.push(data))
      const throwing = (kind: string): never => {
        throw kind === 'error' ? new RangeError('a\n    at \x1b[2J') : refusal('no')()
      }
      deployed.job = (ctx, kind: string) => ctx.step('a', () => throwing(kind), { attempts: 1 })
      for (const kind of ['error', 'refusal']) await runAll(world, [kind], kind)
      expect(logged).toEqual([expect.any(RangeError), undefined])
      expect(inspect(logged[0])).toContain('throwing')
      for (const unwanted of ['\x1b', 'Attempt']) expect(inspect(logged[0])).not.toContain(unwanted)
    }))

  test('a step that keeps trying is a warning until it ends', () =>
    inWorld(async world => {
      const problems = problemsOf(world)
      deployed.job = async ctx => {
        const other = ctx.step('other', ({ attempt }) => attempt > 1 || callBank(), { backoff: { first: 20_000 } })
        await Promise.all([other, ctx.step('pay', ({ attempt }) => attempt > 5 || callBank(), { attempts: Infinity })])
        await ctx.receive('never')
      }
      await world.run().ask.start()
      const warned = async (ms: number): Promise<number> =>
        (await world.sleep(ms).then(() => countKeys(world.jobs, { where: { hasWarning: true } }))).count
      expect([await warned(10_000), await warned(15_000), await warned(15_000)]).toEqual([0, 1, 0])
      expect(problems).toMatchObject([{ kind: 'warning', why: expect.stringMatching(/^step 'pay' keeps failing/) }])
    }))
})

describe('all that match', () => {
  const statuses = async ({ jobs }: World): Promise<string> =>
    (await Array.fromAsync(keysOf(jobs), ({ status }) => status)).join(' ')

  test('runs are found by step and time, and only those are retried or deleted', () =>
    inWorld(async world => {
      const { jobs } = world
      deployed.job = failing
      await runAll(world, ['pay', 'ship', 'pay', 'mail'])
      const { items } = await findKeys(jobs, { where: { step: 'ship', endedAt: { gt: new Date(0) } } })
      expect(items).toMatchObject([
        { key: '1', fields: { code: 'step-failed', why: expect.stringContaining('no route') } },
      ])
      deployed.job = async () => {}
      expect(await retryRuns(jobs, { where: { step: 'pay' } })).toEqual({ count: 2 })
      expect(await deleteRuns(jobs, { where: { status: 'failed', step: 'ship' } })).toEqual({ count: 1 })
      await world.sleep(1_000)
      expect(await statuses(world)).toBe('done done failed')
      expect(await deleteRuns(jobs, { where: { status: 'done' } })).toEqual({ count: 2 })
      expect((await countKeys(jobs, { where: { status: 'failed' } })).count).toBe(1)
      await expect(findKeys(jobs, { where: { status: 'done' } })).rejects.toThrow('only its failed, stuck or cancelled')
      await expect(countKeys(jobs)).rejects.toThrow('has no index')
      await expect(deleteRuns(jobs, { where: {} })).rejects.toThrow('must be one of')
      await expect(retryRuns(jobs, { where: { status: 'done' } })).rejects.toThrow('must be one of')
    }))

  test('a flood has an event for each run and few lines, and each run is retried once', () =>
    inWorld(async world => {
      const problems = problemsOf(world)
      deployed.job = failing
      await runAll(
        world,
        Array.from({ length: 101 }, () => 'pay'),
      )
      expect(await retryRuns(world.jobs)).toEqual({ count: 101 })
      await world.sleep(1_000)
      await world.sim.close()
      const told = world.logs.map(line => Number(/^(\d+) more run/.exec(line)?.[1] ?? 1))
      expect([problems.length, told.reduce((a, b) => a + b), told.length < 10]).toEqual([202, 202, true])
    }))

  test('a run that leaves its status meanwhile is spared, and other groups are refused', () =>
    inWorld(async world => {
      deployed.job = failing
      await runAll(world, ['pay', 'pay'])
      const first = deleteRuns(world.jobs, { where: { status: 'failed' } })
      deployed.job = async () => {}
      world.run('0').tell.delete()
      await world.run('0').ask.run()
      expect([(await first).count, await statuses(world)]).toEqual([1, 'done'])
      const plain = persistent(behavior(import.meta, { name: 'plain', state: () => ({}), handlers: {} }))
      await expect(retryRuns(await world.sim.spawn(sharded(plain, { shards: 1 })))).rejects.toThrow('is no workflow')
    }))

  test('a queued run that begins meanwhile is not cancelled', async () => {
    const counts = new Set<number>()
    for (let ms = 0; ms < 40; ms++) {
      await inWorld(async world => {
        deployed.limit = { concurrency: 1 }
        deployed.job = ctx => ctx.step('work', () => done.push(ctx.key)).then(() => ctx.receive('go'))
        for (const key of ['a', 'b']) await world.run(key).ask.start()
        await world.sleep(1_000)
        world.run('a').tell.signal('go')
        await world.sleep(ms)
        const { count } = await deleteRuns(world.jobs, { where: { status: 'queued' } })
        await world.sleep(1_000)
        expect(done).toEqual(count === 1 ? ['a'] : ['a', 'b'])
        counts.add(count)
      }, ms + 1)
    }
    expect(counts).toEqual(new Set([0, 1]))
  })

  test('stuck and queued runs are ended first', () =>
    inWorld(async world => {
      await world.run('stuck').ask.start()
      await world.reach(isStuck, 'stuck')
      deployed.limit = { concurrency: 1 }
      deployed.job = ctx => ctx.receive('go').then(() => ctx.step('work', () => done.push(ctx.key)))
      for (const key of ['a', 'b', 'c']) await world.run(key).ask.start()
      await world.reach(({ status }) => status === 'running')
      expect(await deleteRuns(world.jobs, { where: { status: 'stuck' } })).toEqual({ count: 1 })
      expect(await deleteRuns(world.jobs, { where: { status: 'queued' } })).toEqual({ count: 2 })
      for (const key of ['a', 'd']) await world.run(key).ask.signal('go')
      await world.run('d').ask.run()
      expect([done, await statuses(world)]).toEqual([['a', 'd'], 'done done'])
    }))
})

describe('the index of a workflow', () => {
  const order = workflow(import.meta, {
    name: 'order',
    async run(ctx, input: { customer: string; more?: {}; stage?: string }) {
      const { stage = 'packed' } = input
      input.customer = 'changed'
      await ctx.sleep(5_000)
      ctx.progress(stage)
      await ctx.sleep(5_000)
    },
    index: (input, progress) => ({ customer: input.customer, stage: progress as string | undefined, ...input.more }),
  })

  test('has all runs, and follows their status and progress', () =>
    inWorld(async ({ sim, sleep }) => {
      const orders = await sim.spawn(sharded(order, { shards: 2 }))
      await orders.at('1').ask.start({ customer: 'ann' })
      await orders.at('2').ask.start({ customer: 'bob' })
      const find = async (ms: number) => await sleep(ms).then(() => findKeys(orders, { where: { customer: 'ann' } }))
      expect((await find(0)).items).toMatchObject([{ key: '1', fields: { status: 'running', stage: null } }])
      expect((await find(7_000)).items).toMatchObject([{ fields: { status: 'running', stage: 'packed' } }])
      const { items, incomplete } = await find(7_000)
      expect([items, incomplete]).toMatchObject([[{ fields: { status: 'done' } }], undefined])
      expectTypeOf(items[0]!.fields.customer).toEqualTypeOf<string>()
    }))

  test('refuses a start with bad fields, and reports a bad progress without harm to the run', () =>
    inWorld(async ({ sim }) => {
      sim.on('fault', () => {})
      const orders = await sim.spawn(sharded(order, { shards: 2 }))
      const { ask } = orders.at('1').with({ deadline: 60_000 })
      await expect(ask.start({ customer: 'x'.repeat(2_000) })).rejects.toThrow("'customer'")
      await expect(ask.start({ customer: '', more: { status: 1 } })).rejects.toThrow('choose another name')
      const more = Object.fromEntries(Array.from('abcdefg', name => [name, 1]))
      await expect(ask.start({ customer: '', more })).rejects.toThrow('up to 8 fields')
      await ask.run({ customer: 'ann', stage: 'x'.repeat(2_000) })
      expect((await countKeys(orders, { partial: true })).incomplete?.why).toContain("'stage'")
    }))

  test('is filled in for runs that have started under other code', () =>
    inWorld(async world => {
      const deploy = (index: (input: string) => { tag: string }) =>
        world.sim.spawn(sharded(workflow(import.meta, { name: 'tagged', index, run: deployed.job }), { shards: 2 }))
      deployed.job = ctx => ctx.receive('go')
      const before = await deploy(input => ({ tag: input }))
      await before.at('1').ask.start('a')
      await before.at('unstarted').ask.signal('go')
      await world.crash()
      const after = await deploy(input => ({ tag: input.toUpperCase() }))
      const filled = { items: [{ key: '1', fields: { tag: 'A' } }], incomplete: undefined }
      expect(await findKeys(after)).toMatchObject(filled)
      await after.at('1').ask.signal('other')
      expect(await findKeys(after)).toMatchObject(filled)
    }))

  test('follows new code also for a run that changes while it waits in its queue', () =>
    inWorld(async world => {
      const definition = { name: 'tagged', limit: { concurrency: 1 }, run: deployed.job }
      const deploy = (index: (input: string) => { tag: string }) =>
        world.sim.spawn(sharded(workflow(import.meta, { ...definition, index }), { shards: 1 }))
      const before = await deploy(input => ({ tag: input }))
      await queueOf(before).pause()
      await before.at('1').ask.start('a')
      await world.crash()
      const after = await deploy(input => ({ tag: input.toUpperCase() }))
      await after.at('1').ask.cancel()
      expect((await findKeys(after)).items).toMatchObject([{ fields: { status: 'cancelled', tag: 'A' } }])
    }))
})
