// A group whose last two nodes end together while a third joins must not get a second set of shards.
import { behavior } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

/** The number of actors that each key has, on all nodes. */
const actors = new Map<string, number>()
const count = (key: string, change: number): void => void actors.set(key, (actors.get(key) ?? 0) + change)

const counted = behavior(import.meta, {
  name: 'counted',
  state: () => ({}),
  started: ctx => count(ctx.key!, 1),
  stopping: ctx => count(ctx.key!, -1),
  handlers: { ping: () => true },
})
const KEYS = Array.from({ length: 20 }, (_, at) => `key-${at}`)

const cases = [1, 2].flatMap(seed => [0, 5, 10, 30].map(ms => ({ seed, ms })))
test.for(cases)(
  'a key has one actor if one node closes $ms ms into the leave of the other: seed $seed',
  ({ seed, ms }) =>
    simulateNodes(
      seed,
      async cluster => {
        actors.clear()
        const [a, b] = [cluster.system('a'), cluster.system('b')]
        const [first] = await Promise.all([a, b].map(system => system.spawn(sharded(counted))))
        await Promise.all(KEYS.map(key => first!.at(key).ask.ping()))
        const left = b.leave()
        await a.sleep(ms)
        await a.close()
        const c = await cluster.join('c')
        const group = await c.spawn(sharded(counted))
        await left
        await Promise.all(KEYS.map(key => group.at(key).with({ deadline: 60_000 }).ask.ping()))
        expect([...actors.values()]).toEqual(KEYS.map(() => 1))
      },
      { nodes: 2 },
    ),
)
