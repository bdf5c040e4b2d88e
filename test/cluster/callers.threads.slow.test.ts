// A node with `hosts: false` calls every kind of host, and nothing moves because it comes or goes.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { behavior, createSystem, node, type System } from '@troupe/actors'
import { environmentOf } from '@troupe/actors/hosting'
import { persistent, sqlite } from '@troupe/actors/persistent'
import { lockServer, mutex } from '@troupe/lock'
import { replicas, replicated } from '@troupe/paxos'
import { available, sharded, singleton } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { afterAll, beforeAll, expect, test } from 'vitest'

const starts: string[] = []
const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({ count: 0 }),
  handlers: { add: ctx => ++ctx.state.count, count: ctx => ctx.state.count },
})
const located = behavior(import.meta, {
  name: 'located',
  state: () => null,
  started: (_ctx, why) => void starts.push(why),
  handlers: { node: ctx => environmentOf(ctx).node },
})
const views = behavior(import.meta, {
  name: 'views',
  state: () => mergeable({ count: counter() }),
  handlers: { add: ctx => ctx.state.count.add(1) },
})

const folder = mkdtempSync(join(tmpdir(), 'callers-'))
const KEYS = Array.from({ length: 40 }, (_, at) => `key ${at}`)
const start = (name: string, hosts: boolean): Promise<System> =>
  createSystem({
    ...(hosts && { threads: 0, dataDir: join(folder, name) }),
    askDeadline: 30_000,
    store: sqlite(join(folder, 'store.sqlite')),
    node: { name, hosts, cluster: `callers-${process.pid}`, join: ['server'], within: 30_000 },
  })
const open = async (system: System) => ({
  keys: await system.spawn(sharded(located, { shards: 8 })),
  only: await system.spawn(singleton(located, { name: 'only' })),
  stored: await system.spawn(sharded(persistent(tally), { name: 'stored', shards: 2 })),
  merged: await system.spawn(available(views)),
})

let server: System
beforeAll(async () => void (await open((server = await start('server', true)))))
afterAll(async () => {
  await server.close()
  rmSync(folder, { recursive: true })
})

test('scripts call all kinds of actors, and none of these moves or starts again', async () => {
  for (const round of [1, 2, 3]) {
    await using script = await start(`script-${round}`, false)
    const { keys, only, stored, merged } = await open(script)
    const agreed = await script.spawn(replicated(tally, { replicas: 1 }))
    const nodes = await Promise.all([only, ...KEYS.map(key => keys.at(key))].map(ref => ref.ask.node()))
    expect(new Set(nodes)).toEqual(new Set(['server']))
    for (const ref of [stored.at('key'), merged, agreed]) expect(await ref.ask.add()).toBe(round)
    expect((await replicas(agreed).inspect()).replicas).toMatchObject([{ node: 'server' }])
    const held = await mutex(await script.spawn(replicated(lockServer, { replicas: 1 })), 'door').acquire()
    await held.release()
    if (round === 2) await script.leave()
  }
  expect(starts).toEqual(Array(KEYS.length + 1).fill('spawned'))
})

test('tells arrive if a script closes right behind them', async () => {
  const receivers = async (system: System) => [
    (await open(system)).stored.at('told'),
    await system.spawn(replicated(tally, { name: 'told', replicas: 1 })),
  ]
  const refs = await receivers(server)
  {
    await using script = await start('hasty', false)
    for (const ref of await receivers(script)) for (let count = 0; count < 100; count++) ref.tell.add()
  }
  for (const ref of refs) await expect.poll(() => ref.ask.count(), { timeout: 20_000 }).toBe(100)
})

test('such a node runs its own actors, and takes none from other nodes', async () => {
  await using web = await start('web', false)
  expect(await (await web.spawn(located)).ask.node()).toBe('web')
  await expect.poll(() => server.nodes().find(member => member.node === 'web')?.state).toBe('up')
  await expect(server.spawn(located, undefined, { on: node('web') })).rejects.toThrow('has hosts: false')
  await expect((await server.spawn(located)).move(node('web'))).rejects.toThrow('has hosts: false')
})

test('a group with other settings is refused, and so is one that no host has spawned', async () => {
  await using script = await start('mistaken', false)
  await expect(script.spawn(sharded(located, { shards: 9 }))).rejects.toThrow('a group of this name exists')
  await expect(script.spawn(sharded(located, { name: 'other' }))).rejects.toThrow('no other node has spawned the group')
})
