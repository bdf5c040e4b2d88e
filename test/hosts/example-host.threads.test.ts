// The host of docs/examples/host.ts, on real threads. repeated-calls.simulation.test.ts has its idempotency keys.
import { readFileSync } from 'node:fs'
import { createSystem, thread } from '@troupe/actors'
import { inspect } from '@troupe/actors/dashboard'
import { anyone, door, gateway } from '@troupe/actors/http'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { perKey } from '../fixtures/example-host.ts'
import { perKey as perKeyByHand } from '../fixtures/per-key.ts'
import { tally } from '../fixtures/tally.ts'

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8')

test("the manual's example of a custom host is complete, has under 30 lines, and imports only public names", () => {
  const host = read('../fixtures/example-host.ts')
  expect(read('../../docs/examples/host.ts')).toContain(host)
  expect(host.split('\n').length).toBeLessThan(30)
  expect(new Set(host.match(/(?<=from ')[^']+/g))).toEqual(
    new Set(['@troupe/actors', '@troupe/actors/hosting', '@troupe/ring']),
  )
})

test.for([
  ['the example', perKey],
  ['a host written by hand', perKeyByHand],
] as const)('the custom host %s works with HTTP doors, idempotency keys and the dashboard', async ([, host]) => {
  await using system = await createSystem({ threads: 2 })
  const tallies = await system.spawn(host(tally, 'tallies'))
  for (const _ of ['one gateway', 'another']) {
    const api = gateway(system, { tallies: door(tallies, { calls: ['add'], allow: anyone }) })
    const headers = { 'content-type': 'application/json', 'idempotency-key': 'k' }
    const answer = await api.fetch(new Request('http://localhost/tallies/ann/add', { method: 'POST', headers }), {
      remoteAddr: { hostname: '192.0.2.1' },
    })
    expect(await answer.json()).toBe(1)
  }
  expect(await tallies.at('ann').with({ idempotencyKey: 'k' }).ask.addTwice(tallies.at('bob'))).toEqual([1, 1])

  const inspector = await inspect(system, { actions: true })
  expect((await inspector.view('actors')).actors.map(({ label }) => label).toSorted()).toEqual([
    'tallies/ann',
    'tallies/bob',
  ])
  const { groups } = await inspector.view('shards')
  expect(groups).toMatchObject([{ group: 'tallies', behavior: 'tally' }])
  expect(groups[0]!.shards.reduce((sum, { keys }) => sum + (keys ?? 0), 0)).toBe(2)
  await inspector.act('call', { target: { group: 'tallies', key: 'eve' }, handler: 'add', args: [] })
  expect(await tallies.at('eve').ask.add()).toBe(2)

  await tallies.at('eve').ask.end()
  await expect.poll(() => tallies.at('eve').ask.add()).toBe(1)
})

test('a thread that has not loaded a host sends it keys, and is told if it takes none', async () => {
  await using system = await createSystem({ threads: 4 }) // more than the hosts need
  for (const event of ['deadLetter', 'fault'] as const) system.on(event, () => {})
  const group = await system.spawn(replicated(tally, { replicas: 1, durable: false }))
  const senders = await Promise.all([1, 2, 3, 4].map(on => system.spawn(tally, undefined, { on: thread(on) })))
  for (const sender of senders) expect(await sender.ask.addTwice(group)).toEqual([1, 1])
  const key = (await system.spawn(sharded(tally, { shards: 1, name: 'keys' }))).at('ann')
  for (const sender of senders) await expect(sender.ask.addTwice(key)).rejects.toThrow(/idempotency ?key/i)
})
