// A hot upgrade of available actors just after a node has joined, while handshakes and the first catch-up are under way.
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { HOSTS, type Room } from '../feeds/room.ts'

const NEXT_ROOM = new URL('../feeds/room.ts?next', import.meta.url)
const SEEDS = Array.from({ length: Number(process.env['SEEDS'] ?? 25) }, (_, at) => at + 1)
const LEVEL = 7

async function readDuringJoinAndUpgrade(cluster: SimulatedNodes): Promise<void> {
  const open = (name: string): Promise<Room> => cluster.system(name).spawn(HOSTS['available everywhere']!)
  const rooms = await Promise.all(cluster.names.map(open))
  await rooms[0]!.ask.set(LEVEL)
  const joined = await Promise.all(['c', 'd'].map(name => cluster.join(name).then(() => open(name))))

  const upgraded = Promise.all(cluster.names.map(name => cluster.system(name).upgrade(NEXT_ROOM)))
  const answers: Promise<number | string>[] = []
  for (let round = 0; round < 10; round++) {
    answers.push(...[...rooms, ...joined].map(room => room.ask.level().catch(String)))
    await cluster.system('a').sleep(5)
  }
  await upgraded
  expect(new Set(await Promise.all(answers))).toEqual(new Set([LEVEL]))
}

test.for(SEEDS)('every call is answered, and none sees an empty state (seed %i)', seed =>
  simulateNodes(seed, readDuringJoinAndUpgrade, { nodes: 2, latency: 10 }),
)
