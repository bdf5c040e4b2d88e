// The option `disturb` finds code that cannot move, and leaves other code alone. A failure tells its story.
import { behavior, type Channel, goroutine, node, type Receiver, type Ref, type Sender } from '@troupe/actors'
import { sites } from '@troupe/actors/hosting'
import { persistent } from '@troupe/actors/persistent'
import { simulate, simulateNodes, type Simulation, type SimulationOptions } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { counter } from '../../packages/actors/test/fixtures/upgrade/counter-1.ts'
import type { counter as newCounter } from '../../packages/actors/test/fixtures/upgrade/counter-2.ts'
import { problemsOf } from './play.ts'

const SEEDS = Array.from({ length: 12 }, (_, seed) => seed)

/** Returns the message of the first seed that fails. */
async function firstFailure(run: (seed: number) => Promise<unknown>): Promise<string | undefined> {
  for (const seed of SEEDS) {
    const [outcome] = await Promise.allSettled([run(seed)])
    if (outcome.status === 'rejected') return (outcome.reason as Error).message
  }
  return undefined
}

const diary = behavior(import.meta, {
  name: 'diary',
  state: () => ({ count: 0, starts: [] as string[] }),
  started: (ctx, why) => void ctx.state.starts.push(`${why} on ${sites(ctx)[0]!.name}`),
  handlers: { add: ctx => ++ctx.state.count, starts: ctx => ctx.state.starts },
})
const forgetful = behavior(import.meta, {
  name: 'forgetful',
  state: () => ({ count: 0 }),
  started: ctx => void (ctx.state.count = 0),
  handlers: {
    add: (ctx, by: number) => (ctx.state.count += by),
    fail(_ctx, _order: { sku: string }) {
      throw new Error('no such thing')
    },
  },
  supervision: { onFault: 'restart' },
})
const consume = goroutine(import.meta, 'consume', async (ctx, jobs: Receiver<number>) => {
  for (;;) await jobs.receive({ signal: ctx.signal })
})
const consumer = behavior(import.meta, {
  name: 'consumer',
  state: () => ({}),
  handlers: {
    jobs(ctx) {
      const { sender, receiver } = ctx.channel<number>()
      ctx.go(consume(receiver))
      return sender
    },
  },
})
const link = behavior(import.meta, {
  name: 'link',
  state: () => new URL('http://localhost'),
  handlers: { host: ctx => ctx.state.host },
})
const square = goroutine(import.meta, 'square', async (_ctx, from: Receiver<number>, to: Sender<number>) => {
  for await (const n of from) await to.send(n * n)
})

async function countToTen(actor: { readonly ask: { add(by: number): Promise<number> } }): Promise<void> {
  for (let n = 1; n <= 10; n++) if ((await actor.ask.add(1)) !== n) throw new Error('a count was lost')
}

describe('moves', () => {
  const count = (options: SimulationOptions) => (seed: number) =>
    simulate(seed, async sim => await countToTen(await sim.spawn(forgetful)), options)

  test('find a `started` hook that resets the state', async () => {
    expect(await firstFailure(count({}))).toBeUndefined()
    expect(await firstFailure(count({ disturb: { moves: false } }))).toBeUndefined()
    expect(await firstFailure(count({ disturb: true }))).toMatch(
      /\n» .* forgetful #1 +moves to thread \d\n.* started\('moved'\)\n.* add\(1\) → 1$/,
    )
  })

  test('find a state that cannot move, unless its actor is pinned', async () => {
    const use = (pinned: boolean) => async (sim: Simulation) => {
      const ref = await sim.spawn(link, undefined, { pinned })
      for (let n = 0; n < 10; n++) await ref.ask.host()
    }
    expect(await firstFailure(seed => simulate(seed, use(false), { disturb: true }))).toMatch(/URL.*pinned: true/)
    expect(await firstFailure(seed => simulate(seed, use(true), { disturb: true }))).toBeUndefined()
  })

  test('follow from the seed', async () => {
    const traceOf = (seed: number): Promise<string> =>
      simulateNodes(
        seed,
        async cluster => {
          await countToTen(await cluster.system('a').spawn(diary))
          return cluster.system('a').trace
        },
        { disturb: true },
      )
    for (const seed of [1, 2, 3]) expect(await traceOf(seed)).toBe(await traceOf(seed))
  })
})

describe('evictions', () => {
  const disturb = { moves: false }

  test('end a persistent key, which goes on with its stored state', async () => {
    const startsIn = (seed: number) =>
      simulate(
        seed,
        async sim => {
          const ann = (await sim.spawn(sharded(persistent(diary), { shards: 2 }))).at('ann')
          await countToTen(ann)
          return await ann.ask.starts()
        },
        { disturb },
      )
    let evicted = 0
    for (const seed of SEEDS) if ((await startsIn(seed)).length > 1) evicted++
    expect(evicted).toBeGreaterThanOrEqual(SEEDS.length / 2)
  })

  test('end a key in memory only if its group has `idle`', async () => {
    const count = (idle: number) => (seed: number) =>
      simulate(seed, async sim => await countToTen((await sim.spawn(sharded(diary, { idle }))).at('ann')), { disturb })
    expect(await firstFailure(count(Infinity))).toBeUndefined()
    expect(await firstFailure(count(60_000))).toMatch(/a count was lost[^]*diary 'ann' +is evicted/)
  })
})

