// Runs the rule on a model: one queue, whose servers each take one ask at a time.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { Congestion, type Waiter } from './congestion.ts'

const TIMEOUT_MS = 5_000
const shedder = { backlog: { note(): void {} } }

interface Model {
  /** How long an ask takes that starts at `now`. */
  readonly serviceMs: (now: number, index: number) => number
  readonly servers?: number
  /** The time that a reply needs to reach its caller. */
  readonly returnMs?: number
  /** How many asks the queue has served before. */
  readonly history?: number
}
interface Result {
  readonly answered: Waiter[]
  readonly refused: Waiter[]
}

const ask = (at: number, timeoutMs = TIMEOUT_MS, sender?: string): Waiter => ({
  startedAt: at,
  until: at + timeoutMs,
  sender,
})
const steady = (perSecond: number, ms: number, timeoutMs?: number, sender?: string): Waiter[] =>
  Array.from({ length: (perSecond * ms) / 1_000 }, (_, n) => ask((1_000 * n) / perSecond, timeoutMs, sender))
const burst = (at: number, count: number, timeoutMs?: number): Waiter[] =>
  Array.from({ length: count }, () => ask(at, timeoutMs))

function serve(
  all: readonly Waiter[],
  { serviceMs, servers = 1, returnMs = 0, history = 0 }: Model,
  shedding = true,
): Result {
  const asks = all.toSorted((a, b) => a.startedAt - b.startedAt)
  const congestion = new Congestion({ limits: { shedding }, shedder })
  const result: Result = { answered: [], refused: [] }
  const busy = Array.from({ length: servers }, () => ({ until: 0 }))
  let [arrived, served] = [0, history]
  for (const [index, waiter] of asks.entries()) {
    const server = busy.reduce((a, b) => (a.until <= b.until ? a : b))
    const now = Math.max(server.until, waiter.startedAt)
    while (arrived < asks.length && asks[arrived]!.startedAt <= now) arrived++
    const isRefused = congestion.refusesQueued(waiter, now, arrived - index - 1, served)
    if (waiter.until <= now) continue
    if (isRefused) {
      result.refused.push(waiter)
      continue
    }
    served++
    server.until = now + serviceMs(now, index)
    if (server.until + returnMs < waiter.until) result.answered.push(waiter)
  }
  return result
}
/** Returns the answers with shedding, as a share of those without. */
const gain = (asks: readonly Waiter[], model: Model): number =>
  serve(asks, model).answered.length / serve(asks, model, false).answered.length

describe('nothing is refused', () => {
  test('while no ask has expired, however long the queue is', () => {
    const { answered } = serve(steady(100, 20_000), { serviceMs: now => (now < 4_600 ? 290 : 0) })
    expect(answered).toHaveLength(2_000)
  })

  test('with shedding off', () => {
    expect(serve(steady(200, 20_000), { serviceMs: () => 50 }, false).refused).toEqual([])
  })

  test('while the backlog of a pause shrinks', () => {
    const { answered, refused } = serve(steady(100, 12_000), { serviceMs: now => (now === 0 ? 6_001 : 5) })
    expect([answered.length, refused.length]).toEqual([1_099, 0])
  })

  test('of a burst that fits, after a flood has ended', () => {
    const { refused } = serve([...steady(60, 30_000), ...burst(36_000, 99)], { serviceMs: () => 50 })
    expect(refused.filter(({ startedAt }) => startedAt === 36_000)).toEqual([])
  })

  test('of bulk work that fits, while short calls expire behind it', () => {
    const bulk = steady(40, 25_000, 30_000)
    const { answered } = serve([...bulk, ...steady(5, 50_000, 1_000)], { serviceMs: () => 50 })
    expect(answered.filter(({ startedAt, until }) => until - startedAt > 10_000)).toHaveLength(bulk.length)
  })
})

describe('a flood gets most of the capacity', () => {
  test.each([
    [1.2, 50, 1],
    [3, 50, 1],
    [10, 50, 1],
    [3, 1_000, 1],
    [10, 1_000, 1],
    [3, 1_000, 8],
  ])('at %d times the capacity, if a call takes %d ms on one of %d servers', (times, ms, servers) => {
    const perSecond = (servers * 1_000) / ms
    const asks = steady(times * perSecond, 60_000)
    const model = { serviceMs: () => ms, servers, history: ms < 1_000 ? 0 : 1_000 }
    expect(serve(asks, model).answered.length).toBeGreaterThan(0.9 * 60 * perSecond)
    expect(serve(asks, model, false).answered.length).toBeLessThan(0.5 * 60 * perSecond)
  })

  test('if replies take a while to reach their callers', () => {
    const { answered } = serve(steady(300, 12_000), { serviceMs: () => 10, returnMs: 200 })
    expect(answered.length).toBeGreaterThan(0.9 * 1_200)
  })

  test('in the end, if replies take a fifth of the timeout to reach their callers', () => {
    const { answered } = serve(steady(60, 60_000), { serviceMs: () => 50, returnMs: 1_000 })
    expect(answered.filter(({ startedAt }) => startedAt > 40_000).length).toBeGreaterThan(0.9 * 400)
  })
})

