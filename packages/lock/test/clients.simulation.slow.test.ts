// Clients that fan out, disagree on permits, die or are stopped, and servers that are slow: plain and replicated.
import { after, behavior, goroutine, node, type Ref, select } from '@troupe/actors'
import { simulate, type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { type LockServer, lockServer, mutex, readWrite, semaphore } from '@troupe/lock'
import { replicated } from '@troupe/paxos'
import { describe, expect, test } from 'vitest'

type Locks = Ref<LockServer>
const LEASE_MS = 3_000
const times = <T>(count: number, make: (n: number) => T): T[] => Array.from({ length: count }, (_, n) => make(n))
const codeOf = (error: { code: string }): string => error.code

/** Runs ten tasks under a semaphore, each with a mutex inside. Returns how many ran at once. */
async function fanOut(
  locks: Locks,
  sleep: (ms: number) => Promise<void>,
  permits: number,
  gapMs: number,
): Promise<number> {
  let [running, peak] = [0, 0]
  const task = async (n: number): Promise<void> => {
    if (gapMs > 0) await sleep(n * gapMs)
    await using _permit = await semaphore(locks, 'connections', permits).acquire()
    peak = Math.max(peak, ++running)
    await sleep(1_000)
    await mutex(locks, 'results').using(() => sleep(10))
    running--
  }
  await Promise.all(times(10, task))
  return peak
}
const crawl = goroutine(import.meta, 'crawl', (ctx, locks: Locks, permits: number, gapMs: number) =>
  fanOut(locks, ms => ctx.sleep(ms), permits, gapMs),
)
const enter = goroutine(import.meta, 'enter', async (ctx, locks: Locks) => {
  const outcome = await mutex(locks, 'm')
    .using(() => 'entered')
    .catch(codeOf)
  return [outcome, await ctx.shield(() => mutex(locks, 'cleanup').using(() => 'cleaned'))]
})
const flood = goroutine(import.meta, 'flood', async (_ctx, locks: Locks) => {
  const enterOnce = (): Promise<string> => semaphore(locks, 's', 1).using(() => 'entered')
  return new Set(await Promise.all(times(1_010, () => enterOnce().catch(codeOf))))
})
const worker = behavior(import.meta, {
  name: 'lock worker',
  state: (locks: Locks) => ({ locks }),
  handlers: {
    permits: ({ state }) => Promise.all(times(10, n => semaphore(state.locks, 's', 3).using(() => n))),
    turns: ({ state }) => Promise.all(times(10, n => mutex(state.locks, 'm').using(() => n))),
    nested: ({ state }) => mutex(state.locks, 'm').using(() => mutex(state.locks, 'm').using(() => {})),
    take: async ({ state }, name: string) => void (await semaphore(state.locks, name, 1).acquire()),
  },
})

/** A write may ask for its lock in the handler's first line, or after an await. */
const writer = behavior(import.meta, {
  name: 'lock writer',
  state: (locks: Locks) => ({ locks, writes: 0 }),
  handlers: {
    async write(ctx, waitMs: number) {
      if (waitMs > 0) await select({ elapsed: after(waitMs) })
      return await mutex(ctx.state.locks, 'file').using(async () => {
        const { writes } = ctx.state
        await select({ elapsed: after(500) })
        return (ctx.state.writes = writes + 1)
      })
    },
    read: ctx =>
      mutex(ctx.state.locks, 'file').using(() => select({ elapsed: after(500) }).then(() => ctx.state.writes)),
    nested: ({ state }) => mutex(state.locks, 'file').using(() => mutex(state.locks, 'file').using(() => {})),
  },
  options: { write: { interleave: true }, nested: { interleave: true } },
})

describe.for(['plain', 'replicated'])('a %s server', hosting => {
  const open = async (cluster: SimulatedNodes, name: string): Promise<Locks> => {
    const system = cluster.system(name)
    if (hosting === 'replicated') return await system.spawn(replicated(lockServer, { durable: false }))
    return (await system.lookup(lockServer, 'locks')) ?? (await system.spawn(lockServer, undefined, { name: 'locks' }))
  }
  type Scenario = (locks: Locks, system: ReturnType<SimulatedNodes['system']>, cluster: SimulatedNodes) => Promise<void>
  const simulated = async (run: Scenario): Promise<void> => {
    await simulateNodes(1, async cluster => await run(await open(cluster, 'a'), cluster.system('a'), cluster))
  }

  test('a handler fans out, and its deadlocks are found afterwards', () =>
    simulated(async (locks, system) => {
      const [one, two] = [await system.spawn(worker, locks), await system.spawn(worker, locks)]
      expect(await Promise.all([one.ask.permits(), two.ask.permits(), one.ask.turns()])).toEqual(
        times(3, () => times(10, n => n)),
      )
      expect(await one.ask.nested().catch(codeOf)).toBe('lock-reentered')
      await Promise.all([one.ask.take('x'), two.ask.take('y')])
      const waiting = one.ask.take('y')
      await system.sleep(500)
      expect(await two.ask.take('x').catch(codeOf)).toBe('lock-cycle')
      await two.stop()
      await waiting
    }))

  test.each([0, 10])('interleaved handlers that ask after %i ms take turns at a mutex', waitMs =>
    simulated(async (locks, system) => {
      const ref = await system.spawn(writer, locks)
      const later = <T>(call: () => Promise<T>): Promise<T> => system.sleep(300).then(call)
      const write = (): Promise<number> => ref.ask.write(waitMs)
      expect(await Promise.all([write(), later(write)])).toEqual([1, 2])
      expect(await Promise.all([write(), later(() => ref.ask.read())])).toEqual([3, 3])
      expect(await Promise.all([ref.ask.read(), later(write)])).toEqual([3, 4])
      expect(await ref.ask.nested().catch(codeOf)).toBe('lock-reentered')
    }),
  )

  test('a semaphore limits tasks that start together or one by one', () =>
    simulated(async (locks, system) => {
      for (const [permits, gapMs] of [
        [3, 0],
        [3, 200],
        [1, 200],
      ] as const)
        expect(await system.go(crawl(locks, permits, gapMs)).done).toBe(permits)
    }))

  test('the permits of a semaphore change while it is never idle', () =>
    simulated(async locks => {
      const take = (permits: number) => semaphore(locks, 's', permits).tryAcquire()
      const [first, second, third] = [await take(1), await take(3), await take(3)]
      expect([await take(3), await take(1)]).toEqual([undefined, undefined])
      await first!.release()
      expect(await take(2)).toBeUndefined()
      const waiting = semaphore(locks, 's', 2).acquire()
      await second!.release()
      await waiting
      expect((await locks.ask.inspect('s')).listed).toMatchObject([
        { permits: 2, holders: [{ token: third!.token }, {}] },
      ])
      await mutex(locks, 'm').acquire()
      await readWrite(locks, 'rw').read.acquire()
      for (const other of [mutex(locks, 's'), semaphore(locks, 'm', 2), semaphore(locks, 'rw', 2)])
        expect(await other.acquire().catch(codeOf)).toBe('lock-mismatch')
    }))

  for (const holder of ['dead', 'living'])
    test(`dead waiters behind a ${holder} holder delay a lock by one lease`, () =>
      simulated(async (locks, system, cluster) => {
        await cluster.join('web', { threads: 0 })
        const remote = mutex(await open(cluster, 'web'), 'm')
        const held = await (holder === 'dead' ? remote : mutex(locks, 'm')).acquire({ lease: LEASE_MS })
        times(12, () => void remote.acquire({ lease: LEASE_MS }).catch(codeOf))
        await system.sleep(4_300)
        cluster.kill('web')
        if (holder === 'living') await held.release()
        expect(await mutex(locks, 'm').using(() => 'free', { wait: LEASE_MS + 100 })).toBe('free')
      }))

  test('living waiters keep their order for many leases, also if the server moves', () =>
    simulated(async (locks, system) => {
      const held = await mutex(locks, 'm').acquire()
      const order: number[] = []
      const all: Promise<unknown>[] = []
      for (const n of [3, 2, 1]) {
        all.push(mutex(locks, 'm').using(() => order.push(n), { lease: n * LEASE_MS }))
        await system.sleep(2_500)
      }
      if (hosting === 'plain') await system.move(locks, node('b'))
      expect(await mutex(locks, 'm').acquire({ wait: 20_000 }).catch(String)).toMatch(/not free within 20\d{3} ms/)
      await held.release()
      await Promise.all(all)
      expect(order).toEqual([3, 2, 1])
      expect(await locks.ask.inspect()).toMatchObject({ locks: 0 })
    }))

  test('a goroutine that is stopped while it waits does not enter', () =>
    simulated(async (locks, system) => {
      const held = await mutex(locks, 'm').acquire()
      const task = system.go(enter(locks))
      await system.sleep(1_000)
      void task.stop()
      await system.sleep(100)
      await held.release()
      expect(await task.done).toEqual(['stopped', 'cleaned'])
      expect(await locks.ask.inspect()).toMatchObject({ locks: 0 })
    }))
})

test.for([
  { slowMs: 3_000, outcome: 'held' },
  { slowMs: 8_000, outcome: 'expired' },
])('a free lock whose server needs $slowMs ms is not reported as taken', async ({ slowMs, outcome }) => {
  await simulateNodes(1, async cluster => {
    await (await cluster.join('slow', { threads: 0 })).spawn(lockServer, undefined, { name: 'locks' })
    const system = cluster.system('a')
    const locks = (await system.lookup(lockServer, 'locks'))!
    const unblock = cluster.block('slow')
    const all = [0, 100].map(wait =>
      mutex(locks, `m${wait}`)
        .using(() => 'held', { wait, lease: 2_000 })
        .catch(codeOf),
    )
    await system.sleep(slowMs)
    unblock()
    expect(await Promise.all(all)).toEqual([outcome, outcome])
  })
})

test("acquire() is not aborted by another request's signal, failure or repeats", () =>
  simulate(1, async sim => {
    const locks = await sim.spawn(lockServer)
    const lock = mutex(locks, 'm')
    const [ofHolder, ofQuitter] = [new AbortController(), new AbortController()]
    const held = await lock.acquire({ signal: ofHolder.signal })
    const patient = lock.using(() => 'entered', { lease: LEASE_MS })
    const quitter = lock.acquire({ signal: ofQuitter.signal }).catch(codeOf)
    await sim.sleep(LEASE_MS)
    ofHolder.abort()
    ofQuitter.abort()
    expect(await quitter).toBe('aborted')
    await held.release()
    expect(await patient).toBe('entered')
    expect(await Promise.all(times(5, n => lock.using(() => n)))).toEqual([0, 1, 2, 3, 4])
  }))

describe('a fan-out beyond 1,000 requests', () => {
  test('waits in the client, in order, where waits and signals still apply', () =>
    simulate(1, async sim => {
      const locks = await sim.spawn(lockServer)
      const slots = semaphore(locks, 's', 1)
      const held = await slots.acquire()
      const order: number[] = []
      const all = Promise.all(times(1_010, n => slots.using(() => order.push(n), { lease: 60_000 })))
      const abort = new AbortController()
      const aborted = slots.acquire({ signal: abort.signal }).catch(codeOf)
      expect(await slots.acquire({ wait: 500 }).catch(codeOf)).toBe('lock-wait-timeout')
      expect(await slots.tryAcquire()).toBeUndefined()
      abort.abort()
      expect(await aborted).toBe('aborted')
      expect(await locks.ask.inspect()).toMatchObject({ waiters: 1_000 })
      await held.release()
      await all
      expect(order).toEqual(times(1_010, n => n))
    }))

  test('ends with its goroutine', () =>
    simulate(1, async sim => {
      const locks = await sim.spawn(lockServer)
      await using _held = await semaphore(locks, 's', 1).acquire()
      const task = sim.go(flood(locks))
      await sim.sleep(500)
      await task.stop()
      expect(await task.done).toEqual(new Set(['stopped']))
      await sim.sleep(500)
      expect(await locks.ask.inspect()).toMatchObject({ waiters: 0 })
    }))
})
