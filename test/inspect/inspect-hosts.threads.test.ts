// Under each host, the inspector finds an actor by its key, shows its own state, and calls it.
import { createSystem, pool, type System, thread } from '@troupe/actors'
import { inspect, type Inspector, type Target } from '@troupe/actors/dashboard'
import { lockServer, mutex } from '@troupe/lock'
import { replicated } from '@troupe/paxos'
import { available, sharded, singleton } from '@troupe/ring'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { cruncher, likes, nightWatch, packer, product, stock, visitor } from '../fixtures/shop.ts'

let system: System
let inspector: Inspector
beforeAll(async () => {
  system = await createSystem({ threads: 0 })
  system.on('log', () => {})
  inspector = await inspect(system, { actions: true, state: true })
})
afterAll(() => system.close())

async function stateAfter(target: Target, handler: string, ...args: unknown[]): Promise<string | null | undefined> {
  await inspector.act('call', { target, handler, args })
  return (await inspector.view('actor', target)).actor?.state.text
}

test('a singleton is found by the name that its coordinator has too', async () => {
  await system.spawn(singleton(stock, { name: 'shelf' }))
  expect(await stateAfter({ actor: 'shelf' }, 'take', 1)).toBe('{ items: 4999 }')
})

test('a key may have slashes, and may be too long to list', async () => {
  const bins = await system.spawn(sharded(stock, { name: 'bins', shards: 2 }))
  expect(await stateAfter({ actor: 'bins/a/b' }, 'take', 2)).toBe('{ items: 4998 }')
  await bins.at('k'.repeat(100_000)).ask.take(3)
  const [long] = (await inspector.view('actors', { search: 'kkk' })).actors
  expect(long!.label.length).toBeLessThan(2_000)
  expect(await stateAfter(long!.target, 'take', 1)).toBe('{ items: 4996 }')
})

test('the empty key has a label, which a singleton does not get', async () => {
  expect(await stateAfter({ actor: 'bins/' }, 'take', 7)).toBe('{ items: 4993 }')
  const { actors } = await inspector.view('actors', { behavior: 'stock' })
  expect(actors.find(({ label }) => label === 'bins/""')).toMatchObject({ target: { group: 'bins', key: '' } })
  expect(actors.find(({ label }) => label === 'shelf')).toMatchObject({ target: { actor: 'shelf' } })
})

test('an actor with the name of a key is never taken for it', async () => {
  const named = await system.spawn(stock, undefined, { name: 'bins/a/b' })
  const target = { group: 'bins', key: 'a/b' }
  await expect(inspector.act('end', { target: { actor: 'bins/a/b' } })).rejects.toThrow('names both an actor and a key')
  await inspector.act('end', { target })
  await expect(inspector.act('end', { target })).rejects.toMatchObject({ code: 'not-found' })
  expect((await inspector.view('actors', { search: 'a/b' })).actors).toMatchObject([{ target: { actor: named.id } }])
})

test('a replicated key is a group of its own', async () => {
  await system.spawn(sharded(replicated(stock, { replicas: 1, durable: false }), { name: 'depots', shards: 2 }))
  expect(await stateAfter({ group: 'depots', key: 'north' }, 'take', 5)).toBe('{ items: 4995 }')
  expect((await inspector.view('groups')).groups).toMatchObject([{ group: 'depots/north', leader: 'local' }])
})

test('a replicated actor shows its callers, and they show it once', async () => {
  const products = await system.spawn(sharded(replicated(product, { durable: false }), { name: 'product', shards: 2 }))
  const caller = await system.spawn(visitor, { products, keys: ['mug'], batch: 1 }, { name: 'shopper' })
  const detailOf = async (actor: string) => (await inspector.view('actor', { actor })).actor
  await expect
    .poll(() => detailOf('product/mug'), { timeout: 10_000 })
    .toMatchObject({ callers: [{ peer: { label: 'shopper' } }] })
  expect(await detailOf('shopper')).toMatchObject({ callees: [{ peer: { label: 'product/mug' } }] })
  await caller.stop()
})

