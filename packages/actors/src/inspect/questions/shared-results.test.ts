import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { SharedResults } from './shared-results.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['performance'] }))
afterEach(() => void vi.useRealTimers())

test('callers share work that is under way, and its result for 50 times its cost', async () => {
  const results = new SharedResults(100, 10_000)
  let runs = 0
  const get = (costMs: number): Promise<number> =>
    results.get(
      'key',
      async () => ++runs,
      () => costMs,
    )
  expect(await Promise.all([get(20), get(20)])).toEqual([1, 1])
  vi.advanceTimersByTime(999)
  expect(await get(0)).toBe(1)
  vi.advanceTimersByTime(1)
  expect(await get(0)).toBe(2)
  vi.advanceTimersByTime(99)
  expect(await get(0)).toBe(2)
  vi.advanceTimersByTime(1)
  expect(await get(60_000)).toBe(3)
  vi.advanceTimersByTime(10_000)
  expect(await get(0)).toBe(4)
})

test('a failure is not kept', async () => {
  const results = new SharedResults(1_000)
  await expect(results.get('key', () => Promise.reject(new Error('no')))).rejects.toThrow('no')
  expect(await results.get('key', async () => 'yes')).toBe('yes')
})
