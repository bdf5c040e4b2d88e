import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { EventSink, STALL_TIMEOUT_MS } from './event-sink.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

function connected(): { outlet: EventSink; hangUp: () => void } {
  const outlet = new EventSink(':')
  const hangUp = (outlet.onCut = vi.fn<() => void>())
  return { outlet, hangUp }
}
function push(outlet: EventSink, count: number, chars: number): void {
  const text = 'x'.repeat(chars)
  for (let n = 0; n < count; n++) outlet.push(text)
}

test.for([
  [5_000, 10],
  [100, 300_000],
] as const)('a burst of %i messages of %i characters reaches a reader that is slow', async ([count, chars]) => {
  const { outlet, hangUp } = connected()
  push(outlet, count, chars)
  outlet.end()
  let taken = 0
  for (let chunk = await outlet.take(); chunk !== undefined; chunk = await outlet.take()) {
    taken += chunk.length
    vi.advanceTimersByTime(STALL_TIMEOUT_MS - 1)
  }
  vi.runAllTimers()
  expect(taken).toBe(count)
  expect(hangUp).not.toHaveBeenCalled()
})

test('a reader that is behind and takes nothing loses its connection', () => {
  const { outlet, hangUp } = connected()
  push(outlet, 300, 10)
  vi.advanceTimersByTime(STALL_TIMEOUT_MS)
  expect(outlet.hasEnded).toBe(true)
  expect(hangUp).toHaveBeenCalledOnce()
})

test('so does one that never reads up to the end', () => {
  const { outlet, hangUp } = connected()
  push(outlet, 1, 10)
  vi.advanceTimersByTime(10 * STALL_TIMEOUT_MS)
  expect(hangUp).not.toHaveBeenCalled()
  outlet.end()
  vi.advanceTimersByTime(STALL_TIMEOUT_MS)
  expect(hangUp).toHaveBeenCalledOnce()
})

test('so does one that reads, but falls ever further behind', async () => {
  const { outlet, hangUp } = connected()
  for (let second = 0; second < 20 && !outlet.hasEnded; second++) {
    push(outlet, 20, 100_000)
    await outlet.take()
    vi.advanceTimersByTime(1_000)
  }
  expect(hangUp).toHaveBeenCalledOnce()
})
