// Shards leave a node whose keys have too much to do: the rule by itself, and in a simulated cluster.
import { simulateNodes } from '@troupe/actors/testing'
import { type Site, slotOf } from '@troupe/actors/hosting'
import { sharded } from '@troupe/ring'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { measureLoads, ownersByLoad } from '../src/sharding/allocation.ts'
import { shardCoordinator } from '../src/sharding/shard-coordinator.ts'
import type { Table } from '../src/sharding/shard-table.ts'
import { witness } from './fixtures/witness.ts'

const SHARDS = 24
const nodes = ['a', 'b', 'c'].map(name => ({ name, threads: [1] }))
const loadOf = (name: string, owners: readonly string[], loads: readonly number[]): number =>
  loads.reduce((sum, load, shard) => sum + (owners[shard] === name ? load : 0), 0)

test('nothing moves where nobody has too much; else the most loaded one gets rid of what is better elsewhere', () => {
  const even = ['a', 'b', 'c', 'a', 'b', 'c']
  expect(ownersByLoad(even, [1, 1, 1, 1, 1, 1], nodes)).toBe(even)
  expect(ownersByLoad(even, [8, 0, 0, 8, 1, 1], nodes)).toEqual(['b', 'b', 'c', 'a', 'c', 'c'])
})

test('nobody is ever worse off than the worst was', () => {
  const shard = fc.tuple(fc.constantFrom('a', 'b', 'c'), fc.nat(100))
  fc.assert(
    fc.property(fc.array(shard, { minLength: 1, maxLength: 40 }), shards => {
      const [owners, loads] = [shards.map(([owner]) => owner), shards.map(([, load]) => load)]
      const next = ownersByLoad(owners, loads, nodes)
      const worst = (of: readonly string[]): number => Math.max(...nodes.map(({ name }) => loadOf(name, of, loads)))
      expect(worst(next)).toBeLessThanOrEqual(worst(owners))
    }),
  )
})

test.for([
  { what: 'was idle gets more', report: async () => ({ passed: 5_000 }), moves: true },
  { what: 'does not report gets no more', report: () => Promise.reject(new Error('lost')), moves: false },
  { what: 'counts from zero again gets no more', report: async () => ({ passed: 10 }), moves: false },
])('a node that $what shards', async ({ report, moves }) => {
  const owners = ['a', 'b', 'c'].flatMap(name => Array.from({ length: 8 }, () => name))
  const busy = async () => ({ passed: 6_000 })
  const routers = owners.map(owner => ({ ask: { report: owner === 'c' ? report : busy } }))
  const stats = { passed: owners.map(() => 5_000), relief: undefined, rests: 0, left: 0 }
  expect(await measureLoads(stats, { routers, owners } as unknown as Table, nodes as unknown as Site[])).toBe(moves)
})

test('hot keys of one node are spread over the others, live', async () => {
  await simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    const group = await a.spawn(sharded(witness, { shards: SHARDS }))
    const coordinator = (await a.lookup(shardCoordinator, 'witness'))!
    const { owners } = await coordinator.ask.table(0)
    const hot = owners.flatMap((owner, shard) => (owner === 'b' ? [keyIn(shard)] : []))
    for (let n = 1; n <= 1_200; n++) {
      for (const key of hot) group.at(key).tell.note('a', n)
      await a.sleep(10)
    }
    const now = (await coordinator.ask.table(0)).owners
    expect(hot.length).toBeGreaterThan(2)
    expect(new Set(hot.map(key => now[slotOf(key, SHARDS)])).size).toBe(3)
    expect(await Promise.all(hot.map(key => group.at(key).ask.note('a', 0)))).toEqual(hot.map(() => 1_201))
  })
})
function keyIn(shard: number): string {
  for (let n = 0; ; n++) if (slotOf(`key ${n}`, SHARDS) === shard) return `key ${n}`
}