describe('leaves', () => {
  test('take actors from guests, and leave the nodes of the test alone', async () => {
    const seen: string[] = []
    for (const seed of SEEDS) {
      await simulateNodes(
        seed,
        async cluster => {
          const ref = await cluster.system('a').spawn(diary, undefined, { on: node('b') })
          await countToTen(ref)
          seen.push((await ref.ask.starts()).join())
          expect(cluster.names).toEqual(['a', 'b'])
          for (const name of cluster.names) await cluster.system(name).spawn(diary)
        },
        { nodes: 2, disturb: { moves: false } },
      )
    }
    expect(seen).toContainEqual(expect.stringMatching(/^spawned on guest1,moved on [ab]$/))
  })

  test('do not hide a fault on a guest from the listeners of the test', async () => {
    const actors: string[] = []
    for (const seed of SEEDS) {
      await simulateNodes(
        seed,
        async cluster => {
          const a = cluster.system('a').on('fault', ({ actor }) => actors.push(actor))
          await expect((await a.spawn(forgetful)).ask.fail({ sku: 'pear' })).rejects.toThrow('no such thing')
          await a.sleep(100)
        },
        { nodes: 1, disturb: true },
      )
    }
    expect(actors).toHaveLength(SEEDS.length)
    expect(actors).toContainEqual(expect.stringContaining('guest1'))
  })

  test('report nothing if the test ends while a guest leaves', async () => {
    const problems: string[] = []
    for (let seed = 0; seed < 60; seed++) {
      await simulateNodes(
        seed,
        async cluster => {
          const a = cluster.system('a')
          problemsOf(a, problems)
          const diaries = await a.spawn(sharded(diary, { shards: 2 }))
          const jobs = await (await a.spawn(consumer)).ask.jobs()
          for (let n = 0; n < 5; n++) await jobs.send(await diaries.at(`${n}`).ask.add())
          await a.sleep(3 * seed)
        },
        { nodes: 1, disturb: true },
      )
    }
    expect(problems).toEqual([])
  })
})

describe('a failure', () => {
  test('shows the last messages and faults, and who still waits', async () => {
    const message = await firstFailure(seed =>
      simulate(seed, async sim => {
        sim.on('fault', () => {})
        const ref = await sim.spawn(forgetful)
        ref.tell.fail({ sku: 'pear' })
        for (let n = 0; n < 30; n++) await ref.ask.add(2)
        const [jobs, results] = [sim.channel<number>(), sim.channel<number>()]
        for (let n = 0; n < 3; n++) sim.go(square(jobs, results))
        for (let n = 0; ; n++) await jobs.send(n)
      }),
    )
    const lines = message!.split('\n')
    expect(lines.length).toBeLessThan(30)
    expect(lines[2]).toMatch(/^ +ms {2}thread {2}actor +event$/)
    expect(lines[3]).toMatch(/^! .* forgetful #1 {2}fault in fail \(restart\): no such thing$/)
    expect(lines[4]).toMatch(/⋮ +\(\d+ events up to here are left out\)$/)
    expect(message).toMatch(/forgetful #1 {2}add\(2\) → 60\n[^]*square #\d +receives 2\n/)
    expect(lines.slice(-2)).toEqual(['Waiting at the end:', '  3 × goroutine square for room in a channel'])
  })

  test('by a deadlock is found at once, although nodes have joined', async () => {
    const stuck = async (sim: Simulation): Promise<Channel<number>> => {
      const jobs = sim.channel<number>()
      await sim.go(square(jobs, jobs)).done
      return jobs
    }
    const message = await firstFailure(seed => simulateNodes(seed, all => stuck(all.system('a')), { disturb: true }))
    expect(message).toMatch(/nothing is left to happen[^]*goroutine square #1 for a value from a channel/)
  })
})

test('an upgrade reaches the actors that were on a guest', async () => {
  const run = async (sim: Simulation): Promise<void> => {
    const refs = await Promise.all(Array.from({ length: 8 }, () => sim.spawn(counter, 0)))
    await sim.upgrade(new URL('../../packages/actors/test/fixtures/upgrade/counter-2.ts', import.meta.url))
    for (const ref of refs) expect(await (ref as unknown as Ref<typeof newCounter>).ask.adds()).toBe(0)
  }
  const options = { nodes: 1, disturb: true }
  expect(await firstFailure(seed => simulateNodes(seed, all => run(all.system('a')), options))).toBeUndefined()
})

test('`waiting` lists the goroutines that a passing test leaves behind', async () => {
  await simulate(1, async sim => {
    const jobs = sim.channel<number>()
    const task = sim.go(square(jobs, sim.channel<number>()))
    await sim.sleep(100)
    expect(sim.waiting()).toEqual(['goroutine square #1 for a value from a channel'])
    jobs.close()
    await task.done
    expect(sim.waiting()).toEqual([])
  })
})

test('a mistyped option is refused', async () => {
  await expect(simulate(1, () => {}, { disturb: { move: true } as never })).rejects.toThrow("there is no option 'move'")
  await expect(simulate(1, () => {}, { disturb: { moves: 1 } as never })).rejects.toThrow('must be true or false')
})
