// What metrics show of the other packages.
import { behavior, createSystem } from '@troupe/actors'
import { inspect } from '@troupe/actors/dashboard'
import { prometheus } from '@troupe/actors/metrics'
import { lockServer, mutex } from '@troupe/lock'
import { replicas, replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { account } from '../fixtures/composed.ts'

test('locks and groups', async () => {
  await using system = await createSystem({ threads: 1 })
  const locks = await system.spawn(lockServer)
  const group = await system.spawn(replicated(account, { durable: false }), 0)
  await using figures = await prometheus(system, { locks: { payments: locks }, groups: { accounts: replicas(group) } })
  const payment = mutex(locks, 'payment')
  await using _held = await payment.acquire()
  const abort = new AbortController()
  const waiting = payment.acquire({ signal: abort.signal })
  const lines = async (): Promise<string[]> =>
    [...(await figures.text()).matchAll(/^troupe_(?:lock|group)_(?!wait\b|lag).*/gm)].map(([line]) => line)
  await expect
    .poll(lines, { timeout: 20_000, interval: 500 })
    .toEqual([
      'troupe_group_leader{troupe_group="accounts"} 1',
      'troupe_group_missing{troupe_group="accounts"} 0',
      'troupe_lock_holders{troupe_locks="payments"} 1',
      'troupe_lock_waiters{troupe_locks="payments"} 1',
    ])
  const counts = (await figures.text()).match(/^troupe_actor_count.*/gm)!.join('\n')
  expect(counts).toContain('{troupe_behavior="way to replicas",troupe_behavior_display="replicated group proxy"}')
  abort.abort()
  await expect(waiting).rejects.toThrow('aborted')
})

const failing = behavior(import.meta, {
  name: 'failing',
  state: () => 0,
  handlers: {
    fail() {
      throw new Error('on purpose')
    },
  },
})

test('faults of replicated actors are counted by group, and not by key', async () => {
  await using system = await createSystem({ threads: 0 })
  system.on('fault', () => {})
  const [metrics, inspector] = [await prometheus(system), await inspect(system)]
  const group = await system.spawn(sharded(replicated(failing, { durable: false, replicas: 1 }), { name: 'lots' }))
  for (const key of ['a#1', 'b/2']) await expect(group.at(key).ask.fail()).rejects.toThrow('on purpose')

  const counts = async (): Promise<string[]> => (await metrics.text()).match(/^troupe_actor_faults.*/gm) ?? []
  await expect.poll(counts, { timeout: 3_000 }).toEqual([expect.stringMatching(/troupe_behavior_display="lots".* 2$/)])
  const { behaviors } = await inspector.view('behaviors')
  expect(behaviors.filter(({ faults }) => faults > 0)).toMatchObject([{ behavior: 'lots (replica)', faults: 2 }])
})
