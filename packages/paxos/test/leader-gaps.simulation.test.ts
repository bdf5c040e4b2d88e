// For how long nobody can write when a group has lost its leader, in simulated time: clients write all the time, on a node
// to which nothing happens. What real processes add is what their machine takes to close a socket, to run them, and to
// write to its disks (`pnpm chaos leaders`).
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { replicas, replicated } from '@troupe/paxos'
import { expect, test, vi } from 'vitest'
import { nodeReplicas } from '../src/hosting/node-replicas.ts'
import { ReplicaDriver } from '../src/hosting/replica-driver.ts'
import { account } from './fixtures/replicated-actors.ts'

/** How many leaders each test takes away. */
const LEADERS = Number(process.env['LEADERS'] ?? 200)
/** ms that a message takes at most; the others know within 44 ms that a node was killed. */
const LATENCY = 2
const [REPLICAS, CLIENT, OTHER] = [['a', 'b', 'c'], 'd', 'e'] as const
const kind = replicated(account, { nodes: REPLICAS, durable: false, electionTimeout: 500 })

/** As a process that was stopped: nobody hears it, and it hears nobody. */
function stop(cluster: SimulatedNodes, name: string): void {
  for (const other of cluster.names) {
    if (other === name) continue
    cluster.cut(name, other)
    cluster.cut(other, name)
  }
}

/** ms between two writes, at most. */
async function gap(seed: number, lose: (cluster: SimulatedNodes, leader: string) => void): Promise<number> {
  const run = async (cluster: SimulatedNodes): Promise<number> => {
    const client = cluster.system(CLIENT)
    const ref = await client.spawn(kind, 0)
    let last = client.now()
    let [longest, left] = [0, Infinity]
    const write = async (): Promise<void> => {
      for (; left > 0; left--) {
        await ref.with({ deadline: 20_000 }).ask.deposit(1)
        longest = Math.max(longest, client.now() - last)
        last = client.now()
        await client.sleep(10)
      }
    }
    const writers = [write(), write(), write()]
    await client.sleep(100 + client.random() * 300)
    const { leader } = await replicas(ref).inspect()
    longest = 0
    lose(cluster, leader!.split('!')[0]!)
    left = 10
    await Promise.all(writers)
    return longest
  }
  return await simulateNodes(seed, run, { nodes: 5, latency: LATENCY })
}

test.each<
  [string, (cluster: SimulatedNodes, leader: string) => void, { p50: number; longest: number; minLeaders?: number }]
>([
  ['is killed', (cluster, leader) => cluster.kill(leader), { p50: 40, longest: 100 }],
  // Nobody heard of the end before all nodes had said that they knew of it
  [
    'is killed while a client stands still',
    (cluster, leader) => {
      stop(cluster, OTHER)
      cluster.kill(leader)
    },
    { p50: 40, longest: 100 },
  ],
  // Election timeouts are random, so the median of a few gaps says nothing
  ['stands still', stop, { p50: 750, longest: 900, minLeaders: 7 }],
])('a leader %s', async (_, lose, { p50, longest, minLeaders = 1 }) => {
  const gaps: { ms: number; seed: number }[] = []
  for (let seed = 1; seed <= Math.max(LEADERS, minLeaders); seed++) gaps.push({ ms: await gap(seed, lose), seed })
  gaps.sort((a, b) => a.ms - b.ms)
  expect(gaps[gaps.length >> 1]!.ms).toBeLessThan(p50)
  const { ms, seed } = gaps.at(-1)!
  expect(ms, `seed ${seed}`).toBeLessThan(longest)
})

// The last follower named the lost leader, and the client went there and back as fast as it could, asking all nodes
test('a client of a group without a majority looks for its replicas a few times a second', async () => {
  const { handlers } = nodeReplicas as unknown as { handlers: { running: () => unknown } }
  const asked = vi.spyOn(handlers, 'running')
  const run = async (cluster: SimulatedNodes): Promise<void> => {
    const client = cluster.system(CLIENT)
    const ref = await client.spawn(kind, 0)
    const { leader } = await replicas(ref).inspect()
    const last = REPLICAS.find(name => !leader!.startsWith(name))!
    for (const name of REPLICAS) if (name !== last) cluster.kill(name)
    await client.sleep(100)
    asked.mockClear()
    await expect(ref.with({ deadline: 1_000 }).ask.deposit(1)).rejects.toMatchObject({ code: 'no-quorum' })
    expect(asked.mock.calls.length).toBeGreaterThan(0)
    expect(asked.mock.calls.length).toBeLessThan(50)
  }
  await simulateNodes(1, run, { nodes: 4, latency: LATENCY })
})

// Followers named their last leader, and the client sent all its calls there again with each round trip
test.each(['stepped down', 'ended'])('a client does not go back and forth to a leader that has %s', async how => {
  const sent = vi.spyOn(ReplicaDriver.prototype, 'submit')
  const inquired = vi.spyOn(ReplicaDriver.prototype, 'leads')
  const run = async (cluster: SimulatedNodes): Promise<void> => {
    const client = cluster.system(CLIENT)
    const ref = await client.spawn(kind, 0)
    await ref.ask.deposit(1)
    const { leader, replicas: all } = await replicas(ref).inspect()
    const between = (what: 'cut' | 'mend'): void => {
      for (const one of REPLICAS) for (const other of REPLICAS) if (one !== other) cluster[what](one, other)
    }
    between('cut')
    await client.sleep(800)
    if (how === 'ended') await all.find(({ member }) => member === leader)!.ref.stop()
    for (const spy of [sent, inquired]) spy.mockClear()
    const answer = ref.ask.deposit(1)
    await client.sleep(500)
    expect(sent.mock.calls.length).toBeGreaterThan(0)
    expect(sent.mock.calls.length).toBeLessThanOrEqual(3 * REPLICAS.length)
    expect(inquired.mock.calls.length).toBeLessThan(60)
    between('mend')
    expect(await answer).toBe(2)
  }
  for (let seed = 1; seed <= 5; seed++) await simulateNodes(seed, run, { nodes: 4, latency: LATENCY })
})
