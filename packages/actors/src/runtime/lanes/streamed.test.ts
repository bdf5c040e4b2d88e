// The values of a stream share frames and signals. Both ends of the lane run on this thread.
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { NumberedFrames } from '../../../test/numbered-frames.ts'
import type { Receive } from './lane.ts'
import { Lanes } from './lanes.ts'
import { SharedMemory } from './shared-memory.ts'

let sender: Lanes
let receiver: Lanes
let unread: number
const STREAM = 7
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
    sender.send(1, frames.write(1, unread++, 32), 32, true, STREAM)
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

describe('Lanes.append', () => {
  const scratch = new Int32Array(2)
  const bytes = new Uint8Array(scratch.buffer)
  const append = (n: number, stream = STREAM): boolean => {
    scratch.set([8, n])
    return sender.append(1, stream, bytes, 0, 8)
  }
  /** Sends a number in a part of 8 bytes, as a channel sends a value. */
  const send = (n: number, to = 1): boolean =>
    (to === 1 && append(n)) || (scratch.set([8, n]), sender.send(to, bytes, 8, true, STREAM))
  function framesOf(read: (receive: Receive) => unknown): number[][] {
    const all: number[][] = []
    read((_, words, start, length) => {
      expect(words[start >> 2]).toBe(length)
      all.push(Array.from({ length: length / 8 }, (_, part) => words[(start >> 2) + 2 * part + 1]!))
    })
    return all
  }
  const read = (): number[][] => framesOf(receive => receiver.poll(receive))

  test('extends an unread frame, which the receiver gets whole without a flush', () => {
    for (const n of [1, 2, 3]) send(n)
    expect(read()).toEqual([[1, 2, 3]])
    expect(read()).toEqual([])
    expect(receiver.hasWork()).toBe(false)
  })

  test.each<[string, () => unknown]>([
    ['the frame has been read', read],
    ['another frame has followed', () => sender.post(1, bytes, 8, false)],
    ['another stream has sent', () => sender.send(1, bytes, 8, true, STREAM + 1)],
    ['the sender has been declared lost', () => sender.memory.threadTable.declareLost(0)],
    ['the sender has heard of a lost thread', () => (sender.memory.threadTable.declareLost(2), sender.poll(() => {}))],
  ])('returns false once %s', (_, event) => {
    const memory = SharedMemory.create(3, { cores: 2, total: 0 })
    ;[sender, receiver] = [new Lanes(memory, 0), new Lanes(memory, 1)]
    send(1)
    expect(append(2)).toBe(true)
    event()
    expect(append(3)).toBe(false)
  })

  test('returns false while the receiver is reading the frame', () => {
    send(1)
    const results: boolean[] = []
    receiver.poll(() => results.push(append(2)))
    expect(results).toEqual([false])
  })

  test.each([1, 7, 100, 5_000])(
    'keeps the order around the ring and through its backlog, with a read after %i sends',
    every => {
      const count = 20_000
      const received: number[] = []
      for (let n = 0; n < count; n++) {
        send(n)
        if (n % every === 0) received.push(...read().flat())
      }
      for (let round = 0; round < 100; round++) {
        sender.poll(() => {})
        received.push(...read().flat())
      }
      expect(received).toEqual([...Array(count).keys()])
    },
  )

  test('lets reclaim report the whole frame, and leaves the lane usable for the next thread in its slot', () => {
    const { memory } = sender
    for (const n of [1, 2, 3]) send(n)
    memory.threadTable.declareLost(1)
    expect(framesOf(report => sender.reclaim(1, report))).toEqual([[1, 2, 3]])
    expect(memory.vacate(1)).toBe(true)
    receiver = new Lanes(memory, memory.threadTable.assignSlot(1)!)
    send(4, receiver.self)
    expect(read()).toEqual([[4]])
  })

  test('delivers the whole frame of a sender that is lost', () => {
    for (const n of [1, 2, 3]) send(n)
    sender.memory.threadTable.declareLost(0)
    expect(read()).toEqual([[1, 2, 3]])
  })
})
