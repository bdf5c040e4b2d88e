// Streamed frames share signals. Both ends of the lane run on this thread.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { NumberedFrames } from '../../../test/numbered-frames.ts'
import { Lanes } from './lanes.ts'
import { SharedMemory } from './shared-memory.ts'

let sender: Lanes
let receiver: Lanes
let unread: number
const frames = new NumberedFrames(64)

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout'] })
  const memory = SharedMemory.create(2, { cores: 2, total: 0 })
  ;[sender, receiver, unread] = [new Lanes(memory, 0), new Lanes(memory, 1), 0]
})
afterEach(() => void vi.useRealTimers())

const poll = (): boolean => receiver.poll(() => unread--)
/** Streams frames to a receiver that reads at each signal. Returns the number of signals. */
function stream(count: number): number {
  let signals = 0
  for (let n = 0; n < count; n++) {
    sender.send(1, frames.write(1, unread++, 32), 32, true, true)
    if (!receiver.hasWork()) continue
    signals++
    poll()
  }
  return signals
}
const pause = (): Promise<void> => new Promise(done => process.nextTick(done))

test('Lanes.send signals each of a few streamed frames, and one in 64 of a burst', async () => {
  expect(stream(5)).toBe(5)
  expect(stream(640)).toBe(10)
  await pause()
  poll()
  expect(stream(1)).toBe(1)
})

test.each([
  ['the sender pauses', pause],
  ['the sender has computed for 2 ms', () => void vi.advanceTimersByTime(2)],
  ['another frame follows', () => void sender.send(1, frames.write(1, 0, 32), 32, true)],
])('the last frames of a burst are signalled when %s', async (_, event) => {
  for (let round = 0; round < 2; round++) {
    stream(10)
    expect(receiver.hasWork()).toBe(false)
    const paused = event()
    if (paused !== undefined) await paused
    expect(receiver.hasWork()).toBe(true)
    poll()
  }
})

test('Lanes.poll reads frames that have no signal yet, so that no message of a third thread overtakes them', () => {
  stream(10)
  expect(unread).toBe(5)
  poll()
  expect(unread).toBe(0)
})