test('an available actor shows the values of its fields', async () => {
  const posts = await system.spawn(sharded(available(likes, { durable: false }), { name: 'posts' }))
  await posts.at('hello').ask.like()
  expect(await stateAfter({ group: 'posts', key: 'hello' }, 'like')).toBe('{ count: 2 }')
})

test('an available group has shards, and a call starts a key of it that does not run', async () => {
  await system.spawn(sharded(available(likes, { durable: false }), { name: 'photos', shards: 4 }))
  const target = { group: 'photos', key: 'dawn' }
  const running = async (): Promise<number[]> => {
    const { groups } = await inspector.view('shards')
    return groups.find(({ group }) => group === 'photos')?.shards.map(({ keys }) => keys) ?? []
  }
  await expect.poll(running, { timeout: 10_000 }).toEqual([0, 0, 0, 0])
  expect(await stateAfter({ actor: 'photos/dawn' }, 'like')).toBe('{ count: 1 }')
  expect((await running()).toSorted((a, b) => a - b)).toEqual([0, 0, 0, 1])
  await inspector.act('end', { target })
  await expect.poll(running, { timeout: 10_000 }).toEqual([0, 0, 0, 0])
  expect(await stateAfter(target, 'like')).toBe('{ count: 2 }')
})

test('the members of a pool are listed, and its router is not', async () => {
  await (await system.spawn(pool(stock, { size: 2 }))).ask.take(1)
  const { actors } = await inspector.view('actors', { search: 'pool' })
  expect(actors.map(({ behavior }) => behavior)).toEqual(['stock (pool member)', 'stock (pool member)'])
})

test('a goroutine has no old turn, and can be ended', async () => {
  system.go(nightWatch)
  const listed = async () => (await inspector.view('actors', { behavior: 'night watch' })).actors
  // `go` returns before the goroutine has started.
  await expect.poll(listed, { timeout: 10_000 }).toMatchObject([{ status: 'running' }])
  const [goroutine] = await listed()
  expect(goroutine!.turn).toBeNull()
  await inspector.act('end', { target: goroutine!.target })
  await expect.poll(listed, { timeout: 10_000 }).toEqual([])
})

test('a plain lock server shows its holder, who learns that the lock is broken', async () => {
  const held = await mutex(await system.spawn(lockServer), 'door').acquire({ lease: 300 })
  const { server, lock, holders } = (await inspector.view('locks')).locks[0]!
  expect(holders).toMatchObject([{ token: String(held.token) }])
  await inspector.act('breakLock', { server, lock })
  await expect.poll(() => held.signal.aborted, { timeout: 10_000 }).toBe(true)
})

test("an operator's action whose outcome is unknown is reported neither as failed nor as done", async () => {
  await using own = await createSystem({ threads: 0, askDeadline: 200 })
  own.on('log', () => {})
  const operator = await inspect(own, { actions: true })
  const ref = await own.spawn(packer, undefined, { name: 'slow' })
  const target = { actor: 'slow' }
  await expect(operator.act('call', { target, handler: 'wait', args: [400] })).rejects.toMatchObject({
    code: 'unanswered',
  })
  await ref.with({ deadline: 10_000 }).ask.linger(3_000)
  expect((await operator.act('end', { target })).message).toMatch(/^slow is ending, but/)
})

test('a thread that is replaced twice keeps its number in the log, as in the other views', async () => {
  await using own = await createSystem({ threads: 1, blockedAfter: 100, endBlockedAfter: 200 })
  for (const event of ['threadBlocked', 'threadLost', 'deadLetter'] as const) own.on(event, () => {})
  const operator = await inspect(own)
  const ref = await own.spawn(cruncher, undefined, { name: 'mill', on: thread(1) })
  await operator.view('actors')
  for (let round = 0; round < 2; round++) {
    ref.tell.crunch(600_000)
    await new Promise(resolve => own.on('threadReplaced', resolve))
    await ref.with({ deadline: 30_000 }).ask.crunch(0)
  }
  const texts = (await Array.fromAsync(operator.logs({ follow: false }))).map(({ text }) => text)
  expect(texts.flatMap(text => /^thread (\d+) has ended/.exec(text)?.[1] ?? [])).toEqual(['1', '1'])
  expect((await operator.view('actor', { actor: 'mill' })).actor?.thread).toBe(1)
})
