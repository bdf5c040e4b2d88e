// How many shards move at a time: while one does, all its keys wait, so none is to wait for others that have the same
// thread's work.
import { MoveFailed, type Ref } from '@troupe/actors'
import type { Router } from '@troupe/actors/hosting'
import { expect, test } from 'vitest'
import { rebalance } from '../src/sharding/rebalance.ts'

/** Shards that stand on `places`, and say when they begin to move and when their keys' actors have followed. */
function shards(places: readonly string[], begins: (thread: string) => void, ends: (thread: string) => void) {
  return places.map(node => {
    let to = ''
    const ask = {
      report: async () => ({ node, thread: 0, keys: 1, passed: 0 }),
      gathered: async () => {
        await new Promise(done => setImmediate(done))
        for (const thread of [`${node} 0`, to]) ends(thread)
      },
    }
    const move = async (at: { node: string; thread: number }): Promise<void> => {
      to = `${at.node} ${at.thread}`
      for (const thread of [`${node} 0`, to]) begins(thread)
      await Promise.resolve()
      if (at.node === 'lost') throw new Error('it has gone')
      if (at.node === 'small') throw new MoveFailed('too-large', 'it has too much')
      if (at.node === 'older') throw new MoveFailed('behavior', 'nothing goes back to older code')
    }
    return { ask, move, with: () => ({ ask }) } as unknown as Ref<Router>
  })
}

const fail = (error: Error): void => {
  throw error
}

test('a thread gives or takes one shard at a time, and several threads do so at once', async () => {
  const busy = new Set<string>()
  let most = 0
  const begins = (thread: string): void => {
    expect(busy).not.toContain(thread)
    most = Math.max(most, busy.add(thread).size)
  }
  const routers = shards(['a', 'a', 'b', 'b', 'c', 'c'], begins, thread => busy.delete(thread))
  const nodes = ['d', 'e'].map(name => ({ name, threads: [0, 1] }))
  const table = { epoch: 1, routers, owners: ['d', 'e', 'd', 'e', 'd', 'e'] }
  await rebalance(table, nodes, () => false, fail)
  expect(busy.size).toBe(0)
  expect(most).toBe(6)
})

test('what has failed is told when no shard is under way any more', async () => {
  let moved = 0
  const routers = shards(
    ['a', 'b', 'b'],
    () => {},
    () => moved++,
  )
  const nodes = ['lost', 'd'].map(name => ({ name, threads: [0] }))
  const settled = rebalance({ epoch: 1, routers, owners: ['lost', 'd', 'd'] }, nodes, () => false, fail)
  await expect(settled).rejects.toThrow('it has gone')
  expect(moved).toBe(4)
})

test('a shard that is too large for another node stays, which is told, and is not tried again and again', async () => {
  const routers = shards(
    ['a'],
    () => {},
    () => {},
  )
  const stay: string[] = []
  const nodes = [{ name: 'small', threads: [0] }]
  await rebalance(
    { epoch: 1, routers, owners: ['small'] },
    nodes,
    () => false,
    ({ message }) => stay.push(message),
  )
  expect(stay).toEqual(['it has too much'])
})

test('one that belongs on a node with older code stays, which is nothing to tell', async () => {
  const routers = shards(
    ['a'],
    () => {},
    () => {},
  )
  const nodes = [{ name: 'older', threads: [0] }]
  await expect(rebalance({ epoch: 1, routers, owners: ['older'] }, nodes, () => false, fail)).resolves.toBeUndefined()
})
