// The events of an available actor are not replicated, so its followers depend on which copy serves each call.
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { gatewayTo } from '../../packages/actors/test/fixtures/follower.ts'
import { HOSTS, type Room } from './room.ts'

const NEXT_ROOM = new URL('./room.ts?next', import.meta.url)

/** Opens one room on all nodes, and follows it from node a, which is its first owner. */
async function followRoom(cluster: SimulatedNodes) {
  const systems = cluster.names.map(name => cluster.system(name))
  for (const system of systems) system.on('log', () => {})
  const rooms: Room[] = await Promise.all(systems.map(system => system.spawn(HOSTS['available everywhere']!)))
  const a = cluster.system('a')
  await rooms[0]!.ask.set(1)
  await a.sleep(5_000)
  const { heard } = gatewayTo(a, rooms[0]!)
  await a.sleep(100)
  return { a, systems, rooms, heard }
}

test.for([1, 2, 3, 4, 5])('a follower gets every event during a hot upgrade (seed %i)', async seed => {
  const run = async (cluster: SimulatedNodes): Promise<void> => {
    const { a, systems, rooms, heard } = await followRoom(cluster)
    const callsPerNode = 20
    const talk = async (room: Room): Promise<void> => {
      for (let n = 0; n < callsPerNode; n++) await room.ask.say(n)
    }
    await Promise.all([...rooms.map(talk), ...systems.map(system => system.upgrade(NEXT_ROOM))])
    await a.sleep(2_000)
    expect(heard.flatMap(({ events }) => events)).toHaveLength(callsPerNode * rooms.length)
    expect(heard.filter(({ missed }) => missed)).toEqual([])
  }
  await simulateNodes(seed, run, { latency: 10 })
})

test('a follower learns of missed events after a partition that ends link by link', async () => {
  await simulateNodes(1, async cluster => {
    const { a, rooms, heard } = await followRoom(cluster)
    for (const other of ['a', 'b']) {
      cluster.cut('c', other)
      cluster.cut(other, 'c')
    }
    await a.sleep(1_000)
    await rooms[2]!.ask.say(1)
    for (const other of ['b', 'a']) {
      cluster.mend('c', other)
      await a.sleep(3_000)
    }
    expect(heard.some(({ missed }) => missed)).toBe(true)
  })
})
