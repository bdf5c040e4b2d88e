import { expect, onTestFinished, test, vi } from 'vitest'
import { Slots } from './slots.ts'

test('calls start in order, pass slow ones while a slot is spare, and need a timer only while they wait', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  onTestFinished(() => void vi.useRealTimers())
  const slots = new Slots(2, 1)
  const starts: number[] = []
  const ends: (() => void)[] = []
  const call = (): void =>
    void slots.run(() => new Promise<void>(end => (starts.push(performance.now()), ends.push(end))))
  call()
  await vi.advanceTimersByTimeAsync(100)
  call()
  expect(vi.getTimerCount()).toBe(0)
  call()
  call()
  await vi.advanceTimersByTimeAsync(1_900)
  ends[1]!()
  await vi.advanceTimersByTimeAsync(0)
  expect([starts, vi.getTimerCount()]).toEqual([[0, 100, 500, 2_000], 0])
})
