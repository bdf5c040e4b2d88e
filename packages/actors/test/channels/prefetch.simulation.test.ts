// Loops with `prefetch`, while they end early, their channel's home moves, and nodes go. SEEDS sets the number of runs.
import {
  after,
  behavior,
  type Channel,
  goroutine,
  node,
  type Receiver,
  select,
  type Sender,
  thread,
} from '@troupe/actors'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'
import { chanOf, type Cores, onCores } from './cores.ts'

const SEEDS = Math.ceil(Number(process.env['SEEDS'] ?? 50) / 25)
const upTo = (end: number, start = 0): number[] => Array.from({ length: end - start }, (_, n) => start + n)
const sorted = (numbers: number[]): number[] => numbers.toSorted((a, b) => a - b)

function fill<C extends Sender<number>>(jobs: C, count: number): C {
  for (const job of upTo(count)) jobs.trySend(job)
  jobs.close()
  return jobs
}

type Ending = 'break' | 'a throw' | 'a stop in a sleep' | 'a stop that its body ignores'
let received: number[] = []

export const worker = goroutine(import.meta, 'worker', async (ctx, jobs: Receiver<number>, ending?: Ending) => {
  for await (const job of jobs.values({ prefetch: 8 })) {
    received.push(job)
    await ctx.sleep(100)
    if (ending === 'break') break
    if (ending === 'a throw') throw new Error('failed')
    if (ending !== undefined) await (ending === 'a stop in a sleep' ? ctx.sleep(1e9) : select({ late: after(1e9) }))
  }
})
export const source = behavior(import.meta, {
  name: 'source',
  state: () => ({}),
  handlers: { jobs: ctx => fill(ctx.channel<number>({ capacity: 30 }), 30).receiver },
})
const jobsOfB = async (cluster: SimulatedNodes): Promise<Receiver<number>> =>
  await (await cluster.system('a').spawn(source, undefined, { on: node('b') })).ask.jobs()

export const naturals = goroutine(import.meta, 'naturals', async (_, out: Sender<number>) => {
  for (let n = 0; ; n++) await out.send(n)
})

async function forSeeds(run: (cluster: SimulatedNodes) => Promise<void>): Promise<void> {
  for (let seed = 0; seed < SEEDS; seed++) {
    received = []
    const events: unknown[] = []
    await simulateNodes(seed, async cluster => {
      for (const system of cluster.names.map(name => cluster.system(name))) {
        for (const kind of ['fault', 'nodeChanged'] as const) system.on(kind, () => {})
        system.on('deadLetter', event => void events.push(event))
        system.on('log', event => void (event.actor?.startsWith('channel') && events.push(event)))
      }
      await run(cluster)
    })
    expect(events).toEqual([])
  }
}

export const consume = goroutine(import.meta, 'consume', async (ctx, jobs: Receiver<number>, prefetch: number) => {
  for await (const job of jobs.values({ prefetch, signal: ctx.signal })) {
    await ctx.shield(() => ctx.sleep(100))
    received.push(job)
  }
})
export const consumer = behavior(import.meta, {
  name: 'consumer',
  state: (args: [Receiver<number>, number]) => args,
  started: ctx => void ctx.go(consume(...ctx.state), { localName: 'consume', kind: 'service' }),
  handlers: {},
})

describe.each([0, 8])('values({ signal, prefetch: %i })', prefetch => {
  test.each([0, 90])('lets a service with %i waiting jobs leave its node at once, and loses none', waiting =>
    forSeeds(async cluster => {
      const a = cluster.system('a')
      const jobs = a.channel<number>({ capacity: 100 })
      await a.spawn(consumer, [jobs.receiver, prefetch], { on: node('b') })
      for (const job of upTo(waiting)) await jobs.send(job)
      await a.sleep(250)
      const startedAt = a.now()
      expect(await cluster.leave('b')).toEqual({ moved: expect.any(Number), left: [] })
      expect(a.now() - startedAt).toBeLessThan(3_000)
      for (const job of upTo(100, waiting)) await jobs.send(job)
      await a.sleep(15_000)
      expect(received).toEqual(upTo(100))
    }),
  )
})

