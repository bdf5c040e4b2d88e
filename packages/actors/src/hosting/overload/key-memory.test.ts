import { setImmediate as renewal } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { KeyMemory } from './key-memory.ts'

const MIB = 2 ** 20
const COLLECTION_MS = 10

/** Returns the memory of a thread with a heap of 1,000 MiB, of which `old` is in use. */
function memoryWith(old: number) {
  const thread = { now: 0, collections: 0 }
  const collect = (): void => {
    thread.collections++
    thread.now += COLLECTION_MS
  }
  const heapGauge = { bytes: 1_000 * MIB, use: () => ({ old, young: 0 }), collect, watch() {} }
  const yieldToEventLoop = (): Promise<void> => Promise.resolve()
  const memory = KeyMemory.of({ platform: { now: () => thread.now, heapGauge, yieldToEventLoop } } as never)
  memory.onCollected(old)
  return { memory, thread }
}

test.each([
  ['nothing is known of them', 0, 100],
  ['awake ones take 1 MiB each at most', 2_500, 500],
  ['awake ones are tiny', 1_000_000, 3_200],
])('the keys that wake at once fit into the heap, if %s', (_, awake, window) => {
  expect(memoryWith(0.5).memory.measure(awake).window).toBe(window)
})

test.each([
  [0.5, 'none', 300],
  [0.82, 'full', 80],
  [0.95, 'full', 0.5],
])('a heap that is %d full has the pressure %s, and %d MiB for waiting messages', (old, pressure, mib) => {
  const { memory } = memoryWith(old)
  expect(memory.measure(0).pressure).toBe(pressure)
  expect(memory.maxParkedBytes / MIB).toBeCloseTo(mib)
})

test('forced collections take a tenth of the time of a full thread', () => {
  const { memory, thread } = memoryWith(0.85)
  for (; thread.now < 1_000; thread.now++) memory.measure(0)
  expect(thread.collections * COLLECTION_MS).toBe(100)
})

test('turns that write wait while large commits take a fiftieth of the heap', () => {
  const { writes } = memoryWith(0.5).memory
  const refund = writes.spend(15 * MIB)
  expect(writes.isSpent).toBe(false)
  writes.spend(6 * MIB)
  expect(writes.isSpent).toBe(true)
  refund()
  expect(writes.isSpent).toBe(false)
})

test('keys that wait to write take the places of new ones, until they have had their turn', async () => {
  const { memory } = memoryWith(0.5)
  const queue = Object.assign(memory.queueOf('pages'), { isEvictable: true })
  const gate = { tryEndSpawning: () => true } as never
  const useCredit = (): number => (queue.admits(gate) ? 1 + useCredit() : 0)
  expect(useCredit()).toBe(100)

  const refund = memory.writes.spend(30 * MIB)
  const cell = { queued: false }
  const keys = Array.from({ length: 70 }, () => ({ cell, proceed: () => void (cell.queued = true) }))
  for (const key of keys) memory.writes.wait(key)
  await renewal()
  expect(useCredit()).toBe(30)
  refund()
  await renewal()
  expect(useCredit()).toBe(30)
  cell.queued = false
  await renewal()
  expect(useCredit()).toBe(100)
})
