// `tryReceive` on real threads, while another node has an end of the channel, so that the buffer has no ring.
import { type Channel, node, shared, type System, thread } from '@troupe/actors'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { createTestSystem } from '../../../../test/harness/system.ts'
import {
  echo,
  juggle,
  keepEnd,
  makeChannel,
  receiveThenTry,
  take,
  takeSizes,
  takeTogether,
} from './programs/pollers.ts'
import { upTo } from './ring-cores.ts'

let [system, far] = [] as unknown as [System, System]
beforeAll(async () => {
  const cluster = { cluster: `tries-${process.pid}`, join: ['a', 'b'], within: 60_000 }
  ;[system, far] = await Promise.all([
    createTestSystem({ threads: 2, node: { name: 'a', ...cluster } }),
    createTestSystem({ threads: 0, node: { name: 'b', ...cluster } }),
  ])
})
afterAll(() => Promise.all([system?.close(), far?.close()]))

async function withoutRing(capacity: number, count = 0, home = 0): Promise<Channel<any>> {
  const channel = await system.go(makeChannel(capacity), { on: thread(home) }).done
  const [ready, done] = [system.channel<true>(), system.channel<never>()]
  system.go(keepEnd(channel, ready, done), { on: node('b') })
  onTestFinished(() => done.close())
  await ready.receive()
  for (const n of upTo(count)) await channel.send(n)
  return channel
}

test.each([
  { count: 10, pauseEach: 1 },
  { count: 3_000, pauseEach: 7 },
  { count: 30_000, pauseEach: Infinity },
])('tries take all $count values of a buffer without a miss, with a pause after each $pauseEach', async plan => {
  const channel = await withoutRing(plan.count, plan.count)
  const values = await system.go(take(channel, plan.count + 1, plan), { on: thread(1) }).done
  expect(values).toEqual([...upTo(plan.count), undefined])
})

test.each([0, 1])('no try misses while threads compete for a buffer, and thread %i also receives', async receiving => {
  const channel = await withoutRing(3_000, 3_000)
  const shares = await Promise.all(
    upTo(3).map(at => {
      const plan = { pauseEach: 5, receiveEach: at === receiving ? 2 : Infinity }
      return system.go(take(channel, 1_000, plan), { on: thread(at) }).done
    }),
  )
  expect(shares.flat().toSorted((a, b) => a! - b!)).toEqual(upTo(3_000))
  for (const share of shares) expect(share).toEqual(share.toSorted((a, b) => a! - b!))
})

test.each([0, 14, 15, 16])('after %i receives, a try gets the value behind that of a pending receive', async count => {
  const channel = await withoutRing(100, 100)
  expect(await system.go(receiveThenTry(channel, count), { on: thread(1) }).done).toEqual(upTo(count + 2))
})

test.each([
  ['trySend', 1],
  ['trySend', 500],
  ['send', 1],
  ['send', 40],
] as const)('tries find what their own thread has just passed to %s, %i times', async (call, count) => {
  const channel = await withoutRing(1_000)
  expect(await system.go(echo(channel, count, call), { on: thread(1) }).done).toEqual([...upTo(count), undefined])
})

test('threads that poll the channels of each other lose no value, and no try throws', async () => {
  const channels = [await withoutRing(16, 8), await withoutRing(16, 8)]
  const counts = await Promise.all(upTo(3).map(at => system.go(juggle(channels, 1_000), { on: thread(at) }).done))
  expect(Math.min(...counts)).toBeGreaterThan(0)
  for (const channel of channels) channel.close()
  const left = await Promise.all(channels.map(channel => Array.fromAsync(channel)))
  expect(left.flat().toSorted((a, b) => a - b)).toEqual(upTo(8).flatMap(n => [n, n]))
})

test('two threads that empty the large buffers of each other do not wait for each other', async () => {
  const channels = [await withoutRing(5_000, 5_000, 2), await withoutRing(5_000, 5_000, 1)]
  const gate = shared(new Int32Array(2))
  const tasks = channels.map((channel, at) => system.go(takeTogether(channel, 300, gate), { on: thread(at + 1) }).done)
  expect(await Promise.all(tasks)).toEqual([upTo(300), upTo(300)])
})

test.each([0, 100])('tries take a backlog of many bytes that starts with %i small values', async small => {
  const channel = await withoutRing(200)
  const sizes = upTo(small + 100).map(n => (n < small ? 1 : 100_000))
  for (const size of sizes) await channel.send('x'.repeat(size))
  expect(await system.go(takeSizes(channel, sizes.length), { on: thread(1) }).done).toEqual(sizes)
})
