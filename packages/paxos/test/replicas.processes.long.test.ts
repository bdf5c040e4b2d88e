// Other replicas in the place of those that there are, while calls go on: of lost nodes, on other threads, and as
// somebody wants it.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createSystem, node, type Ref, thread } from '@troupe/actors'
import { replicas, replicated } from '@troupe/paxos'
import { afterAll, afterEach, describe, expect, test } from 'vitest'
import { GroupCluster } from './fixtures/group-cluster.ts'
import { account, listener } from './fixtures/replicated-actors.ts'

const options = { durable: false, electionTimeout: 500 } as const
type Account = Ref<typeof account>

/**
 * Deposits 1 after the other until it is told to end, and has the balance told each time; gives how often, each of
 * which must have been applied once.
 */
function depositing(ref: Account, ...tells: Ref<typeof listener>[]): () => Promise<number> {
  let isOver = false
  const patient = ref.with({ deadline: 30_000 })
  const done = (async () => {
    let count = 0
    for (; !isOver; count++) {
      await patient.ask.deposit(1)
      for (const one of tells) await patient.ask.tellNow(one)
    }
    return count
  })()
  return () => {
    isOver = true
    return done
  }
}
const nodesOf = async (ref: Account): Promise<string[]> => {
  const { voters } = await replicas(ref).inspect()
  return voters.map(voter => voter.split('!')[0]!).sort()
}

// a node has one replica, and a process that is none has no disk
describe.each([3, 1])('%i on threads', count => {
  const dataDir = mkdtempSync(join(tmpdir(), 'troupe-moving-'))
  afterAll(() => rmSync(dataDir, { recursive: true, force: true }))

  test('replicas move while calls go on, and others are told once by whoever leads', { timeout: 90_000 }, async () => {
    const durable = count === 1
    const asNode = { dataDir, node: { name: 'a', cluster: `moving-${process.pid}` } }
    await using system = await createSystem({ threads: 2, ...(durable && asNode) })
    const ref = await system.spawn(replicated(account, { replicas: count, durable, electionTimeout: 200 }), 0)
    const other = await system.spawn(listener, undefined, { on: thread(2) })
    const group = await system.spawn(replicated(listener, { replicas: count, durable, electionTimeout: 200 }))
    const end = depositing(ref, other, group)
    const { voters, replicas: all } = await replicas(ref).inspect()
    expect(all).toHaveLength(count)
    for (const to of [0, 1, 2]) for (const one of all) await one.ref.move(thread(to))
    const sum = await end()
    expect(await ref.with({ deadline: 20_000 }).ask.balance()).toBe(sum)
    const each = Array.from({ length: sum }, (_, n) => n + 1)
    for (const one of [other, group]) await expect.poll(() => one.ask.heard()).toEqual(each)
    await expect.poll(async () => (await replicas(ref).inspect()).leader).toBeDefined()
    expect((await replicas(ref).inspect()).voters).toEqual(voters)
  })
})

describe('on several nodes', { timeout: 120_000 }, () => {
  let cluster: GroupCluster
  afterEach(async () => await cluster.end())

  test('one that has lost what it had is replaced, again and again', async () => {
    cluster = await GroupCluster.start('b', 'c', 'd')
    const ref = await cluster.system.spawn(replicated(account, { ...options, nodes: ['b', 'c', 'd'] }), 0)
    const end = depositing(ref)
    let { voters } = await replicas(ref).inspect()
    // none of the first ones is left in the end
    for (const name of ['b', 'c', 'd']) {
      await cluster.kill(name)
      await cluster.add(name)
      const before = voters
      await expect.poll(async () => (voters = (await replicas(ref).inspect()).voters)).not.toEqual(before)
    }
    expect(await nodesOf(ref)).toEqual(['b', 'c', 'd'])
    expect(await ref.with({ deadline: 20_000 }).ask.balance()).toBeLessThanOrEqual(await end())
  })

  test('a node more, a node less, one for another', async () => {
    cluster = await GroupCluster.start('b', 'c', 'd')
    const ref = await cluster.system.spawn(replicated(account, { ...options, nodes: ['a', 'b', 'c'] }), 0)
    const wide = await cluster.system.spawn(replicated(account, { ...options, name: 'in three zones' }), 0)
    expect(await nodesOf(wide)).toEqual(['a', 'c', 'd']) // b is in the zone of a
    const end = depositing(ref)
    const group = replicas(ref)
    await group.replace('b', 'd')
    expect(await nodesOf(ref)).toEqual(['a', 'c', 'd'])
    await group.add('b')
    expect(await nodesOf(ref)).toEqual(['a', 'b', 'c', 'd'])
    await group.remove('a')
    expect(await nodesOf(ref)).toEqual(['b', 'c', 'd'])
    await expect(group.remove('a')).rejects.toThrow(/no replica on a, but on/)
    await expect(group.add('b')).rejects.toThrow(/b has a replica already/)
    await expect(group.add('x')).rejects.toThrow(/no node 'x' is up/)
    const count = await end()
    expect(await ref.ask.balance()).toBe(count)
  })

  test('one that is moved to another node goes on there, with the disk that it has', async () => {
    cluster = await GroupCluster.start('b', 'c', 'd')
    const ref = await cluster.system.spawn(replicated(account, { electionTimeout: 500, nodes: ['a', 'b', 'c'] }), 0)
    const end = depositing(ref)
    const group = replicas(ref)
    for (const to of ['d', 'a']) {
      for (const { ref: one } of (await group.inspect()).replicas) await one.move(node(to))
      await expect.poll(async () => (await group.inspect()).replicas.length).toBe(3)
    }
    const count = await end()
    expect(await ref.ask.balance()).toBe(count)
    expect(await nodesOf(ref)).toEqual(['a', 'b', 'c'])
  })
})