describe.each([
  ['thread', thread(1), upTo(10, 1)],
  ['node', node('b'), [8, 9, ...upTo(8, 1)]],
])('values({ prefetch }) on another %s', (_, on, others) => {
  test.each<Ending>(['break', 'a throw', 'a stop in a sleep', 'a stop that its body ignores'])(
    'leaves its unused values to other receivers after %s, before those see the end',
    ending =>
      forSeeds(async cluster => {
        const a = cluster.system('a')
        const jobs = fill(a.channel<number>({ capacity: 10 }), 10)
        const task = a.go(worker(jobs, ending), { on })
        while (received.length === 0) await a.sleep(1)
        const rest = Array.fromAsync(jobs)
        await a.sleep(200)
        await task.stop()
        expect([received, await rest]).toEqual([[0], others])
      }),
  )

  test('stops the goroutine of produce when the loop is left', () =>
    forSeeds(async cluster => {
      const a = cluster.system('a')
      const numbers = a.produce(naturals)
      await a.go(worker(numbers, 'break'), { on }).done
      await expect(Array.fromAsync(numbers)).rejects.toMatchObject({ code: 'stopped' })
    }))
})

describe('values({ prefetch }) in a cluster', () => {
  const end = (cluster: SimulatedNodes, how: 'leave' | 'kill' | 'close' | 'drain'): unknown =>
    how === 'leave' || how === 'kill' ? cluster[how]('b') : cluster.system('b')[how]()

  test.each(['leave', 'close', 'drain'] as const)("gets each value once through a %s of the home's node", how =>
    forSeeds(async cluster => {
      const a = cluster.system('a')
      const jobs = await jobsOfB(cluster)
      const stuck = a.go(worker(jobs, 'a stop in a sleep'), { on: node('c') })
      const steady = a.go(worker(jobs), { on: thread(1) })
      await a.sleep(300)
      await end(cluster, how)
      if (how === 'drain') await end(cluster, 'kill')
      await a.sleep(3_000)
      await stuck.stop()
      await steady.done
      expect(sorted(received)).toEqual(upTo(30))
    }),
  )

  test.each(['leave', 'close', 'kill'] as const)("loses values to a %s of the loop's node only in a crash", how =>
    forSeeds(async cluster => {
      const a = cluster.system('a')
      const jobs = fill(a.channel<number>({ capacity: 10 }), 10)
      a.go(worker(jobs.receiver, 'a stop in a sleep'), { on: node('b') }).done.catch(() => {})
      await a.sleep(300)
      await end(cluster, how)
      expect(await Array.fromAsync(jobs)).toEqual(upTo(10, how === 'kill' ? 8 : 1))
    }),
  )

  test("yields its values and then NodeLost if the home's node crashes", () =>
    forSeeds(async cluster => {
      const a = cluster.system('a')
      const values = iterate(await jobsOfB(cluster), 4)
      await values.next()
      await a.sleep(50)
      await end(cluster, 'kill')
      await cluster.join('b')
      for (const value of [1, 2, 3]) expect((await values.next()).value).toBe(value)
      await expect(values.next()).rejects.toMatchObject({ code: 'node-lost' })
    }))
})

const iterate = <T>(from: Receiver<T>, prefetch: number): AsyncIterator<T> =>
  from.values({ prefetch })[Symbol.asyncIterator]()

