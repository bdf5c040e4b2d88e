// A user's behavior is an ordinary one, even if it has the name of one of Troupe's, or one that looks wrapped.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type AnyBehavior, behavior, createSystem, wrapper } from '@troupe/actors'
import { inspect } from '@troupe/actors/dashboard'
import { declareTraits } from '@troupe/actors/hosting'
import { targetOf } from '@troupe/actors/internal'
import '@troupe/actors/nats'
import { lockServer } from '@troupe/lock'
import { replicated } from '@troupe/paxos'
import { available, sharded } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { expect, onTestFinished, test } from 'vitest'

const handlers = { submit: () => 1, report() {}, answers() {}, join() {} }
const named = (name: string) => behavior(import.meta, { name, state: () => mergeable({ n: counter() }), handlers })
const wrapperNamed = (name: string) =>
  wrapper(import.meta, { name, state: () => ({}), around: (_ctx, call, next) => next(call) })
const [cart, note] = [named('cart'), named('note')]
const NAMES = [
  ...['shard', 'replica', 'replicated', 'event store', 'lock server', 'shard gateway', 'shard steward', 'shard proxy'],
  ...[
    'way to replicas',
    'way to go',
    'keeper of replicas',
    'shard(a)',
    'replicated(b)',
    'pool(c)',
    'cart (old)',
    'd#1',
  ],
]
const all = [...NAMES.map(named), ...['replica', 'shard keeper', 'replicated'].map(name => wrapperNamed(name)(note))]

test('it is listed under its name, breaks no view, and has dead letters', async () => {
  await using system = await createSystem({ threads: 0 })
  const letters: string[] = []
  system.on('deadLetter', ({ to, method }) => letters.push(`${to} ${method}`))
  const refs = await Promise.all(all.map(one => system.spawn(one)))
  await (await system.spawn(sharded(cart))).at('ann').ask.submit()

  const inspector = await inspect(system)
  const names = [...all, cart].map(({ name }) => name).toSorted()
  expect((await inspector.view('actors')).actors.map(one => one.behavior).toSorted()).toEqual(names)
  const { behaviors } = await inspector.view('behaviors')
  expect(behaviors.flatMap(one => (one.internal ? [] : [one.behavior])).toSorted()).toEqual(names)
  for (const view of ['shards', 'locks', 'readers'] as const)
    expect((await inspector.view(view)).unanswered).toEqual([])

  const methods = Object.keys(handlers) as (keyof typeof handlers)[]
  await Promise.all(refs.map(ref => ref.stop()))
  for (const ref of refs) for (const method of methods) ref.tell[method]()
  await expect.poll(() => letters).toEqual(refs.flatMap(({ id }) => methods.map(method => `${id} ${method}`)))
})

test('a host runs it, and does not take it for another host', async () => {
  await using system = await createSystem({ threads: 0 })
  for (const one of all) {
    const ref = (await system.spawn(sharded(one, { shards: 1 }))).at('ann')
    expect(await ref.ask.submit()).toBe(1)
    expect(targetOf(ref)).toEqual({ behavior: NAMES.includes(one.name) ? one.name : 'note', hosts: ['shard gateway'] })
    expect(() => ref.with({ idempotencyKey: 'k' })).toThrow('would run a repeated call again')
  }
  expect(await (await system.spawn(replicated(cart, { replicas: 1, durable: false }))).ask.submit()).toBe(1)
})

test.for(['event store', 'shard gateway', 'keeper of replicas'])('hosts that go by names find %s', async name => {
  const one = all.find(candidate => candidate.name === name)!
  const dataDir = mkdtempSync(join(tmpdir(), 'troupe-names-'))
  onTestFinished(() => rmSync(dataDir, { recursive: true }))
  {
    await using system = await createSystem({ threads: 0, dataDir, node: { name: 'a' } })
    expect(await (await system.spawn(available(one, { name: 'copies' }))).ask.submit()).toBe(1)
    const keys = await system.spawn(sharded(replicated(one, { replicas: 1 }), { name: 'keys' }))
    expect(await keys.at('ann').ask.submit()).toBe(1)
  }
  // After a restart, the key's replica starts from the names on its disk.
  await using system = await createSystem({ threads: 0, dataDir, node: { name: 'a' } })
  const keys = await system.spawn(sharded(replicated(one, { replicas: 1 }), { name: 'keys' }))
  expect(await keys.at('ann').ask.submit()).toBe(1)
})

test('traits need a definition, and known names', () => {
  expect(() => declareTraits('cart' as unknown as AnyBehavior, {})).toThrow('pass what behavior()')
  expect(() => declareTraits(replicated(lockServer), {})).toThrow('pass what behavior()')
  expect(() => declareTraits(cart, { keys: true } as never)).toThrow("there is no option 'keys'")
})