describe('nine tenths are answered of what would be without shedding', () => {
  test.each([
    [290, 6_000],
    [290, 12_000],
    [2_000, 12_000],
  ])('if calls take %d ms for %d ms, and then no time', (slowMs, spellMs) => {
    const model = { serviceMs: (now: number) => (now < spellMs ? slowMs : 0) }
    expect(gain(steady(100, spellMs), model)).toBeGreaterThanOrEqual(0.9)
  })

  test('or nearly, of one incident alone, however long the queue has run well before', () => {
    const model = { serviceMs: (now: number) => (now < 8_000 ? 290 : 0), history: 1_000_000 }
    expect(gain(steady(100, 8_000), model)).toBeGreaterThan(0.8)
  })

  test('if slow spells recur', () => {
    const spells = [0, 1, 2, 3, 4, 5].flatMap(n =>
      steady(10, 8_000).map(({ startedAt }) => ask(20_000 * n + startedAt)),
    )
    expect(gain(spells, { serviceMs: now => (now % 20_000 < 8_000 ? 1_500 : 0) })).toBeGreaterThanOrEqual(0.9)
  })

  // One run is a matter of luck, with or without shedding: a slow call that starts just in time costs many quick ones.
  test.each([1_530, 3_170])('on average, if a fifth of the calls take %d ms and the others no time', slowMs => {
    const asks = steady(5, 10_000)
    const duration = fc.noBias(fc.constantFrom(slowMs, 0, 0, 0, 0))
    const runs = fc.sample(fc.array(duration, { minLength: asks.length }), { seed: 1, numRuns: 300 })
    const answers = (shedding: boolean): number =>
      runs.flatMap(ms => serve(asks, { serviceMs: (_, index) => ms[index]! }, shedding).answered).length
    expect(answers(false)).toBeLessThan(0.9 * runs.length * asks.length)
    expect(answers(true) / answers(false)).toBeGreaterThanOrEqual(0.9)
  })

  test('if a quick burst starts just before its deadline, behind an ask that has expired', () => {
    const asks = [ask(0), ask(1, 100), ...burst(2, 1_000)]
    expect(gain(asks, { serviceMs: now => (now === 0 ? 4_800 : 0.15) })).toBeGreaterThanOrEqual(0.9)
  })
})

test('asks of actors are served while other asks are refused', () => {
  const begun = steady(4, 20_000, TIMEOUT_MS, 'an actor')
  const { refused } = serve([...steady(200, 20_000), ...begun], { serviceMs: () => 50 })
  expect(refused.filter(({ sender }) => sender !== undefined).length).toBeLessThan(0.05 * begun.length)
})

test('an ask that has hardly waited is not refused, though its queue falls behind', () => {
  const congestion = new Congestion({ limits: {}, shedder })
  const decide = (startedAt: number, timeoutMs?: number): boolean =>
    congestion.refusesQueued(ask(startedAt, timeoutMs), 5_000, 1_000, 0)
  for (const startedAt of [0, 10, 0]) decide(startedAt)
  expect([decide(4_990, 100), decide(20)]).toEqual([false, true])
})

test('an episode is on for one timeout after an ask has expired away from the head', () => {
  const congestion = new Congestion({ limits: {}, shedder })
  expect(congestion.isOn(5_000)).toBe(false)
  congestion.noteExpiry(ask(0), 5_000)
  expect([congestion.isOn(9_999), congestion.isOn(10_000)]).toEqual([true, false])
})

test.each([3, 10])('a slow handler answers every ask that comes 5 s after a flood at %d times its capacity', times => {
  const later = steady(0.5, 20_000).map(({ startedAt }) => ask(30_000 + startedAt))
  const { answered } = serve([...steady(times, 30_000), ...later], { serviceMs: () => 1_000, history: 1_000 })
  expect(answered).toEqual(expect.arrayContaining(later.filter(({ startedAt }) => startedAt >= 35_000)))
})
