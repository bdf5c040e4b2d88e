// No tell is lost while its mailbox has room, whichever queues stand on its way. The receiver's thread is blocked during
// each burst, so all of it must wait in them. TELLS=1000000 sends longer bursts.
import { randomUUID } from 'node:crypto'
import { existsSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createSystem, node, pool, type Ref, type System, type SystemOptions, thread } from '@troupe/actors'
import { nats } from '@troupe/actors/nats'
import { sharded } from '@troupe/ring'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { hasNats, NatsServer } from '../../packages/actors/test/fixtures/nats-server.ts'
import { burst, helper, roomySink, sink } from '../fixtures/bursts.ts'

const TELLS = Number(process.env['TELLS'] ?? 100_000)
const PATIENCE_MS = 120_000
const SMALL_MAILBOXES = { mailbox: { capacity: 1_000, bytes: 2 ** 20 } }
vi.setConfig({ testTimeout: PATIENCE_MS })

async function start(options: SystemOptions): Promise<System> {
  const patient = { askDeadline: PATIENCE_MS, turnLimit: PATIENCE_MS, blockedAfter: 0, endBlockedAfter: 0 }
  const system = await createSystem({ threads: 1, ...patient, ...options })
  onTestFinished(() => system.close())
  return system
}

/** Calls `send` while thread 1 of the system reads nothing. */
async function whileBlocked(system: System, send: () => unknown): Promise<void> {
  const file = join(tmpdir(), `troupe-burst-${randomUUID()}`)
  const blocked = (await system.spawn(helper, undefined, { on: thread(1) })).ask.block(file)
  await expect.poll(() => existsSync(file), { timeout: PATIENCE_MS }).toBe(true)
  try {
    await send()
  } finally {
    rmSync(file)
  }
  await blocked
}

test.each([0, 1])('a million tells in a plain loop, with %i threads', async threads => {
  const to = await (await start({ threads })).spawn(sink)
  burst(to, 1_000_000)
  expect(await to.ask.count()).toEqual({ taken: 1_000_000, inOrder: true })
})

describe.each([
  { name: 'default mailboxes', options: {}, counter: sink, tells: TELLS, ballast: undefined },
  {
    name: 'one large mailbox',
    options: SMALL_MAILBOXES,
    counter: roomySink,
    tells: 4_000,
    ballast: 'x'.repeat(10_000),
  },
])('with $name', ({ options, counter, tells, ballast }) => {
  const all = { taken: tells, inOrder: true }

  test.each<[string, (system: System) => Promise<Ref<typeof sink>>]>([
    ['an actor of another thread', system => system.spawn(counter)],
    ['a pool', system => system.spawn(pool(counter, { size: 1 }))],
    ['a key of a sharded group', async system => (await system.spawn(sharded(counter))).at('key')],
  ])('to %s', async (_name, spawn) => {
    const system = await start(options)
    const to = await spawn(system)
    await whileBlocked(system, () => burst(to, tells, ballast))
    expect(await to.ask.count()).toEqual(all)
  })

  test('from a handler, whose thread has not used the behavior', async () => {
    const system = await start({ ...options, threads: 2 })
    const from = await system.spawn(helper, undefined, { on: thread(2) })
    const to = await system.spawn(counter, undefined, { on: thread(1) })
    await whileBlocked(system, () => from.ask.burst(to, tells, ballast))
    expect(await from.ask.countOf(to)).toEqual(all)
  })

  test('to an actor that is starting', async () => {
    const to = await (await start(options)).spawn(counter, undefined, { wait: false })
    burst(to, tells, ballast)
    expect(await to.ask.count()).toEqual(all)
  })

  test.each([
    [0, 1],
    [1, 0],
    [1, 2],
  ])('to an actor that moves from thread %i to %i', async (from, target) => {
    const system = await start({ ...options, threads: 2 })
    const to = await system.spawn(counter, undefined, { on: thread(from) })
    const moved = system.move(to, thread(target))
    burst(to, tells, ballast)
    await moved
    expect(await to.ask.count()).toEqual(all)
  })

  test('to an actor that has just moved', async () => {
    const system = await start({ ...options, threads: 2 })
    const to = await system.spawn(counter, undefined, { on: thread(1) })
    await system.move(to, thread(2))
    burst(to, tells, ballast)
    expect(await to.ask.count()).toEqual(all)
  })

  test.for(['a link', 'a path', 'NATS'])('to another node, over %s', async (way, { skip }) => {
    skip(way === 'NATS' && !hasNats)
    const server = way === 'NATS' ? await NatsServer.start() : undefined
    onTestFinished(() => server?.close())
    const common = {
      cluster: `burst-${randomUUID().slice(0, 8)}`,
      ...(server === undefined
        ? { join: ['a'], paths: way === 'a path' }
        : { over: nats({ servers: server.url }), expect: 1 }),
    }
    const a = await start({ ...options, node: { ...common, name: 'a' } })
    const b = await start({ ...options, node: { ...common, name: 'b' } })
    // A node that has joined knows the members, whereas their threads may not have heard of it yet.
    const to = await b.spawn(counter, undefined, { on: node('a', 1) })
    // Only threads with some traffic open a path.
    if (way === 'a path') for (let n = 0; n < 500; n++) await to.ask.count()
    await whileBlocked(a, () => burst(to, tells, ballast))
    expect(await to.ask.count()).toEqual(all)
  })
})

test('keys with small mailboxes each get their tell through one shard', async () => {
  const system = await start({ mailbox: { capacity: 100 } })
  const group = await system.spawn(sharded(sink, { shards: 1 }))
  const keys = Array.from({ length: 1_000 }, (_, n) => group.at(`key ${n}`))
  for (const key of keys) key.tell.take(0)
  for (const key of keys) expect((await key.ask.count()).taken).toBe(1)
})

test.each([
  ['a thread', sink],
  ['a router', pool(sink, { size: 1 })],
])('the bytes that wait for %s are limited, and the rest are dead letters', async (_name, counter) => {
  const system = await start(SMALL_MAILBOXES)
  const to = await system.spawn(counter)
  let refused = 0
  system.on('deadLetter', ({ reason, count }) => void (refused += reason === 'full' ? count : 0))
  await whileBlocked(system, async () => {
    burst(to, 400, 'x'.repeat(100_000))
    await expect.poll(() => refused, { timeout: PATIENCE_MS }).toBeGreaterThan(0)
    expect(Math.round(((400 - refused) * 100_000) / 2 ** 20)).toBe(16)
  })
})
