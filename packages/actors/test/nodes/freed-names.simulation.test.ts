// The name of an actor that has moved and stopped is free, in whatever order the notices of its moves arrive.
import { behavior, node } from '@troupe/actors'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'

const SEEDS = Array.from({ length: 16 }, (_, seed) => seed)
const name = 'one'

const named = behavior(import.meta, { name: 'freed named', state: () => ({}), handlers: {} })

async function nodesThatFind(cluster: SimulatedNodes): Promise<string[]> {
  const found = await Promise.all(cluster.names.map(one => cluster.system(one).lookup(named, name)))
  return cluster.names.filter((_, at) => found[at] !== undefined)
}

describe('no node finds an actor that has moved and stopped', () => {
  test('if the notice from its former node reaches the registry after the release', async () => {
    for (const seed of SEEDS.slice(0, 3)) {
      await simulateNodes(seed, async cluster => {
        const [a, c] = [cluster.system('a'), cluster.system('c')]
        const ref = await c.spawn(named, undefined, { name, on: node('b') })
        cluster.cut('b', 'a')
        await ref.move(node('c'))
        await ref.stop()
        cluster.mend('b', 'a')
        for (let ms = 0; ms < 600; ms++) {
          expect(await a.lookup(named, name), `seed ${seed}`).toBeUndefined()
          await a.sleep(1)
        }
      })
    }
  })

  test.each([
    ['stopped on another thread', [node('c', 2), node('c', 1)]],
    ['left from another thread', [node('c', 2), node('c', 1), node('b')]],
    ['left and come back', [node('c', 2), node('b'), node('c', 1)]],
  ])('if a blocked main thread reads of its arrival when it has %s', async (_, stations) => {
    for (const seed of SEEDS) {
      const run = async (cluster: SimulatedNodes): Promise<void> => {
        const a = cluster.system('a')
        // The threads of c load the behavior before their main thread blocks.
        for (const on of stations) await a.spawn(named, undefined, { on })
        const ref = await a.spawn(named, undefined, { name, on: node('b') })
        const unblock = cluster.block('c')
        for (const on of stations) await ref.move(on)
        if (seed % 2 === 0) await ref.stop()
        unblock()
        await a.sleep(2_000)
        expect(await nodesThatFind(cluster), `seed ${seed}`).toEqual(seed % 2 === 0 ? [] : cluster.names)
        await ref.stop()
        expect(await nodesThatFind(cluster), `seed ${seed}`).toEqual([])
        await a.spawn(named, undefined, { name, on: node('c') })
      }
      await simulateNodes(seed, run, { threads: 2 })
    }
  })
})
