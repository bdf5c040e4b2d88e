// Recovery from one disk: three nodes in this process, of which only the folder of `a` is left.
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { behavior, createSystem, type Events, type NodeOptions, type Ref, type System } from '@troupe/actors'
import { nats } from '@troupe/actors/nats'
import { lockServer, mutex } from '@troupe/lock'
import { backup, replicas, replicated } from '@troupe/paxos'
import { available, sharded } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { expect, onTestFinished, test } from 'vitest'
import { hasNats, NatsServer } from '../../packages/actors/test/fixtures/nats-server.ts'

const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({ count: 0 }),
  handlers: {
    add: (ctx, by: number) => (ctx.state.count += by),
    get: ctx => ctx.state.count,
    pass: (_, to: Ref<{ add(by: number): number }>, by: number) => to.tell.add(by),
  },
  options: { get: { readonly: true } },
})
const views = behavior(import.meta, {
  name: 'views',
  state: () => mergeable({ count: counter() }),
  handlers: { add: (ctx, by: number) => ctx.state.count.add(by) },
})
const NAMES = ['a', 'b', 'c']
const RECOVER = { recover: { from: 'a', id: 'first' } }
const LEASE_MS = 1_500
const quick = { electionTimeout: 400 }

function deployment(meet: Partial<NodeOptions> = { join: NAMES }) {
  const root = mkdtempSync(join(tmpdir(), 'recovery-'))
  const systems: System[] = []
  const logs: Events['log'][] = []
  onTestFinished(async () => {
    await Promise.allSettled(systems.map(system => system.close()))
    rmSync(root, { recursive: true, force: true })
  })
  const start = async (name: string, folder = name, more: Partial<NodeOptions> = {}): Promise<System> => {
    const node = { name, cluster: basename(root), ...meet, within: 30_000, ...more }
    const system = await createSystem({ threads: 0, dataDir: join(root, folder), node })
    systems.push(system)
    for (const event of ['nodeChanged', 'minority', 'expelled', 'deadLetter'] as const) system.on(event, () => {})
    return system.on('log', line => logs.push(line))
  }
  const startAll = async (): Promise<[System, System, System]> => {
    const all = await Promise.all([start('a'), start('b'), start('c')])
    for (const system of all) await expect.poll(() => system.nodes().filter(one => one.state === 'up').length).toBe(3)
    return all
  }
  return { root, logs, start, startAll }
}
const openTally = (system: System) => system.spawn(replicated(tally, quick))
const openKeys = (system: System) => system.spawn(sharded(replicated(tally, quick), { name: 'keys' }))
const openLocks = (system: System) => system.spawn(replicated(lockServer, quick), { longest: LEASE_MS })
async function votingNodes(ref: Parameters<typeof replicas>[0]): Promise<string[]> {
  const { voters } = await replicas(ref).inspect()
  return voters.map(voter => voter.split('!')[0]!).toSorted()
}
async function closeAll(...systems: System[]): Promise<void> {
  await Promise.all(systems.map(system => system.close()))
}

test('all that one disk has is served again, grows back, and keeps the old disks out', async () => {
  const { root, logs, start, startAll } = deployment()
  const [a, b, c] = await startAll()
  const [total, keys] = [await openTally(a), await openKeys(a)]
  await total.ask.add(5)
  await keys.at('ann').ask.add(7)
  await keys.at('bob').ask.add(1)
  await (await a.spawn(available(views))).ask.add(3)
  await openLocks(a)
  await a.close()
  // the disk of `a` never learns of these
  await (await openTally(b)).ask.add(100)
  let lastToken = 0n
  const lock = mutex(await openLocks(b), 'invoices')
  for (let n = 0; n < 3; n++) await lock.using(held => (lastToken = held.token), { lease: LEASE_MS })
  await closeAll(b, c)

  const stranded = await start('a', 'a', { join: [] })
  await expect.poll(() => stranded.health().groupsWithoutMajority).toEqual(['lock server', 'tally'])
  await stranded.close()

  const recoveredAt = Date.now()
  const alone = await start('a', 'a', { ...RECOVER, expect: 3 })
  const granted = await mutex(await openLocks(alone), 'invoices').acquire({ lease: LEASE_MS })
  expect(granted.token).toBeGreaterThan(lastToken)
  expect(Date.now() - recoveredAt).toBeGreaterThanOrEqual(LEASE_MS)
  await granted.release()
  const [again, keysAgain] = [await openTally(alone), await openKeys(alone)]
  expect(await again.ask.add(1)).toBe(6)
  await again.ask.pass(keysAgain.at('ann'), 1)
  await expect.poll(() => keysAgain.at('ann').ask.get()).toBe(8)
  expect(await (await alone.spawn(available(views))).ask.add(1)).toBe(4)
  const { replicas: _census, ...health } = alone.health()
  expect(health).toEqual({ member: true, majority: true, leaving: false })
  expect(logs.find(({ text }) => text.startsWith('recovered 4 replicated groups'))?.data).toContainEqual(
    expect.objectContaining({ group: 'tally', lastEntryAt: expect.any(Date), lostNodes: ['b', 'c'] }),
  )

  await expect(start('b', 'b', RECOVER)).rejects.toThrow(/recovered from one disk.*empty dataDir/)

  const fresh = await Promise.all([start('b', 'new-b', RECOVER), start('c', 'new-c', RECOVER)])
  for (const ref of [again, keysAgain.at('ann')]) await expect.poll(() => votingNodes(ref)).toEqual(NAMES)
  await expect.poll(() => votingNodes(keysAgain.at('bob'))).toEqual(NAMES)
  expect(await keysAgain.at('new').ask.add(2)).toBe(2)
  expect((await backup(alone, join(root, 'backup'))).omitted).toBeUndefined()
  expect(existsSync(join(root, 'backup/b/recovery.json'))).toBe(true)

  // the option is still set, and must not take the group away from the others
  await alone.close()
  expect(await (await openTally(fresh[0])).ask.add(10)).toBe(16)
  const back = await openTally(await start('a', 'a', RECOVER))
  expect(await back.ask.get()).toBe(16)
  expect(await votingNodes(back)).toEqual(NAMES)
})

