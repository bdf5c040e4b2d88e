// Without a crash, a step is neither repeated nor run twice at once: through moves, stops, and its own deadline.
import { offload } from '@troupe/actors'
import { deleteRuns, type Step, type StepOptions } from '@troupe/actors/persistent'
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { act, type Ctx, deployed, done, job, logsOf, reset } from './scripted.ts'
import { aborted, inWorld, World } from './simulated.ts'

const MINUTE = 60_000
/** A step that ignores its signal, and records its start and its end. */
const slow = (ctx: Ctx, sim: Simulation, ms: number, options?: StepOptions<unknown>, name = 'slow'): Promise<unknown> =>
  ctx.step(name, () => (done.push('start'), sim.sleep(ms).then(() => done.push('end'))), options)
const compute = offload(import.meta, 'compute', () => done.push('computed'))
const undo = (): unknown => done.push('undo')
const count = (what: string): number => done.filter(one => one === what).length

describe('in a cluster', () => {
  const KEYS = ['p', 'q', 'r', 's', 't', 'u']
  type Cluster = Parameters<Parameters<typeof simulateNodes>[1]>[0]
  async function open(system: Simulation) {
    logsOf(system)
    const jobs = await system.spawn(sharded(job, { shards: 6 }))
    return KEYS.map(key => jobs.at(key).with({ deadline: MINUTE }))
  }
  async function startOn(cluster: Cluster, script: (ctx: Ctx, home: Simulation) => Promise<unknown>) {
    const home = cluster.system('a')
    reset()
    deployed.job = ctx => script(ctx, home)
    const [runs] = await Promise.all(cluster.names.map(name => open(cluster.system(name))))
    await home.sleep(500)
    for (const run of runs!) await run.ask.start()
    return { home, runs: runs! }
  }

  test('a run follows its shard between two steps, and meanwhile answers and goes on with other branches', () =>
    simulateNodes(
      1,
      async cluster => {
        const { home, runs } = await startOn(cluster, async (ctx, sim) => {
          await Promise.all([slow(ctx, sim, 6_000), ctx.sleep(4_000).then(() => act(ctx, 'beside'))])
          await slow(ctx, sim, 2_000)
        })
        const moved: string[] = []
        home.on('moved', ({ key }) => key !== undefined && moved.push(key))
        await open(await cluster.join('b'))
        await home.sleep(4_500)
        for (const run of runs) await run.with({ deadline: 200 }).ask.status()
        expect([count('beside'), count('end'), moved]).toEqual([KEYS.length, 0, []])
        await home.sleep(2_500)
        expect(moved).not.toEqual([])
        for (const run of runs) await run.ask.result()
        expect(count('start')).toBe(2 * KEYS.length)
      },
      { nodes: 1, threads: 0 },
    ))

  test('when all nodes close, a step keeps its time though the node of its shard ends first', () =>
    simulateNodes(
      1,
      async cluster => {
        const { home } = await startOn(cluster, (ctx, sim) => slow(ctx, sim, 9_000))
        await open(await cluster.join('b'))
        await home.sleep(1_000)
        await Promise.all(cluster.names.map(name => cluster.system(name).close({ deadline: MINUTE })))
        await cluster.restart()
        for (const run of await open(cluster.system('a'))) await run.ask.result()
        expect(count('start')).toBe(KEYS.length)
      },
      { nodes: 1, threads: 0, turnLimit: 4_000 },
    ))

  test.each([
    ['waits for steps', 30_000, false],
    ['aborts steps in time to hand their runs over', 4_000, true],
  ])('a leave %s', (_, deadline, isRepeated) =>
    simulateNodes(
      1,
      async cluster => {
        const { home, runs } = await startOn(cluster, (ctx, sim) => slow(ctx, sim, 5_000))
        const before = home.now()
        expect((await cluster.leave('b', { deadline })).left).toEqual([])
        expect(home.now() - before).toBeLessThan(6_000)
        for (const run of runs) await run.ask.result()
        expect(count('start') > KEYS.length).toBe(isRepeated)
      },
      { nodes: 2, threads: 0 },
    ),
  )
})

test.each([0, 1])('an upgrade with %i threads leaves a long step alone, and the run then gets the new code', threads =>
  simulate(
    1,
    async sim => {
      const world = new World(sim)
      reset()
      await world.open()
      deployed.job = ctx => Promise.all([slow(ctx, sim, 5_000), ctx.sleep(2_000).then(() => act(ctx, 'next'))])
      await world.run().ask.start()
      await sim.upgrade(new URL('job-2.ts', import.meta.url), { deadline: 500 })
      expect([await world.run().ask.result(), done]).toEqual(['upgraded', ['start', 'end', 'next']])
    },
    { threads },
  ),
)

