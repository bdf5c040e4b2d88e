// The rule of the warm-up, on a clock that only the windows advance.
import { expect, test, vi } from 'vitest'
import { cold, type Figures, FULL, type Plan, summarize } from './measure.ts'
import { median } from './statistics.ts'
import { compiled, measure, slowCalls, renamed, repeated } from './steady.ts'

const PLAN: Plan = { ...FULL, steady: { windowMs: 200, minMs: 2_000, maxMs: 5_000 } }
const FIXED: Plan = { warmup: 800, budget: 400, scale: 1 }

/** `valueAt`: the figure of the window that starts at that time. */
async function trial(
  valueAt: (ms: number) => number,
  { plan = PLAN, key = 'rate', waitFor = ['rate', 'p99'], pieceMs = 0 } = {},
): Promise<Figures> {
  let now = 0
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now)
  const run = (ms: number): number => {
    const value = valueAt(now)
    now += Math.max(ms, pieceMs)
    return value
  }
  const measuring = measure(plan, { run, summarize: values => ({ [key]: median(values) }), waitFor })
  return { ...(await measuring.finally(() => clock.mockRestore())), took: now }
}

test('a flat figure takes the least time', async () => {
  expect(await trial(() => 7)).toEqual({ rate: 7, rateCold: 7, took: 2_000 })
  expect(await trial(() => 7, { plan: compiled(PLAN) })).toMatchObject({ took: 1_000 })
  expect(await trial(() => 7, { plan: slowCalls(PLAN) })).toMatchObject({ took: 3_000 })
})

test('a cold plateau is not taken for the figure', async () => {
  expect(await trial(ms => (ms < 1_500 ? 190 : 8), { key: 'p99' })).toEqual({ p99: 8, p99Cold: 190, took: 3_200 })
})

test('a figure that climbs past the least time is measured at its top', async () => {
  expect(await trial(ms => Math.min(ms, 2_400))).toEqual({ rate: 2_400, rateCold: 0, took: 4_400 })
})

test.each([1.05, 0.95])('a trend of %s a window is marked after the most time', async factor => {
  expect(await trial(ms => factor ** (ms / 200))).toMatchObject({ rateUnsteady: 1, took: 5_000 })
})

test('a p99 may differ by more than a rate', async () => {
  const step = (ms: number): number => (ms < 1_400 ? 100 : 80)
  expect((await trial(step, { key: 'p99' }))['took']).toBe(2_000)
  expect((await trial(step))['took']).toBeGreaterThan(2_000)
})

test('a figure that is not waited for is still marked, also under another key', async () => {
  const figures = await trial(ms => ms, { waitFor: [] })
  expect(figures).toMatchObject({ rateUnsteady: 1, took: 2_000 })
  expect(renamed(figures, 'rate', 'alone')).toEqual({ alone: 1_600, aloneUnsteady: 1 })
})

test('what is no number is never steady', async () => {
  expect(await trial(() => NaN)).toHaveProperty('rateUnsteady')
})

test('long work runs twice, and a third time if the first run was cold', async () => {
  expect(await trial(() => 7, { pieceMs: 6_000 })).toMatchObject({ took: 12_000 })
  expect(await trial(ms => (ms === 0 ? 1 : 7), { pieceMs: 6_000 })).toEqual({ rate: 7, rateCold: 1, took: 18_000 })
})

test('a plan with fixed times has one warm-up and one window', async () => {
  expect(await trial(ms => ms, { plan: compiled(slowCalls(FIXED)) })).toEqual({ rate: 800, took: 1_200 })
  expect(await trial(ms => ms, { plan: cold(PLAN) })).toEqual({ rate: 0, took: 200 })
  let runs = 0
  expect(await repeated(FIXED, 'runs', async () => ({ runs: ++runs }))).toEqual({ runs: 1 })
})

test('windows are pooled, so a stall in one of them counts', () => {
  const quick = { count: 2, ms: 100, samples: [1, 1] }
  expect(summarize([quick, { count: 2, ms: 800, samples: [9, 9] }, quick])).toEqual({ rate: 6, p50: 1, p99: 9 })
})
