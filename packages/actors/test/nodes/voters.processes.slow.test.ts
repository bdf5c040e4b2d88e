// A deployment that ends the oldest nodes of a cluster together: these are all that vote.
import { afterEach, expect, test } from 'vitest'
import { createSystem, type System } from '@troupe/actors'
import { TestCluster } from '../fixtures/node-cluster.ts'

const cluster = new TestCluster('voters')
const systems: System[] = []
afterEach(async () => {
  await Promise.all(systems.map(system => system.close()))
  await cluster.end()
})
async function start(name: string, at?: string): Promise<System> {
  const node = cluster.options(name, at === undefined ? [] : [cluster.address(at)])
  const system = await createSystem({ threads: 0, node })
  systems.push(system)
  return system
}
const names = (of: System): string[] => of.nodes().map(({ node, state }) => `${node} ${state}`)

test('all five that vote leave at once; the others keep their majority, and admit a new node', async () => {
  const old = [await start('a')]
  for (const name of ['b', 'c', 'd', 'e']) old.push(await start(name, 'a'))
  const [f, g] = [await start('f', 'a'), await start('g', 'a')]
  for (const system of systems)
    await expect.poll(() => names(system).filter(one => one.endsWith(' up'))).toHaveLength(7)

  await Promise.all(old.map(system => system.leave()))
  await start('h', 'f')
  await expect.poll(() => names(f)).toEqual(['f up', 'g up', 'h up'])
  await expect.poll(() => [f, g].map(system => system.health().majority)).toEqual([true, true])
})