describe('values({ prefetch }) between threads', () => {
  test('a prefetching loop sends no frames for values in a ring', () =>
    onCores(
      async cores => {
        const jobs = fill(cores.channel<number>(0, { capacity: 800 }), 800)
        const ends = [1, 2].map(to => cores.give(jobs, to))
        const shares = await Promise.all(ends.map(end => Array.fromAsync(end.values({ prefetch: 64 }))))
        expect(sorted(shares.flat())).toEqual(upTo(800))
        for (const end of ends) expect(chanOf(end).proxy?.sent ?? 0).toBeLessThan(10)
      },
      { rings: true },
    ))

  /** Three threads read with loops that each end after `perLoop` values, and take the home from each other. */
  async function readWhileMoving(cores: Cores, seed: number, perLoop: number): Promise<number[][]> {
    const jobs = cores.channel<number>(0, { capacity: seed % 7 })
    const read = async (end: Channel<number>): Promise<number[]> => {
      const share: number[] = []
      for (let left = 0; left === 0;) {
        left = perLoop
        for await (const job of end.values({ prefetch: 1 + (seed % 9) })) {
          share.push(job)
          if (job % 5 === 0) chanOf(end).proxy?.requestHome()
          await cores.sim.sleep(job % 3)
          if (--left === 0) break
        }
      }
      return share
    }
    const shares = Promise.all([jobs, cores.give(jobs, 1), cores.give(jobs, 2)].map(read))
    for (const job of upTo(60)) await jobs.send(job)
    jobs.close()
    return await shares
  }
  test.each([Infinity, 3])('gets each value once while the home moves, with loops of %d values', async perLoop => {
    for (let seed = 0; seed < 15 * SEEDS; seed++) {
      const check = async (cores: Cores): Promise<void> => {
        const logs: unknown[] = []
        cores.sim.on('log', event => void logs.push(event))
        const shares = await readWhileMoving(cores, seed, perLoop)
        expect([sorted(shares.flat()), logs], `seed ${seed}`).toEqual([upTo(60), []])
        if (perLoop === Infinity) expect(shares).toEqual(shares.map(sorted))
      }
      await onCores(check, { seed })
    }
  })

  test('yields its values before the error of fail(), also to calls of next that overlap', () =>
    onCores(async cores => {
      const jobs = cores.channel<number>(0, { capacity: 2 })
      const values = iterate(cores.give(jobs, 1), 8)
      const results = Promise.allSettled([values.next(), values.next(), values.next()])
      await cores.sim.sleep(50)
      for (const job of [1, 2]) await jobs.send(job)
      jobs.fail(new Error('broken'))
      expect(await results).toMatchObject([
        { value: { value: 1 } },
        { value: { value: 2 } },
        { reason: { message: 'broken' } },
      ])
    }))

  test('gives back channel ends that still work', () =>
    onCores(async cores => {
      const jobs = cores.channel<Channel<number>>(0, { capacity: 2 })
      const reply = cores.channel<number>(0, { capacity: 1 })
      for (const end of [reply, reply]) await jobs.send(end)
      const values = iterate(cores.give(jobs, 1), 8)
      await values.next()
      await cores.sim.sleep(50)
      await values.return!()
      await (await cores.give(jobs, 2).receive()).value!.send(7)
      expect((await reply.receive()).value).toBe(7)
    }))

  test('gives back strings of any kind unchanged', () =>
    onCores(async cores => {
      const texts = ['x', 'é', '\uFEFF', '\uD800', '😀'].flatMap(unit => [1, 50, 300, 2_000].map(n => unit.repeat(n)))
      const jobs = cores.channel<string>(0, { capacity: texts.length })
      for (const text of texts) await jobs.send(text)
      jobs.close()
      const values = iterate(cores.give(jobs, 1), 64)
      await values.next()
      await values.return!()
      expect(await Array.fromAsync(jobs)).toEqual(texts.slice(1))
    }))

  test('takes nothing ahead from a channel with overflow', () =>
    onCores(async cores => {
      const jobs = fill(cores.channel<number>(0, { capacity: 3, overflow: 'dropOldest' }), 3)
      await iterate(cores.give(jobs, 1), 8).next()
      expect(await Array.fromAsync(jobs)).toEqual([1, 2])
    }))

  test.each([-1, 1.5, 4_097, Infinity, '8'])('throws InvalidCall for %s', prefetch =>
    onCores(async cores => expect(() => iterate(cores.channel(0), prefetch as number)).toThrow(/prefetch.*0 to 4096/)),
  )
})

export const intake = goroutine(import.meta, 'intake', async (ctx, jobs: Sender<number>) => {
  for (let job = 0; job < 300; await ctx.sleep(2)) if (jobs.trySend(job)) job++
  jobs.close()
})
export const inBatches = goroutine(import.meta, 'inBatches', async (ctx, jobs: Receiver<number>) => {
  for (let isOpen = true; isOpen;) {
    isOpen = false
    for await (const job of jobs.values({ prefetch: 512 })) {
      received.push(job)
      await ctx.sleep(20)
      if ((isOpen = job % 5 === 4)) break
    }
  }
})
test('values that a loop gives back displace none that trySend has accepted on another thread', () =>
  forSeeds(async cluster => {
    const a = cluster.system('a')
    const jobs = a.channel<number>({ capacity: 4 })
    await a.goAll([intake(jobs), inBatches(jobs)], { on: [thread(1), node('b')] })
    expect(sorted(received)).toEqual(upTo(300))
  }))
