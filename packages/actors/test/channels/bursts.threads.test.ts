// The values of a burst share frames and wake-ups, which only real threads have.
import { shared, thread } from '@troupe/actors'
import { expect, onTestFinished, test } from 'vitest'
import { createTestSystem } from '../../../../test/harness/system.ts'
import { check, mixedValue, relay, SHARED_MARK } from './programs/bursts.ts'
import { latestDisplay, sendUpTo, showLatest, tryAtGate, tryOnce } from './programs/latest.ts'

test('the values of trySend arrive while its sender blocks its thread', async () => {
  const system = await createTestSystem({ threads: 1 })
  onTestFinished(() => system.close())
  const latest = new Int32Array(new SharedArrayBuffer(4))
  const numbers = system.channel<number>({ capacity: 1 })
  system.go(showLatest(numbers, shared(latest)), { on: thread(1) })
  await numbers.send(1)
  await expect.poll(() => Atomics.load(latest, 0), { timeout: 20_000 }).toBe(1)
  for (let n = 2; n <= 100; n++) {
    expect(numbers.trySend(n)).toBe(true)
    expect(Atomics.wait(latest, 0, n - 1, 20_000)).not.toBe('timed-out')
  }
})

test.each([1, 5, 6, 64, 65, 200])('the last of %i sends arrives while its sender blocks its thread', async count => {
  const system = await createTestSystem({ threads: 1 })
  onTestFinished(() => system.close())
  const latest = new Int32Array(new SharedArrayBuffer(4))
  const display = await system.spawn(latestDisplay, undefined, { on: thread(1) })
  const numbers = await display.ask.open(shared(latest))
  for (let n = 0; n < 100; n++) await numbers.send(0) // a steady sender gets credit
  for (let last = count; last <= 10 * count; last += count) {
    for (let n = last - count + 1; n <= last; n++) await numbers.send(n)
    for (let seen = 0; seen !== last; seen = Atomics.load(latest, 0))
      expect(Atomics.wait(latest, 0, seen, 20_000)).not.toBe('timed-out')
  }
})

test.each([
  { prefetch: 0, stages: 1 },
  { prefetch: 256, stages: 1 },
  { prefetch: 0, stages: 3 },
  { prefetch: 256, stages: 3 },
])(
  'send delivers values of all kinds once and in order, with $stages stages and prefetch $prefetch',
  async ({ prefetch, stages }) => {
    const count = 20_000
    const system = await createTestSystem({ threads: 2 })
    onTestFinished(() => system.close())
    const channels = Array.from({ length: stages }, () => system.channel<unknown>({ capacity: 512 }))
    const replies = system.channel<number>({ capacity: count })
    const bytes = shared(new Int32Array(new SharedArrayBuffer(4)).fill(SHARED_MARK))
    for (let n = 1; n < stages; n++) system.go(relay(channels[n - 1]!, channels[n]!, prefetch), { on: thread(n) })
    const checked = system.go(check(channels.at(-1)!, prefetch), { on: thread(1) })
    const withEnds: number[] = []
    for (let n = 0; n < count; n++) {
      const value = mixedValue(n, replies.sender, bytes)
      if (typeof value === 'object' && value !== null && 'reply' in value) withEnds.push(n)
      await channels[0]!.send(value)
    }
    channels[0]!.close()
    expect(await checked.done).toBe(count)
    const answered: unknown[] = []
    for (const _ of withEnds) answered.push((await replies.receive()).value)
    expect(answered).toEqual(withEnds)
  },
)

test('each unread value of a burst becomes a dead letter when the thread of its channel crashes', async () => {
  const system = await createTestSystem({ threads: 1 })
  onTestFinished(() => system.close())
  system.on('threadLost', () => {})
  let lost = 0
  system.on(
    'deadLetter',
    ({ method, reason, count }) => void (lost += method === 'send' && reason === 'lost' ? count : 0),
  )
  const [latest, gate] = [0, 1].map(() => new Int32Array(new SharedArrayBuffer(4))) as [Int32Array, Int32Array]
  const display = await system.spawn(latestDisplay, undefined, { on: thread(1) })
  const numbers = await display.ask.open(shared(latest))
  await numbers.send(0) // this thread gets credit, and keeps it as long as no timer runs
  display.tell.crashAt(shared(gate))
  await Promise.resolve()
  Atomics.wait(gate, 0, 0)
  for (let n = 0; n < 100; n++) expect(numbers.trySend(n)).toBe(true)
  Atomics.store(gate, 0, 2)
  Atomics.notify(gate, 0)
  await expect.poll(() => lost).toBe(100)
})

test.each([0, 100_000])(
  "a new goroutine's first tryReceive finds a value that was sent before, with capacity %i",
  async capacity => {
    const system = await createTestSystem({ threads: 1 })
    onTestFinished(() => system.close())
    await system.go(tryOnce(system.channel<number>()), { on: thread(1) }).done
    const numbers = system.channel<number>({ capacity })
    for (let n = 0; n < Math.max(1, capacity); n++) void numbers.send(n)
    const task = system.go(tryOnce(numbers), { on: thread(1) })
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100)
    expect(await task.done).toBe(0)
  },
)

test('tryReceive throws if a blocked thread keeps a buffered value out of its reach', async () => {
  const system = await createTestSystem({ threads: 1 })
  onTestFinished(() => system.close())
  const gate = new Int32Array(new SharedArrayBuffer(4))
  const values = system.channel<unknown>({ capacity: 4 })
  // Shared bytes keep the whole buffer on this thread.
  for (const value of [1, 2, shared(gate)]) await values.send(value)
  const task = system.go(tryAtGate(values, shared(gate)), { on: thread(1) })
  await expect.poll(() => Atomics.load(gate, 0), { timeout: 20_000 }).toBe(1)
  expect(values.tryReceive()).toEqual({ value: 1 })
  Atomics.wait(gate, 0, 1, 200)
  Atomics.store(gate, 0, 2)
  Atomics.notify(gate, 0)
  Atomics.wait(gate, 0, 2, 20_000)
  await expect(task.done).rejects.toThrow('cannot reach the next value')
  expect(await values.receive()).toEqual({ value: 2 })
})

test('the values that a worker thread drops in a burst share their dead letters', async () => {
  const system = await createTestSystem({ threads: 1 })
  onTestFinished(() => system.close())
  const counts: number[] = []
  system.on('deadLetter', ({ count }) => void counts.push(count))
  const numbers = system.channel<number>({ capacity: 1, overflow: 'dropOldest' })
  await system.go(sendUpTo(10_001, numbers), { on: thread(1) }).done
  await expect.poll(() => counts.reduce((sum, count) => sum + count, 0), { timeout: 20_000 }).toBe(10_000)
  expect(counts.length).toBeLessThan(1_000)
})
