// Replicas of one group do not share a node while another node is free, and `inspect()` says where they run.
import type { AnyRef } from '@troupe/actors'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { replicas, replicated } from '@troupe/paxos'
import { describe, expect, test } from 'vitest'
import { account } from './fixtures/replicated-actors.ts'

/** Founds a group on the nodes with these one-letter names, and returns its ref on the node `caller`. */
async function found(cluster: SimulatedNodes, nodes: string, caller: string, name = 'account') {
  const kind = replicated(account, { name, durable: false, replicas: nodes.length, nodes: nodes.split('') })
  await (await cluster.system('a').spawn(kind, 0)).ask.deposit(1)
  return (await cluster.system(caller).spawn(kind, 0)).with({ deadline: 20_000 })
}
async function hostsOf(ref: AnyRef): Promise<string> {
  const nodes = (await replicas(ref).inspect()).replicas.map(({ node }) => node)
  return nodes.toSorted().join('')
}

describe.each([1, 2])('seed %i', seed => {
  test.each([
    { nodes: 4, homes: 'abc', leaves: ['a'], hosts: 'bcd' },
    { nodes: 5, homes: 'abc', leaves: ['ab'], hosts: 'cde' },
    { nodes: 6, homes: 'abc', leaves: ['a', 'd', 'b'], hosts: 'cef' },
    { nodes: 6, homes: 'abc', leaves: ['abc'], hosts: 'def' },
    { nodes: 7, homes: 'abcde', leaves: ['ab'], hosts: 'cdefg' },
  ])('replicas on $homes are on $hosts as soon as $leaves have left', ({ nodes, homes, leaves, hosts }) =>
    simulateNodes(
      seed,
      async cluster => {
        const ref = await found(cluster, homes, hosts.at(-1)!)
        for (const together of leaves) await Promise.all(together.split('').map(name => cluster.leave(name)))
        expect(await hostsOf(ref)).toBe(hosts)
        cluster.kill(hosts[seed % 2]!)
        expect(await ref.ask.deposit(1)).toBe(2)
      },
      { nodes },
    ),
  )

  test('drained nodes that keep running get no replica back', () =>
    simulateNodes(
      seed,
      async cluster => {
        const ref = await found(cluster, 'abc', 'c')
        await cluster.system('a').drain()
        expect(await hostsOf(ref)).toBe('bcd')
        await cluster.system('d').drain()
        await cluster.join('e')
        await cluster.system('c').sleep(10_000)
        expect(await hostsOf(ref)).toBe('bce')
      },
      { nodes: 4 },
    ))

  test('a leave moves each replica once, and uses all free nodes', () =>
    simulateNodes(
      seed,
      async cluster => {
        const refs = await Promise.all(Array.from({ length: 8 }, (_, n) => found(cluster, 'abc', 'b', `group ${n}`)))
        const moved: string[] = []
        for (const name of cluster.names) cluster.system(name).on('moved', ({ actor }) => moved.push(actor))
        await cluster.leave('a')
        await cluster.system('b').sleep(3_000)
        expect(new Set(await Promise.all(refs.map(hostsOf)))).toEqual(new Set(['bcd', 'bce']))
        expect(moved.filter(actor => actor.startsWith('replica('))).toHaveLength(refs.length)
      },
      { nodes: 5 },
    ))

  test('replicas that had to share a node move to the nodes that join later', () =>
    simulateNodes(seed, async cluster => {
      const ref = await found(cluster, 'abc', 'c')
      await cluster.leave('a')
      await cluster.leave('b')
      expect(await hostsOf(ref)).toBe('ccc')
      await cluster.system('c').sleep(60_000)
      await Promise.all([cluster.join('a'), cluster.join('d')])
      await cluster.system('c').sleep(1_000)
      expect(await hostsOf(ref)).toBe('acd')
    }))
})

test.each([
  ['a', 'd'],
  ['d', 'e'],
])('replace(%s, %s) finds a replica that has moved from a to d', (from, to) =>
  simulateNodes(
    1,
    async cluster => {
      const ref = await found(cluster, 'abc', 'c')
      await cluster.leave('a')
      await cluster.join('e')
      await replicas(ref).replace(from, to)
      await cluster.system('c').sleep(2_000)
      expect(await hostsOf(ref)).toBe(`bc${to}`)
    },
    { nodes: 4 },
  ),
)
