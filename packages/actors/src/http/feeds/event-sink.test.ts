import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { EventSink, STALL_TIMEOUT_MS } from './event-sink.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

function connected(): { sink: EventSink; hangUp: () => void } {
  const sink = new EventSink(':')
  const hangUp = (sink.onCut = vi.fn<() => void>())
  return { sink, hangUp }
}
function push(sink: EventSink, count: number, chars: number): void {
  const text = 'x'.repeat(chars)
  for (let n = 0; n < count; n++) sink.push(text)
}

test.for([
  [5_000, 10],
  [100, 300_000],
] as const)('a burst of %i messages of %i characters reaches a reader that is slow', async ([count, chars]) => {
  const { sink, hangUp } = connected()
  push(sink, count, chars)
  sink.end()
  let taken = 0
  for (let chunk = await sink.take(); chunk !== undefined; chunk = await sink.take()) {
    taken += chunk.length
    vi.advanceTimersByTime(STALL_TIMEOUT_MS - 1)
  }
  vi.runAllTimers()
  expect(taken).toBe(count)
  expect(hangUp).not.toHaveBeenCalled()
})

test("a live answer replaces its feed's waiting one, and a reply overtakes both", async () => {
  const { sink } = connected()
  const [board, score] = [{}, {}]
  sink.pushAnswer('board 1', board)
  sink.push('event')
  sink.pushAnswer('score 1', score)
  sink.pushAnswer('board 2', board)
  sink.pushReply('reply')
  expect(await sink.take()).toEqual(['reply', 'board 2', 'event', 'score 1'])
  sink.pushAnswer('board 3', board)
  expect(await sink.take()).toEqual(['board 3'])
})

test('a reader that is behind keeps its connection while it takes pieces of one long message', async () => {
  const { sink, hangUp } = connected()
  push(sink, 2, 2 ** 21)
  await sink.take()
  for (let piece = 0; piece < 10; piece++) {
    vi.advanceTimersByTime(STALL_TIMEOUT_MS - 1)
    sink.noteProgress()
  }
  expect(hangUp).not.toHaveBeenCalled()
})

test('a reader that is behind and takes nothing loses its connection', () => {
  const { sink, hangUp } = connected()
  push(sink, 300, 10)
  vi.advanceTimersByTime(STALL_TIMEOUT_MS)
  expect(sink.hasEnded).toBe(true)
  expect(hangUp).toHaveBeenCalledOnce()
})

test('so does one that never reads up to the end', () => {
  const { sink, hangUp } = connected()
  push(sink, 1, 10)
  vi.advanceTimersByTime(10 * STALL_TIMEOUT_MS)
  expect(hangUp).not.toHaveBeenCalled()
  sink.end()
  vi.advanceTimersByTime(STALL_TIMEOUT_MS)
  expect(hangUp).toHaveBeenCalledOnce()
})

test('so does one that reads, but falls ever further behind', async () => {
  const { sink, hangUp } = connected()
  for (let second = 0; second < 20 && !sink.hasEnded; second++) {
    push(sink, 20, 100_000)
    await sink.take()
    vi.advanceTimersByTime(1_000)
  }
  expect(hangUp).toHaveBeenCalledOnce()
})