test('an interrupted recovery goes on at the next start, and one that never began changes nothing', async () => {
  const { root, start, startAll } = deployment()
  const first = await startAll()
  await (await openTally(first[0])).ask.add(5)
  await closeAll(...first)

  const marker = join(root, 'a/replicas/recover')
  writeFileSync(marker, String(Date.now()))
  const second = await startAll()
  const unchanged = await openTally(second[0])
  expect(await unchanged.ask.add(1)).toBe(6)
  expect(await replicas(unchanged).inspect()).toMatchObject({
    replicas: expect.arrayContaining([expect.objectContaining({ epoch: 0 })]),
  })
  await closeAll(...second)

  const recovered = await start('a', 'a', RECOVER)
  expect(await (await openTally(recovered)).ask.get()).toBe(6)
  await recovered.close()
  // as if it had crashed before it removed the marker
  const { lineage } = JSON.parse(readFileSync(join(root, 'a/recovery.json'), 'utf8')) as { lineage: number }
  writeFileSync(marker, String(lineage))
  const total = await openTally(await start('a', 'a', { expect: 1 }))
  expect(await total.ask.add(1)).toBe(7)
  await start('b', 'new-b')
  await expect.poll(() => votingNodes(total)).toEqual(['a', 'b'])
})

test('while the recovered node is down, the others create no group until all groups have regrown', async () => {
  const { root, start, startAll } = deployment()
  const first = await startAll()
  await (await openTally(first[0])).ask.add(5)
  const before = await openKeys(first[0])
  for (const key of 'ann s t u v w x y z'.split(' ')) await before.at(key).ask.add(7)
  await closeAll(...first)
  // with this option its group cannot regrow on b and c
  const held = await start('a', 'a', RECOVER)
  await held.spawn(replicated(tally, { ...quick, nodes: ['a', 'x', 'y'] }))
  const [b, c] = await Promise.all([start('b', 'new-b'), start('c', 'new-c')])
  const logOfB = join(root, 'new-b/replicas/0000000001.log')
  const isOnB = (text: string): boolean => existsSync(logOfB) && readFileSync(logOfB).includes(text)
  // new replicas have started, and do not vote yet: they must find their leaders again
  await expect.poll(() => isOnB('keys/'), { interval: 1 }).toBe(true)
  await held.close()
  await expect.poll(() => [b.nodes().length, c.nodes().length]).toEqual([2, 2])
  await expect(openTally(b)).rejects.toThrow('from whose disk the cluster was recovered')

  const back = await start('a')
  const [total, keys] = [await openTally(back), await openKeys(back)]
  expect(await total.ask.get()).toBe(5)
  for (const ref of [total, keys.at('ann')]) await expect.poll(() => votingNodes(ref)).toEqual(NAMES)
  // only the disk shows when b has been told
  await expect.poll(() => isOnB('isRegrown')).toBe(true)
  await back.close()
  await expect.poll(() => b.nodes().length).toBe(2)
  const keysOfB = await openKeys(b)
  expect(await keysOfB.at('ann').ask.get()).toBe(7)
  expect(await keysOfB.at('new').ask.add(1)).toBe(1)
})

test('old nodes that have formed a cluster again are expelled when they reach the recovered one', async () => {
  const { start, startAll } = deployment()
  const [a, b, c] = await startAll()
  await (await openTally(a)).ask.add(5)
  await a.close()
  const recovered = await start('a', 'a', RECOVER)
  await expect.poll(() => [b.health().member, c.health().member]).toEqual([false, false])
  expect(await (await openTally(recovered)).ask.get()).toBe(5)
})

test.skipIf(!hasNats)('over NATS', async () => {
  const server = await NatsServer.start()
  onTestFinished(() => server.close())
  const { start, startAll } = deployment({ over: nats({ servers: server.url }), expect: 1 })
  const first = await startAll()
  await (await openTally(first[0])).ask.add(5)
  await closeAll(...first)
  const total = await openTally(await start('a', 'a', RECOVER))
  expect(await total.ask.get()).toBe(5)
  await expect(start('b')).rejects.toThrow('recovered from one disk')
  await start('b', 'new-b')
  await expect.poll(() => votingNodes(total)).toEqual(['a', 'b'])
})

test('the folder of a node that still runs is not recovered', async () => {
  const { root, start } = deployment({})
  await (await start('a')).spawn(replicated(tally, { ...quick, replicas: 1 }))
  await expect(start('a', 'a', RECOVER)).rejects.toThrow('stop all nodes first')
  expect(existsSync(join(root, 'a/recovery.json'))).toBe(false)
})

test('a recovery needs a folder with data, and a well-formed option', async () => {
  const { start } = deployment()
  await expect(start('a', 'a', RECOVER)).rejects.toThrow('has no data to recover from')
  await expect(start('a', 'a', { recover: true as never })).rejects.toThrow('recover must be { from, id }')
})
