// A stop races with the values that a channel sends to the stopped receiver. Each seed times that race differently.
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
import { simulate, type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'
import { atHomes, type Cores, onCores } from './cores.ts'

type How = 'receive' | 'for await' | 'prefetch' | 'select'
let received: number[] = []

async function read(jobs: Receiver<number>, how: How): Promise<void> {
  if (how === 'for await') for await (const job of jobs) received.push(job)
  if (how === 'prefetch') for await (const job of jobs.values({ prefetch: 8 })) received.push(job)
  for (;;) {
    const got = await (how === 'select' ? select({ job: jobs.receiving() }) : jobs.receive())
    if (got.done) return
    received.push(got.value)
  }
}
export const worker = goroutine(import.meta, 'worker', (_, jobs: Receiver<number>, how: How) => read(jobs, how))
export const limited = goroutine(import.meta, 'limited', async (ctx, slots: Channel<null>) => {
  await slots.send(null)
  received.push(0)
  await ctx.shield(() => slots.receive())
})
export const reader = behavior(import.meta, {
  name: 'reader',
  state: () => ({}),
  handlers: {
    read: (_, jobs: Receiver<number>, how: How) => void read(jobs, how).catch(() => {}),
    fail(): void {
      throw new Error('failed')
    },
  },
  supervision: { onFault: 'restart' },
})

export const keeper = behavior(import.meta, {
  name: 'keeper',
  state: (jobs: Receiver<number>) => ({ jobs }),
  handlers: { get: ctx => ctx.state.jobs },
})

const JOBS = [1, 2, 3]
const SEEDS = Math.ceil(Number(process.env['SEEDS'] ?? 50) / 10)
const PLACES = { 'the same thread': thread(0), 'another thread': thread(1), 'another node': node('b') }

async function forSeeds(run: (cluster: SimulatedNodes) => Promise<void>): Promise<void> {
  for (let seed = 0; seed < SEEDS; seed++) {
    received = []
    await simulateNodes(seed, async cluster => {
      for (const name of cluster.names) cluster.system(name).on('fault', () => {})
      await run(cluster)
    })
  }
}

describe.each(Object.entries(PLACES))('a receiver on %s', (_, on) => {
  describe.each(['receive', 'for await', 'prefetch', 'select'] as const)('in %s', how => {
    test.each(['task.stop()', 'a restart'])('loses no value to %s, and the order is kept', end =>
      forSeeds(async cluster => {
        const a = cluster.system('a')
        for (const [capacity, values] of [
          [0, JOBS],
          [2, JOBS],
          [1, [1]],
        ] as const) {
          received = []
          const jobs = a.channel<number>({ capacity })
          const task = end === 'task.stop()' ? a.go(worker(jobs, how), { on }) : undefined
          const actor = task ? undefined : await a.spawn(reader, undefined, { on })
          await actor?.ask.read(jobs, how)
          await a.sleep(50)
          const stopped = task?.stop() ?? actor!.ask.fail().catch(() => a.sleep(50))
          void Promise.all(values.map(value => jobs.send(value))).then(() => jobs.close())
          await stopped
          await read(jobs, how)
          expect(received).toEqual(values)
        }
      }),
    )
  })

  test('frees its slot of a semaphore if it is stopped during a shielded receive', () =>
    forSeeds(async cluster => {
      const a = cluster.system('a')
      const slots = a.channel<null>({ capacity: 1 })
      const task = a.go(limited(slots), { on })
      while (received.length === 0) await a.sleep(0.01)
      await task.stop()
      await a.sleep(50)
      expect(slots.tryReceive()).toBeUndefined()
    }))
})

test.each(['leave', 'close'] as const)('%s() returns the value that is on its way to the program of that node', end =>
  forSeeds(async cluster => {
    const [a, b] = [cluster.system('a'), cluster.system('b')]
    const jobs = a.channel<number>({ capacity: 5_000 })
    const values = Array.from({ length: 5_000 }, (_, index) => index)
    for (const value of values) jobs.trySend(value)
    jobs.close()
    await a.spawn(keeper, jobs, { name: 'keeper', on: node('a') })
    void read(await (await b.lookup(keeper, 'keeper'))!.ask.get(), 'receive').catch(() => {})
    await a.sleep(10)
    await (end === 'leave' ? cluster.leave('b') : b.close())
    expect(received.length).toBeLessThan(values.length)
    await read(jobs, 'receive')
    expect(received).toEqual(values)
  }),
)

describe('values that were sent to a stopped receiver on another thread', () => {
  /** Sends each value to its own receiver on thread 1, and stops those before the values arrive. */
  async function stopReceivers<T>(cores: Cores, jobs: Channel<T>, values: T[]): Promise<void> {
    const far = cores.give(jobs, 1)
    for (const _ of values) void far.receive()
    await cores.sim.sleep(50)
    for (const value of values) jobs.trySend(value)
    cores.core(1).channels.waitsOutsideActors.abandon(new Error('stopped'))
  }

  test('return in their order, ahead of a full buffer', () =>
    atHomes(async cores => {
      const jobs = cores.channel<number>(0, { capacity: 1 })
      await stopReceivers(cores, jobs, JOBS)
      jobs.trySend(4)
      await cores.sim.sleep(50)
      expect(jobs.trySend(5)).toBe(false)
      expect(Array.from({ length: 5 }, () => jobs.tryReceive()?.value)).toEqual([1, 2, 3, 4, undefined])
    }))

  test('return with working channel ends in them', () =>
    onCores(async cores => {
      const [jobs, reply] = [cores.channel<Channel<number>>(0), cores.channel<number>(0, { capacity: 1 })]
      await stopReceivers(cores, jobs, [reply])
      await (await cores.give(jobs, 2).receive()).value!.send(7)
      expect((await reply.receive()).value).toBe(7)
    }))

  test('do not displace a newer value of a channel with dropOldest', () =>
    onCores(async cores => {
      cores.sim.on('deadLetter', () => {})
      const jobs = cores.channel<number>(0, { capacity: 1, overflow: 'dropOldest' })
      await stopReceivers(cores, jobs, [1])
      jobs.trySend(2)
      await cores.sim.sleep(50)
      expect([jobs.tryReceive()?.value, jobs.tryReceive()]).toEqual([2, undefined])
    }))

  test('are received before the channel ends, although its thread learns of the stop only after the close', () =>
    atHomes(async cores => {
      const jobs = cores.channel<number>(0)
      await stopReceivers(cores, jobs, [1])
      jobs.close()
      expect(await Array.fromAsync(jobs)).toEqual([1])
    }))

  test('hold up the end for 250 ms if their thread is blocked, and then return with a warning', () =>
    onCores(async cores => {
      const logs: string[] = []
      cores.sim.on('log', ({ text }) => void logs.push(text))
      const jobs = cores.channel<number>(0)
      const other = cores.give(jobs, 2)
      const release = cores.hold(0, 1)
      await stopReceivers(cores, jobs, [1])
      jobs.close()
      await cores.sim.sleep(10)
      const end = other.receive({ deadline: 300 })
      expect(await cores.fate(end)).toBe('waits')
      expect((await end).done).toBe(true)
      release()
      await cores.sim.sleep(50)
      expect((await other.receive()).value).toBe(1)
      expect(logs).toEqual([expect.stringContaining('may have got its end')])
    }))
})

const ticker = goroutine(import.meta, 'ticker', async (ctx, ms: number, ticks: Sender<number>) => {
  for (let due = ctx.now() + ms; ; due += ms) {
    await ctx.sleep(Math.max(0, due - ctx.now()))
    await ticks.send(due)
  }
})
const batch = goroutine(import.meta, 'batch', async (ctx, from: Receiver<number>, to: Sender<number[]>) => {
  for await (const first of from) {
    const values = [first]
    const until = ctx.now() + 1_000
    while (values.length < 3) {
      const got = await select({ next: from.receiving(), timeout: after(until - ctx.now()) })
      if (got.case === 'timeout' || got.done) break
      values.push(got.value)
    }
    await to.send(values)
  }
})

test('a value that returns to the channel of a cancelled producer causes no warning', async () => {
  const logs: string[] = []
  for (let seed = 1; seed <= 30; seed++) {
    await simulate(
      seed,
      async system => {
        system.on('log', ({ text }) => void logs.push(text))
        const ticks = system.produce<number>(out => ticker(10, out), { capacity: 1, overflow: 'dropNewest' })
        for await (const values of system.produce(batch, ticks)) if (values.length > 0) break
        await system.close()
      },
      { threads: 1, latency: 30 },
    )
  }
  expect(logs).toEqual([])
})
