// How many slow calls a leader is given at a time. Handlers take no time in a simulation, so the threads are real. A busy
// machine makes handlers slower, and the batches only smaller.
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem, thread } from '@troupe/actors'
import { replicated } from '@troupe/paxos'
import { expect, test } from 'vitest'
import { burst, type Calls, hold, slow } from './fixtures/slow-actor.ts'

const [MS, BURST] = [5, 300]
/** What fits into a batch where round trips are as long as they can be, with room for what the quick calls change. */
const MOST = 120

function largestBatch(times: readonly number[]): number {
  return Math.max(...[...Map.groupBy(times, time => time).values()].map(({ length }) => length))
}

test.each<[string, Calls]>([
  ['many quick reads', [300, 'read', 0]],
  ['a few quick writes', [4, 'write', 0]],
])('a burst of slow writes comes in small batches, also after %s', async (_, quick) => {
  await using system = await createSystem({ threads: 1, blockedAfter: 100_000 })
  const ref = await system.spawn(replicated(slow, { durable: false, replicas: 1 }))
  const times = await system.go(burst(ref, [[100, 'write', MS], quick], BURST, MS), { on: thread(1) }).done
  expect(largestBatch(times)).toBeLessThan(MOST)
})

test('and so it does to a new leader', async () => {
  await using system = await createSystem({ threads: 3, blockedAfter: 100_000 })
  const ref = await system.spawn(replicated(slow, { durable: false }))
  await system.go(burst(ref, [[100, 'write', MS]], 0, MS), { on: thread(3) }).done
  const bursting = system.go(burst(ref, [], BURST, MS), { on: thread(3) })
  await sleep(20)
  hold(2_000) // the first leader is on this thread
  expect(largestBatch(await bursting.done)).toBeLessThan(MOST)
})
