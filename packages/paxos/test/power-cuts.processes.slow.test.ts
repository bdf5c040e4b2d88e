// All nodes that have replicas end at once, and whoever has looked after the group, too: nobody opens it again, and it
// goes on.
import type { Ref } from '@troupe/actors'
import { openHosted } from '@troupe/actors/hosting'
import { replicated } from '@troupe/paxos'
import { afterEach, expect, test } from 'vitest'
import { groupStatus } from '../src/hosting/group-status.ts'
import { supervisorOf } from '../src/hosting/group-supervisor.ts'
import { replica, type ReplicaBehavior } from '../src/hosting/replica-actor.ts'
import { groupSpecOf } from '../src/hosting/replica-spec.ts'
import { GroupCluster } from './fixtures/group-cluster.ts'
import { account } from './fixtures/replicated-actors.ts'

const kind = replica(account, undefined)
let cluster: GroupCluster
afterEach(async () => await cluster.end())

/** Whoever looks after a group was made by its opener, here; the next one is made by a replica, beside it. */
async function leaveToReplicas({ system }: GroupCluster, group: string): Promise<void> {
  const { members, report } = await groupStatus(system, kind, group)
  const first = await supervisorOf(system, kind, groupSpecOf(members[0]!))
  await first.stop()
  const one = report.replicas[0]!.ref as unknown as Ref<ReplicaBehavior>
  const hasOther = async () => ((await one.ask.warden())?.id ?? first.id) !== first.id
  await expect.poll(hasOther).toBe(true)
}

test('clients that have outlived all of them go on', { timeout: 180_000 }, async () => {
  const nodes = ['b', 'c', 'd']
  cluster = await GroupCluster.start(...nodes)
  const { system } = cluster
  const hosted = replicated(account, { nodes, electionTimeout: 500 })
  const ref = await system.spawn(hosted, 5)
  // replicas of a key start when they are called, the others at once
  const keyed = (await openHosted(system, hosted, 5, { name: 'account/7', key: '7' })) as unknown as typeof ref
  for (const one of [ref, keyed]) expect(await one.ask.deposit(4)).toBe(9)
  await Promise.all([account.name, 'account/7'].map(group => leaveToReplicas(cluster, group)))
  await Promise.all(nodes.map(name => cluster.kill(name)))
  await Promise.all(nodes.map(name => cluster.add(name)))
  for (const one of [ref, keyed]) expect(await one.with({ deadline: 20_000 }).ask.deposit(1)).toBe(10)
})

test('all nodes begin again, and nobody calls it', { timeout: 180_000 }, async () => {
  cluster = await GroupCluster.start('b', 'c')
  const ref = await cluster.system.spawn(replicated(account, { electionTimeout: 500 }), 5)
  expect(await ref.ask.deposit(4)).toBe(9)
  await cluster.restart()
  const running = async () => {
    const { leader, replicas } = (await groupStatus(cluster.system, kind, account.name)).report
    return leader === undefined ? 0 : replicas.length
  }
  await expect.poll(running).toBe(3)
  // it has found nothing new: the init is that of the first time
  const again = await cluster.system.spawn(replicated(account, { electionTimeout: 500 }), 99)
  expect(await again.ask.balance()).toBe(9)
})
