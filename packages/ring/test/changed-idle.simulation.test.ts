// A rolling update changes a group's `idle`, and a rollback changes it again.
import { behavior, type Context } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulateNodes } from '@troupe/actors/testing'
import { available, sharded } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { expect, test } from 'vitest'

let stops = 0
const parts = { stopping: (_: Context, why: string) => void (why === 'stopped' && stops++), handlers: { touch() {} } }
const visit = behavior(import.meta, { name: 'visit', state: () => ({}), ...parts })
const mergedVisit = behavior(import.meta, {
  name: 'merged visit',
  state: () => mergeable({ count: counter() }),
  ...parts,
})
const KEYS = ['p', 'q', 'r', 's', 't', 'u']

test.each([
  ['plain', visit],
  ['persistent', persistent(visit)],
  ['available', available(mergedVisit, { durable: false })],
])('%s keys follow the value of their node', (_, inner) =>
  simulateNodes(
    1,
    async cluster => {
      const open = (name: string, idle: number) => cluster.system(name).spawn(sharded(inner, { idle, shards: 4 }))
      await open('a', 60_000)
      for (const [old, fresh, idle] of [
        ['a', 'b', 500],
        ['b', 'c', Infinity],
        ['c', 'a', 500],
        ['a', 'b', 60_000],
      ] as const) {
        const system = await cluster.join(fresh)
        await system.sleep(1_000) // shards come before the program opens the group
        const group = await open(fresh, idle)
        await cluster.leave(old)
        await Promise.all(KEYS.map(key => group.at(key).ask.touch()))
        stops = 0
        await system.sleep(3_000)
        expect(stops, `idle: ${idle}`).toBe(idle === 500 ? KEYS.length : 0)
      }
    },
    { nodes: 1, threads: 0 },
  ),
)
