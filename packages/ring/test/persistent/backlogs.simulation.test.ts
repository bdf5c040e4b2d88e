// Backlogs of stored messages cost few round trips, and a slow key or message delays no other.
import { remind, type ReminderOptions } from '@troupe/actors/persistent'
import { expect, test } from 'vitest'
import { type AnyKey, type Ctx, run, script } from './script.ts'

const [SECOND, MINUTE] = [1_000, 60_000]
const set = (ctx: Ctx, when: ReminderOptions): void => remind(ctx, 'ring', when)
const flood = (ctx: Ctx, count: number): void => {
  for (let n = 0; n < count; n++) (ctx.self as AnyKey).tell.work(n)
}
/** A failing tell holds up its sender's later ones, but a failing reminder holds up no other. */
const remindAll = (ctx: Ctx, count: number): void => {
  for (let n = 0; n < count; n++) remind(ctx, 'work', { id: n, in: 0 }, n)
}
const fail = (): never => {
  throw new Error('broken')
}

test.each([
  ['returns', flood, () => {}],
  ['throws', remindAll, fail],
  ['rejects', remindAll, async () => fail()],
])('500 queued messages to a persistent actor whose handler %s are committed in shared batches', (_, send, end) => {
  const tried = new Set<number>()
  return run(script({ send, work: (_ctx, n: number) => (tried.add(n), end()) }), async ({ sim, a }) => {
    sim.store.delay = 20
    await a.ask.send(500)
    await sim.sleep(SECOND)
    expect(tried.size).toBe(500)
    expect(sim.store.commits).toBeLessThan(25)
  })
})

test('a handler that awaits still waits for the commit of a turn, also behind a failure', () => {
  const started: number[] = []
  let fill: () => void
  const work = async (_ctx: Ctx, n: number): Promise<void> => {
    if (started.push(n) > 1) return
    fill()
    fail()
  }
  return run(script({ remindAll, work }), async ({ sim, a }) => {
    fill = () => void (sim.store.isFull = true)
    await a.ask.remindAll(5)
    await sim.sleep(SECOND)
    expect(started).toEqual([0, 1])
    sim.store.isFull = false
  })
})

test('a reminder does not wait for a page of slow tells, which keep their order', () => {
  let sleep: (ms: number) => Promise<void>
  const b = script({
    set,
    flood,
    work: async (ctx, n: number) => (await sleep(SECOND), ctx.state.log.push(n)),
    ring: ctx => void (ctx.state.count = ctx.state.log.length),
  })
  return run(b, async ({ sim, a }) => {
    sleep = ms => sim.sleep(ms)
    await Promise.all([a.ask.set({ in: 20 * SECOND }), a.ask.flood(60)])
    await sim.sleep(2 * MINUTE)
    const { count, log } = await a.ask.state()
    expect(log).toEqual(Array.from({ length: 60 }, (_, n) => n))
    expect(count).toBeOneOf([20, 21, 22])
  })
})

test.each([{ every: 10 * SECOND }, { cron: '*/10 * * * * *', zone: 'UTC' }])(
  'a failing reminder is tried again by its next time: %j',
  when => {
    let isBroken = true
    return run(script({ set, ring: ctx => (isBroken ? fail() : ctx.state.count++) }), async ({ sim, a }) => {
      await a.ask.set(when)
      await sim.sleep(10 * MINUTE)
      isBroken = false
      await sim.sleep(11 * SECOND)
      expect((await a.ask.state()).count).toBeGreaterThan(0)
    })
  },
)

test('keys whose start hangs delay no other, however many they are', () => {
  const lateBy: number[] = []
  let sleep: (ms: number) => Promise<void> | void = () => {}
  const b = script(
    { set, ring: (ctx, { times }) => void (ctx.key === 'a' && lateBy.push(ctx.now() - times[0])) },
    { started: (ctx: Ctx) => ctx.key !== 'a' && sleep(25 * SECOND) },
  )
  return run(b, async ({ sim, a, group }) => {
    await Promise.all(Array.from({ length: 1_100 }, (_, n) => group.at(`slow ${n}`).ask.set({ in: 5 * MINUTE })))
    // The first comes with the herd, and the second when the sweep has woken the herd again.
    await Promise.all([1, 12].map(id => a.ask.set({ id, in: 5 * MINUTE + id * SECOND })))
    sleep = ms => sim.sleep(ms)
    await sim.sleep(5 * MINUTE + 14 * SECOND)
    expect(lateBy.map(ms => ms < SECOND)).toEqual([true, true])
  })
})
