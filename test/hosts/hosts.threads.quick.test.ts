// The packages together: hosts around hosts, and wrappers within them.
import type { System } from '@troupe/actors'
import { fenced, lockServer, mutex } from '@troupe/lock'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { createTestSystem } from '../harness/system.ts'
import { account, counted } from '../fixtures/composed.ts'

let system: System
beforeAll(async () => void (system = await createTestSystem({ threads: 1 })))
afterAll(async () => await system.close())
const options = { durable: false }

test('sharded(replicated(b)): each key is a group of replicas', async () => {
  const all = await system.spawn(sharded(replicated(account, options), { init: 10, name: 'accounts', shards: 4 }))
  const [ann, bob] = [all.at('ann'), all.at('bob')]
  expect(await Promise.all([ann.ask.add(1), ann.ask.add(1), bob.ask.add(5)])).toEqual([11, 12, 15])
  expect(await (await system.spawn(replicated(account, { ...options, name: 'accounts/ann' }), 0)).ask.add(1)).toBe(13)
})

test('where the host of a key cannot be opened, whoever asks hears why', async () => {
  system.on('log', () => {})
  const all = await system.spawn(sharded(replicated(account), { init: 0, name: 'without a disk', shards: 4 }))
  await expect(all.at('ann').ask.add(1)).rejects.toMatchObject({
    code: 'group-refused',
    message: expect.stringContaining('dataDir'),
    ran: 'no',
  })
})

test('a replicated lock server, and what it protects', async () => {
  const locks = await system.spawn(replicated(lockServer, options))
  const book = await system.spawn(replicated(fenced(account), { ...options, name: 'book' }), 0)
  await using lock = await mutex(locks, 'book').acquire({ lease: 5_000 })
  expect(await lock.guard(book).ask.add(2)).toBe(2)
  expect(lock.token).toBeGreaterThan(0n)
})

test('what is hosted is not wrapped: wrappers are within', async () => {
  const within = await system.spawn(replicated(counted(account), { ...options, name: 'counted' }), 1)
  expect([await within.ask.add(1), await within.ask.calls()]).toEqual([2, 1])
  expect(() => counted(replicated(account, options))).toThrow(/wrap the behavior first/)
})