describe('a close', () => {
  test.each([undefined, 12_000, Infinity])(
    'with the deadline %s lets a step end, which can still call actors',
    deadline =>
      inWorld(async world => {
        const { sim, run } = world
        deployed.job = async ctx => {
          await ctx.step('ask', () => (done.push('ask'), sim.sleep(8_000).then(() => run('b').ask.start())))
          await act(ctx, 'next')
        }
        await run().ask.start()
        await sim.close({ deadline })
        expect([done, world.logs]).toEqual([['ask'], []])
        await world.restart()
        await world.sleep(1_000)
        expect([count('ask'), count('next')]).toEqual([2, 1])
      }),
  )

  test('aborts a step before its deadline, says so, and the next start repeats it', () =>
    inWorld(async world => {
      const { sim, run, logs } = world
      deployed.job = ctx => ctx.step('hang', ({ signal }) => (done.push('hang'), aborted(signal)))
      await run().ask.start()
      const before = sim.now()
      await sim.close({ deadline: 2_000 })
      expect(sim.now() - before).toBeLessThan(2_000)
      expect(logs).toEqual([expect.stringContaining('will be repeated')])
      await world.restart()
      await world.sleep(1_000)
      expect(done).toEqual(['hang', 'hang'])
    }))
})

test('a step without a deadline may take longer than the default one', () =>
  inWorld(async ({ sim, run }) => {
    deployed.job = ctx => slow(ctx, sim, 11 * MINUTE, { deadline: Infinity })
    await run().ask.run()
    expect(done).toEqual(['start', 'end'])
  }))

test('an attempt that throws cancels its offloaded calls, which end before the next attempt starts', () =>
  inWorld(async ({ run }) => {
    const work = (step: Step): unknown => {
      if (step.attempt > 1) return done.push('again')
      step.run(compute).catch(() => done.push('cancelled'))
      throw new Error('broken')
    }
    deployed.job = ctx => ctx.step('render', work, { backoff: { first: 1 } })
    await run().ask.run()
    expect(done).toEqual(['cancelled', 'again'])
  }))

