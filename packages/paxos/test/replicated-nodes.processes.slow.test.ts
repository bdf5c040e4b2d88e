// Replicas on several nodes: this process, and two others.
import { afterEach, expect, test } from 'vitest'
import { NoQuorum, replicas, replicated } from '@troupe/paxos'
import { newMember, type ReplicaSpec } from '../src/hosting/replica-spec.ts'
import { startReplica } from '../src/hosting/group-status.ts'
import { replica } from '../src/hosting/replica-actor.ts'
import { GroupCluster } from './fixtures/group-cluster.ts'
import { account } from './fixtures/replicated-actors.ts'
import { tills } from './fixtures/till.ts'

const options = { durable: false, electionTimeout: 500 } as const
let cluster: GroupCluster
afterEach(async () => await cluster.end())

test('it outlives a node, and without a majority says that there is none', { timeout: 60_000 }, async () => {
  cluster = await GroupCluster.start('b', 'c')
  const ref = await cluster.system.spawn(replicated(account, options), 5)
  expect(await ref.ask.deposit(4)).toBe(9)
  await cluster.kill('b')
  const patient = ref.with({ deadline: 20_000 })
  expect(await patient.ask.deposit(1)).toBe(10)
  await cluster.kill('c')
  const error: unknown = await ref
    .with({ deadline: 2_000 })
    .ask.deposit(1)
    .catch((error: unknown) => error)
  expect(NoQuorum.is(error) && error.ran).toBe('unknown')
})

test('what it has acknowledged is there after all nodes have been killed', { timeout: 60_000 }, async () => {
  cluster = await GroupCluster.start('b', 'c')
  const durable = replicated(account, { electionTimeout: 500 })
  const ref = await cluster.system.spawn(durable, 5)
  expect(await ref.ask.deposit(4)).toBe(9)
  await cluster.restart()
  const again = await cluster.system.spawn(durable, 99)
  expect(await again.with({ deadline: 20_000 }).ask.balance()).toBe(9)
  expect(await again.ask.deposit(1)).toBe(10)
})

test('what a gateway has run, and not answered, others answer, also after all nodes have been killed', async () => {
  cluster = await GroupCluster.start()
  await Promise.all(['b', 'c'].map(name => cluster.add(name, 'gateway-node.ts')))
  const headers = { 'content-type': 'application/json', 'idempotency-key': 'k' }
  const put = (node: string, more = {}): Promise<Response> =>
    fetch(`${cluster.said.get(node) as string}/till/put`, {
      method: 'POST',
      body: '5',
      headers: { ...headers, prefer: 'wait=20', ...more },
    })
  const lost = put('b').then(
    () => expect.unreachable(),
    () => 'lost',
  )
  const ref = (await cluster.system.spawn(tills)).with({ deadline: 20_000 })
  await expect.poll(() => ref.ask.sum()).toBe(5)
  await cluster.kill('b')
  expect(await lost).toBe('lost')
  expect(await (await put('c', { 'troupe-again': '100' })).json()).toBe(5)
  await cluster.add('b')
  await cluster.restart()
  expect(await (await put('c', { 'troupe-again': '100' })).json()).toBe(5)
  const again = await cluster.system.spawn(tills)
  expect(await again.with({ deadline: 20_000 }).ask.sum()).toBe(5)
})

test('a founding that was interrupted is gone on with', { timeout: 60_000 }, async () => {
  cluster = await GroupCluster.start('b', 'c')
  const founders = ['a', 'b', 'c'].map(name => newMember(name, 0.5))
  const spec: ReplicaSpec = {
    group: account.name,
    member: founders[1]!,
    founders,
    isDurable: true,
    isNew: true,
    options: {},
  }
  await startReplica(cluster.system, replica(account, undefined), spec)
  const ref = await cluster.system.spawn(replicated(account), 5)
  expect(await ref.with({ deadline: 20_000 }).ask.deposit(4)).toBe(9)
  expect((await replicas(ref).inspect()).voters).toEqual(founders)
})
