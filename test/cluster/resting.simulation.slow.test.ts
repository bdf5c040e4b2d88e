// A group that nobody calls: its replicas have little to say to each other, and are there at once when they are wanted.
import { behavior } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { account } from '../fixtures/composed.ts'

const counter = behavior(import.meta, { name: 'counter', state: () => 0, handlers: { add: ctx => ++ctx.state } })

/**
 * ms that the first call takes, of a node that has lost sight of the leader's while the group was at rest for so long.
 */
const firstCall = (seed: number, rest: number): Promise<number> =>
  simulateNodes(seed, async cluster => {
    const [a, b] = [cluster.system('a'), cluster.system('b')]
    await a.spawn(replicated(account, { durable: false }), 100)
    const ref = await b.spawn(replicated(account, { durable: false }), 0)
    expect(await ref.ask.add(1)).toBe(101)
    await a.sleep(rest)
    for (const other of ['b', 'c']) {
      cluster.cut('a', other)
      cluster.cut(other, 'a')
    }
    const begun = b.now()
    expect(await ref.with({ deadline: 60_000 }).ask.add(1)).toBe(102)
    return b.now() - begun
  })

test('a leader that is lost then is replaced as soon after the next call as ever', async () => {
  const took = { busy: 0, resting: 0 }
  for (let seed = 1; seed <= 6; seed++) {
    took.busy = Math.max(took.busy, await firstCall(seed, 1_000))
    took.resting = Math.max(took.resting, await firstCall(seed, 300_000 + 2_000 * seed))
  }
  expect(took.resting).toBeLessThan(took.busy + 1_000)
})

test('half an hour at rest takes few steps', async () => {
  await simulateNodes(
    1,
    async cluster => {
      const a = cluster.system('a')
      const one = await a.spawn(replicated(counter, { durable: false }))
      const many = await a.spawn(sharded(counter, { init: undefined }))
      expect([await one.ask.add(), await many.at('x').ask.add()]).toEqual([1, 1])
      await a.sleep(1_800_000)
      expect([await one.ask.add(), await many.at('x').ask.add()]).toEqual([2, 2])
    },
    // Most steps are the nodes' counts of the replicas on their disks. Groups that did not rest would add 450,000.
    { steps: 150_000 },
  )
})
