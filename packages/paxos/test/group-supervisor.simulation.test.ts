// Who looks after a group: that its replicas run, without asking for it all the time.
import { behaviorNamed, namesIn } from '@troupe/actors/hosting'
import { simulateNodes } from '@troupe/actors/testing'
import { replicas, replicated } from '@troupe/paxos'
import { expect, test, vi } from 'vitest'
import { nodeReplicas } from '../src/hosting/node-replicas.ts'
import { replica } from '../src/hosting/replica-actor.ts'
import { account } from './fixtures/replicated-actors.ts'

// All nodes and replicas were asked each second, for each group, for ever
test('where nothing changes, nobody is asked', async () => {
  const { handlers } = nodeReplicas as unknown as { handlers: { seats: (...args: unknown[]) => unknown } }
  const asked = vi.spyOn(handlers, 'seats')
  await simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    const ref = await a.spawn(replicated(account, { durable: false }), 0)
    await a.sleep(5_000)
    asked.mockClear()
    await a.sleep(20_000)
    // A call with a query is part of the count of all disks, for `health()`.
    expect(asked.mock.calls.filter(([, , query]) => query === undefined)).toEqual([])
    expect(await ref.ask.deposit(1)).toBe(1)
  })
})

// Whoever had opened it first looked after it: while that program computed, lost replicas never began again, and nobody
// else could open it
test('a group goes on while the program that has opened it computes', async () => {
  await simulateNodes(2, async cluster => {
    const [a, c] = [cluster.system('a'), cluster.system('c')]
    const kind = replicated(account, { name: 'shared', nodes: ['a', 'b', 'c'], durable: false })
    const client = await cluster.join('client', { threads: 0 })
    await client.spawn(kind, 0)
    cluster.block('client')
    const ref = await c.spawn(kind, 0)
    cluster.kill('b')
    await a.sleep(3_000)
    await cluster.join('b')
    await a.sleep(10_000)
    cluster.kill('a')
    expect(await ref.with({ deadline: 10_000 }).ask.deposit(1)).toBe(1)
  })
})

test('a node that has long been too busy to answer does not delay the replacement of a replica elsewhere', async () => {
  await simulateNodes(3, async cluster => {
    const a = cluster.system('a')
    await cluster.join('busy', { threads: 0 })
    const ref = await a.spawn(replicated(account, { nodes: ['a', 'b', 'c'], durable: false }), 0)
    cluster.block('busy')
    await a.sleep(120_000)
    const replaced = replicas(ref)
      .replace('c', 'c')
      .then(() => 'replaced', String)
    expect(await Promise.race([replaced, a.sleep(10_000)])).toBe('replaced')
  })
})

// Nodes of release 8 hand over such supervisors
test('a supervisor with the options of another group looks after the group whose name it has', async () => {
  await simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    const open = (name: string) => a.spawn(replicated(account, { name, durable: false }), 0)
    const other = await replicas(await open('other')).inspect()
    const options = [{ group: 'other', replicas: 3, isDurable: false, options: {} }]
    const kind = await behaviorNamed(a, { name: 'warden', options, inner: namesIn(replica(account, undefined)) })
    await a.spawn(kind, undefined, { name: 'mine' })
    const mine = replicas(await open('mine'))
    await mine.remove('c')
    expect((await mine.inspect()).voters).toHaveLength(2)
    expect((await replicas(await open('other')).inspect()).voters).toEqual(other.voters)
  })
})