describe('a function that outlives its attempt', () => {
  test('ends before the next attempt and the undo start, though its run hears of the failure at once', () =>
    inWorld(async ({ sim, run }) => {
      deployed.job = ctx =>
        slow(ctx, sim, 9_000, { deadline: 1_000, attempts: 2, undo }).catch((error: Error) =>
          act(ctx, 'heard').then(() => Promise.reject(error)),
        )
      await expect(run().ask.run()).rejects.toMatchObject({ code: 'step-failed' })
      expect(done).toEqual(['start', 'end', 'start', 'heard', 'undo heard', 'end', 'undo'])
    }))

  test.each(['step', 'run'])('keeps the permit of its %s', holder =>
    inWorld(async ({ sim, run }) => {
      const limit = { concurrency: 1 }
      if (holder === 'run') deployed.limit = limit
      deployed.job = ctx => slow(ctx, sim, 9_000, { deadline: 1_000, attempts: 1, ...(holder === 'step' && { limit }) })
      const ends = await Promise.allSettled([run('a').ask.run(), run('b').ask.run()])
      expect([ends[0].status, done]).toEqual(['rejected', ['start', 'end', 'start', 'end']])
    }),
  )

  test.each([
    [{ concurrency: 1 }, ['start', 'end']],
    [undefined, ['start']],
  ])('and has lost a race holds up its run only for a limit: %j', (limit, expected) =>
    inWorld(async ({ sim, run }) => {
      deployed.job = ctx => Promise.race([slow(ctx, sim, 9_000, { limit }), ctx.sleep(1_000)])
      await run().ask.run()
      expect([done, (await run().ask.timeline())[0]!.status]).toEqual([expected, 'abandoned'])
    }),
  )

  test('is still awaited when another one of its run has ended', () =>
    inWorld(async ({ sim, run, sleep }) => {
      const options = { deadline: 1_000, attempts: 2 }
      deployed.job = ctx => Promise.all([slow(ctx, sim, 3_000, options), slow(ctx, sim, 9_000, options)])
      await run().ask.start()
      await sleep(3_500)
      expect(done).toEqual(['start', 'start', 'end', 'start'])
    }))

  test('cannot offload more work', () =>
    inWorld(async ({ run, sleep }) => {
      const work = (step: Step): Promise<unknown> =>
        sleep(2_000)
          .then(() => step.run(compute))
          .catch((error: Error) => done.push(error.message))
      deployed.job = ctx => ctx.step('slow', work, { deadline: 1_000, attempts: 1 })
      await run().ask.start()
      await sleep(3_000)
      expect(done).toEqual([expect.stringContaining('has not ended within 1000 ms')])
    }))

  test('is awaited by the next actor of its key', () =>
    inWorld(async ({ sim, run }) => {
      deployed.job = ctx => slow(ctx, sim, 9_000)
      await run().ask.start()
      await run().stop()
      await run().ask.result()
      expect(done).toEqual(['start', 'end', 'start', 'end'])
    }))

  test('keeps its run on its thread', () =>
    inWorld(async ({ sim, run, sleep }) => {
      deployed.job = ctx => slow(ctx, sim, 5_000, { deadline: 100, attempts: 2, backoff: { first: 3_000 } })
      await run().ask.start()
      await sleep(2_000)
      await sim.upgrade(new URL('job-2.ts', import.meta.url))
      await sleep(2_000)
      expect(done).toEqual(['start', 'end', 'start'])
    }))

  test('and never ends delays a retry by a minute, and its undo until resume', () =>
    inWorld(async ({ sim, run, sleep, logs }) => {
      deployed.job = ctx => slow(ctx, sim, 1e9, { deadline: 1_000, attempts: 2, undo })
      await run().ask.start()
      await sleep(5 * MINUTE)
      expect(logs[0]).toContain("step 'slow' still runs 60 s after it was aborted")
      expect((await run().ask.status()).why).toBe("undo 'slow' waits for step 'slow', which ignores its signal")
      expect(done).toEqual(['start', 'start'])
      await run().ask.resume()
      await sleep(1_000)
      expect(done.at(-1)).toBe('undo')
    }))

  test.each([1, 2])('and never ends is forgotten with its run (%i attempts)', attempts =>
    inWorld(async ({ sim, jobs, run, sleep }) => {
      deployed.job = ctx =>
        ctx.step('slow', ({ attempt }) => attempt > 1 || sim.sleep(1e12), { deadline: 1_000, attempts })
      await run().ask.start()
      await sleep(31 * 1_440 * MINUTE)
      await deleteRuns(jobs, { where: { status: 'failed' } }) // a failed run stays until then
      deployed.job = ctx => act(ctx, 'slow').then(() => ctx.receive('go'))
      await run().ask.start()
      await sleep(100)
      await run().ask.cancel()
      await sleep(100)
      expect(done).toEqual(['slow', 'undo slow'])
    }),
  )
})

describe('a run with a bug in one branch', () => {
  const bug = (ctx: Ctx): Promise<never> => ctx.sleep(100).then(() => Promise.reject(new Error('bug')))

  test('reports it at once, and stores the step of another before it gets stuck', () =>
    inWorld(async ({ sim, run, sleep }) => {
      deployed.job = ctx => Promise.all([slow(ctx, sim, 5_000), bug(ctx)])
      await run().ask.start()
      await sleep(1_000)
      expect((await run().ask.status()).why).toContain('Error: bug')
      await sleep(5_000)
      deployed.job = ctx => Promise.all([slow(ctx, sim, 5_000), ctx.sleep(100)])
      expect(await run().ask.resume()).toBe(true)
      await run().ask.result()
      expect(done).toEqual(['start', 'end'])
    }))

  test('gets stuck also if the results of the others need several commits', () =>
    inWorld(async ({ run, sleep }) => {
      const download = sleep(1_000).then(() => 'x'.repeat(2 ** 21))
      deployed.job = ctx => Promise.all([...[1, 2, 3].map(() => ctx.step('get', () => download)), bug(ctx)])
      await run().ask.start()
      await sleep(2_000)
      expect(await run().ask.status()).toMatchObject({ status: 'stuck', finished: 4 })
    }))

  test('can be cancelled meanwhile', () =>
    inWorld(async ({ run, sleep }) => {
      deployed.job = ctx => Promise.all([ctx.step('hang', ({ signal }) => aborted(signal), { undo }), bug(ctx)])
      await run().ask.start()
      await sleep(1_000)
      await run().ask.cancel()
      await sleep(1_000)
      expect([(await run().ask.status()).status, done]).toEqual(['cancelled', ['undo']])
    }))
})
