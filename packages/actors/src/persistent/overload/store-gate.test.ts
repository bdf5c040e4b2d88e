// How many pass the gate before a slow store, and who. test/overload has whole floods.
import { expect, test } from 'vitest'
import { StoreGate } from './store-gate.ts'
import type { StoreWindow } from './store-window.ts'

/** A gate that has closed, before a store that reads at once and writes 25 keys a second. */
function closedGate() {
  const thread = { now: 0, tick: () => {} }
  const queue = { size: 0, observer: undefined as unknown as StoreWindow }
  const later = (_: number, tick: () => void) => (thread.tick = tick)
  const gate = new StoreGate(
    { platform: { now: () => thread.now }, phase: {}, limits: {}, later } as never,
    { queue } as never,
  )
  const exchange = (count: number, ms: number): void => {
    const batch = queue.observer.onSent(count)
    thread.now += ms
    queue.observer.onEnded(batch, true)
  }
  exchange(1, 1)
  queue.size = 20
  exchange(10, 400)
  return { gate, window: queue.observer, thread, queue, exchange }
}

test('a stall of its thread lets no more than one window pass', () => {
  const { gate, window, thread, queue } = closedGate()
  const waiter = { startedAt: 0, until: 60_000, sender: undefined, settled: false }
  for (let n = 0; n < 200; n++)
    gate.enter({ kind: 'ask', trips: 1, furtherPasses: () => 0, oldest: () => waiter, leave: () => void queue.size++ })
  queue.size = 0
  thread.now += 1_500
  thread.tick()
  expect(queue.size).toBe(Math.floor(window.limit))
})

test('reads that overtake a slow write do not blow the window up', () => {
  const { window, exchange } = closedGate()
  const { limit } = window
  window.onSent(10)
  for (let n = 0; n < 15; n++) exchange(1, 1)
  expect(window.limit).toBeLessThan(3 * limit)
})

test('an ask that cannot outwait the backlog holds up no other', () => {
  const { gate, thread, queue } = closedGate()
  const passed: number[] = []
  queue.size = 100
  for (const until of [2_000, 60_000]) {
    const oldest = () => ({ startedAt: 0, until, sender: undefined, settled: false })
    gate.enter({ kind: 'ask', trips: 1, furtherPasses: () => 0, oldest, leave: () => void passed.push(until) })
  }
  for (; thread.now < 1_500; thread.now += 10) thread.tick()
  expect(passed).toEqual([60_000])
})
