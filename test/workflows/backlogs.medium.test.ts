// Queues with more jobs than an inbox reads at once, or a limiter keeps in memory.
import { deleteRuns, queueOf, RetryAfter } from '@troupe/actors/persistent'
import { simulateNodes } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { deployed, done, job, logsOf, reset } from './scripted.ts'
import { Gauge, inWorld, type World } from './simulated.ts'

const addJobs = ({ run }: World, from: number, length: number): Promise<unknown> =>
  Promise.all(Array.from({ length }, (_, n) => run(`k${from + n}`).ask.start()))

test.for([
  ['run', { rate: { count: 10, per: 400 } }],
  ['step', { concurrency: 10 }],
] as const)('a %s with %j keeps its pace while jobs are added, and all of them count', ([kind, numbers]) =>
  inWorld(async world => {
    const gauge = new Gauge()
    const limit = { name: 'mail', ...numbers }
    deployed.limit = kind === 'run' ? limit : undefined
    deployed.job = ctx => ctx.step('work', () => gauge.measure(world, 400), kind === 'run' ? {} : { limit })
    world.sim.store.delay = 10
    const { starts } = gauge
    let added = 0
    for (; starts.length <= 10 && added < 3_000; added += 500) await addJobs(world, added, 500)
    const { waiting } = await queueOf(world.jobs, 'mail').pause()
    await world.sleep(200)
    expect(waiting + starts.length).toBe(added)
    expect(starts[10]! - starts[0]!).toBeLessThan(480)
    expect(gauge.densest(399)).toBe(10)
  }),
)

const ADDERS = {
  'a caller': (world: World, onAdded: () => void) =>
    Promise.all(Array.from({ length: 500 }, (_, n) => world.run(`new${n}`).ask.start().then(onAdded))),
  'a parent'(world: World, onAdded: () => void) {
    const work = deployed.job
    deployed.job = async (ctx, input) => {
      if (ctx.key !== 'parent') return await work(ctx, input)
      for (let n = 0; n < 500; n++) await ctx.start(job, undefined, { key: `new${n}` }).then(onAdded)
    }
    return world.run('parent').ask.run()
  },
}

test.for(['a caller', 'a parent'] as const)('%s that adds jobs in bulk gives way to the permits of a rate', adder =>
  inWorld(
    async world => {
      const gauge = new Gauge()
      const limit = { name: 'mail', rate: { count: 1, per: 1_000 } }
      deployed.job = ctx => ctx.step('work', () => gauge.measure(world, 0), { limit })
      await addJobs(world, 0, 110)
      world.sim.store.delay = 5
      await world.sleep(2_500)
      await world.sleep(gauge.starts[2]! + 970 - world.sim.now())
      const startsSeen: number[] = []
      await ADDERS[adder](world, () => void startsSeen.push(gauge.starts.length))
      expect(startsSeen.filter(count => count === 3).length).toBeLessThan(150)
      expect(world.sim.now() - gauge.starts[3]!).toBeLessThan(500)
    },
    1,
    { threads: 0 },
  ),
)

test('a parent gets half of the time beside a queue that passes permits on without a pause', () =>
  inWorld(
    async world => {
      deployed.job = ctx => ctx.step('work', () => {}, { limit: { name: 'mail', concurrency: 1 } })
      world.sim.store.delay = 5
      await addJobs(world, 0, 200)
      const startedAt = world.sim.now()
      await ADDERS['a parent'](world, () => {})
      expect(world.sim.now() - startedAt).toBeLessThan(1_500)
    },
    1,
    { threads: 0 },
  ))

test.for([1, 2, 3])('each job of a large backlog gets one permit, through crashes: seed %i', seed =>
  inWorld(async world => {
    deployed.limit = { concurrency: 50 }
    deployed.job = ctx => ctx.step('work', () => done.push(ctx.key))
    await queueOf(world.jobs).pause()
    for (const when of ['before', 'after'] as const) {
      void addJobs(world, 0, 500).catch(() => {})
      await Promise.race([
        world.sim.store.crashAt(300 + Math.floor(world.sim.random() * 200), when),
        world.sleep(1_000),
      ])
      await world.crash()
    }
    await addJobs(world, 0, 500)
    expect(await queueOf(world.jobs).status()).toMatchObject({ waiting: 500 })
    await queueOf(world.jobs).resume()
    await world.sleep(10_000)
    expect([done.length, await queueOf(world.jobs).status()]).toMatchObject([500, { active: 0, waiting: 0 }])
  }, seed),
)

test('deleted jobs do not count, and hold up no other', () =>
  inWorld(async world => {
    deployed.limit = { rate: { count: 1, per: 1_000 } }
    deployed.job = async () => {}
    const queue = queueOf(world.jobs)
    await queue.pause()
    await addJobs(world, 0, 800)
    await world.crash()
    await deleteRuns(world.jobs, { where: { status: 'queued' } })
    expect(await queueOf(world.jobs).resume()).toMatchObject({ active: 0, waiting: 0 })
    const commits = world.sim.store.commits
    await world.run('new').with({ deadline: 200 }).ask.run()
    expect(world.sim.store.commits - commits).toBeLessThan(20)
  }))

test.for([1, 2])('a rate holds between clocks that differ, also when a node leaves: seed %i', seed =>
  simulateNodes(
    seed,
    async cluster => {
      reset()
      const [home, other] = [cluster.system('a'), cluster.system('b')]
      const gauge = new Gauge()
      deployed.limit = { rate: { count: 5, per: 2_000 } }
      deployed.job = ctx => ctx.step('call', () => gauge.starts.push(home.now()))
      // clocks that differ by less than 3 s are not corrected
      other.jumpClock(seed % 2 === 0 ? 2_500 : -2_500)
      for (const system of [home, other]) logsOf(system)
      const [jobs] = await Promise.all([home, other].map(system => system.spawn(sharded(job, { shards: 8 }))))
      // the shards spread over both nodes
      await home.sleep(20_000)
      const runs = Array.from({ length: 30 }, (_, n) => jobs!.at(`k${n}`).with({ deadline: 60_000 }))
      for (const run of runs) await run.ask.start()
      await home.sleep(4_500)
      await cluster.leave('b')
      for (const run of runs) await run.ask.result()
      expect(gauge.densest(1_999)).toBe(5)
    },
    { nodes: 2 },
  ),
)

test.for([2_500, -2_500])('pausesQueue lasts as long as asked, if clocks differ by %i ms', skew =>
  simulateNodes(
    1,
    async cluster => {
      reset()
      const [home, other] = [cluster.system('a'), cluster.system('b')]
      const starts: number[] = []
      deployed.limit = { concurrency: 1 }
      deployed.job = ctx =>
        ctx.step(
          'call',
          () => {
            starts.push(home.now())
            throw new RetryAfter(2_000, { pausesQueue: true })
          },
          { attempts: 1 },
        )
      other.jumpClock(skew)
      for (const system of [home, other]) logsOf(system)
      const [jobs] = await Promise.all([home, other].map(system => system.spawn(sharded(job, { shards: 8 }))))
      // the shards spread over both nodes
      await home.sleep(20_000)
      for (let n = 0; n < 10; n++) await jobs!.at(`k${n}`).ask.start()
      await home.sleep(30_000)
      const pauses = starts.slice(1).map((at, n) => Math.floor((at - starts[n]!) / 500) * 500)
      expect(pauses).toEqual(Array(9).fill(2_000))
    },
    { nodes: 2 },
  ),
)
