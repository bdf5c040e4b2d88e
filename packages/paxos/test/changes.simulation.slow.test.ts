// Changes of the replicas while some of them do not work: each is made or refused at once, and the group goes on.
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { type Replicas, replicas, replicated } from '@troupe/paxos'
import { expect, test } from 'vitest'
import { account } from './fixtures/replicated-actors.ts'

type Options = NonNullable<Parameters<typeof replicated>[1]>

/** Starts a group on these nodes. The caller is on node a, and the cluster keeps its own majority without two nodes. */
async function groupOn(cluster: SimulatedNodes, nodes: string[], options: Options = {}) {
  for (const name of ['d', 'e']) await cluster.join(name, { threads: 0 })
  const system = cluster.system('a')
  const ref = await system.spawn(replicated(account, { ...options, nodes, replicas: nodes.length, durable: false }), 0)
  await ref.ask.deposit(1)
  const outcomeOf = (change: (group: Replicas) => Promise<void>): Promise<unknown> =>
    Promise.race([change(replicas(ref)).then(() => 'done', String), system.sleep(5_000)])
  return { system, ref, outcomeOf }
}
const ENDS = /would end its majority: 1 of 2 replicas would work, and it needs 2.* on d$/

test.for([
  { what: 'removing a healthy one', change: (group: Replicas) => group.remove('b'), outcome: ENDS },
  { what: 'removing that one', change: (group: Replicas) => group.remove('d'), outcome: 'done' },
  { what: 'replacing a healthy one', change: (group: Replicas) => group.replace('b', 'e'), outcome: 'done' },
  { what: 'adding one', change: (group: Replicas) => group.add('e'), outcome: 'done' },
])('with one of three replicas down: $what', async ({ change, outcome }) => {
  await simulateNodes(1, async cluster => {
    const { system, ref, outcomeOf } = await groupOn(cluster, ['a', 'b', 'd'])
    cluster.kill('d')
    await system.sleep(5_000)
    expect(await outcomeOf(change)).toMatch(outcome)
    expect(await ref.ask.deposit(1)).toBe(2)
  })
})

test.for(['kill', 'block'] as const)('a replica does not count right after a %s of its node', async fault => {
  await simulateNodes(2, async cluster => {
    const { ref, outcomeOf } = await groupOn(cluster, ['a', 'b', 'd'])
    cluster[fault]('d')
    expect(await outcomeOf(group => group.remove('b'))).toMatch(ENDS)
    expect(await ref.ask.deposit(1)).toBe(2)
  })
})

test('of concurrent removals of all replicas, the last is refused', async () => {
  await simulateNodes(3, async cluster => {
    const { ref, outcomeOf } = await groupOn(cluster, ['a', 'b', 'd'])
    const outcomes = await Promise.all(['a', 'b', 'd'].map(node => outcomeOf(group => group.remove(node))))
    expect(outcomes.filter(outcome => outcome !== 'done')).toEqual([expect.stringContaining('last replica')])
    expect(await ref.ask.deposit(1)).toBe(2)
  })
})

test('custom quorums count in place of the majority', async () => {
  await simulateNodes(4, async cluster => {
    const { outcomeOf } = await groupOn(cluster, ['a', 'b', 'c'], { quorums: { prepare: 3, accept: 1 } })
    expect(await outcomeOf(group => group.add('d'))).toBe('done')
    cluster.kill('d')
    expect(await outcomeOf(group => group.remove('b'))).toMatch('2 of 3 replicas would work, and it needs 3')
  })
})

test('a group without a majority refuses any change', async () => {
  await simulateNodes(5, async cluster => {
    const { system, outcomeOf } = await groupOn(cluster, ['a', 'd'])
    cluster.kill('d')
    await system.sleep(5_000)
    expect(await outcomeOf(group => group.remove('d'))).toMatch('no majority to decide a change')
  })
})

test.for([
  { what: 'adding a third', nodes: ['a', 'd'], stallMs: 4_000, change: (group: Replicas) => group.add('b') },
  { what: 'removing another', nodes: ['a', 'b', 'd'], stallMs: 3_400, change: (group: Replicas) => group.remove('b') },
])('a replica that stalls only delays $what', async ({ nodes, stallMs, change }) => {
  await simulateNodes(6, async cluster => {
    const { system, ref } = await groupOn(cluster, nodes)
    await Promise.all([system.sleep(stallMs).then(cluster.block('d')), change(replicas(ref))])
    expect(await ref.ask.deposit(1)).toBe(2)
  })
})

test.for([50, 100, 150, 200, 300, 600])('a new replica that stalls after %i ms is added all the same', async ms => {
  await simulateNodes(7, async cluster => {
    const { system, ref } = await groupOn(cluster, ['a'])
    const stall = system.sleep(ms).then(() => system.sleep(4_000).then(cluster.block('d')))
    await Promise.all([stall, replicas(ref).add('d')])
    expect((await replicas(ref).inspect()).voters).toHaveLength(2)
  })
})
