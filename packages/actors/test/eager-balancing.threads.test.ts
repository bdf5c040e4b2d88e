// Eager balancing and pools on real threads. No round ever comes here, so each move is an eager one. A busy machine may
// need several tries before a thread is seen idle, so the tests repeat their work until it has spread.
import { availableParallelism } from 'node:os'
import { createSystem, pool, type Ref, thread } from '@troupe/actors'
import { afterAll, expect, test } from 'vitest'
import { cruncher, foreman, link } from './fixtures/eager.ts'
import { clerk, customer } from './fixtures/pools.ts'

const system = await createSystem({ threads: 2, balance: { every: 1e9 }, askDeadline: 60_000 })
afterAll(() => system.close({ drain: false }))

const TIMEOUT_MS = 60_000
const distinct = (values: readonly unknown[]): number => new Set(values).size

async function happens(attempt: () => Promise<boolean>): Promise<boolean> {
  for (let tries = 0; tries < 200; tries++) if (await attempt()) return true
  return false
}

test('children that compute run on both threads', { timeout: TIMEOUT_MS }, async () => {
  const boss = await system.spawn(foreman)
  expect(await happens(async () => distinct(await boss.ask.run(8, 5)) === 2)).toBe(true)
})

test('an actor with a long turn leaves the thread of a pinned one', { timeout: TIMEOUT_MS }, async () => {
  const neighbour = await system.spawn(link, undefined, { on: thread(1) })
  const hog = await system.spawn(cruncher, undefined, { on: thread(1), pinned: false })
  expect(
    await happens(async () => distinct(await Promise.all([neighbour.ask.thread(), hog.ask.crunch(15)])) === 2),
  ).toBe(true)
})

test(
  'a ring comes together, also after a long turn at its start, and loses no token',
  { timeout: TIMEOUT_MS },
  async () => {
    const spawns = [1, 2, 1, 2].map(on => system.spawn(link, undefined, { on: thread(on), pinned: false }))
    const ring: Ref<typeof link>[] = await Promise.all(spawns)
    await Promise.all(ring.map((one, index) => one.ask.precede(ring[(index + 1) % ring.length]!)))
    await Promise.all(ring.map(one => one.ask.prepare(12)))
    let laps = 0
    const isTogether = await happens(async () => {
      await ring[0]!.ask.start(100 * ring.length)
      laps += 100
      return distinct(await Promise.all(ring.map(one => one.ask.thread()))) === 1
    })
    expect(isTogether).toBe(true)
    expect(await Promise.all(ring.map(one => one.ask.passed()))).toEqual(ring.map(() => laps))
  },
)

test('a pool has members on both threads, and its ref works on each', { timeout: TIMEOUT_MS }, async () => {
  const office = await system.spawn(pool(clerk, { strategy: 'roundRobin' }), 'post')
  expect(distinct([await office.ask.thread(), await office.ask.thread()])).toBe(2)
  for (const on of [1, 2]) {
    const visitor = await system.spawn(customer, undefined, { on: thread(on) })
    expect(await visitor.ask.visit(office)).toBe('post')
    expect(await (await visitor.ask.open('branch')).ask.office()).toBe('branch')
  }
  await office.stop({ drain: true })
})

test("with balance: 'on' each core has a host thread", { timeout: TIMEOUT_MS }, async () => {
  const own = await createSystem({ balance: 'on' })
  const spawnOn = (on: number): Promise<unknown> => own.spawn(link, undefined, { on: thread(on) })
  await spawnOn(availableParallelism())
  await expect(spawnOn(availableParallelism() + 1)).rejects.toThrow('there is no thread')
  await own.close()
})
