// The inspector on real threads and nodes: its figures, its log, and what it says while threads are blocked.
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { ActorStopped, createSystem, node, type System, thread } from '@troupe/actors'
import {
  connect,
  type Dashboard,
  dashboard,
  type Inspector,
  type LogLine,
  type ViewResult,
} from '@troupe/actors/dashboard'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { account, payer, watchman } from './fixtures/inspected.ts'

const patient = { timeout: 30_000, interval: 200 }
const folder = mkdtempSync(join(tmpdir(), 'troupe-inspect-'))
let a: System
let b: System
let board: Dashboard
let inspector: Inspector
beforeAll(async () => {
  const cluster = randomUUID()
  const start = async (name: string): Promise<System> => {
    const settings = { name, cluster, join: ['a'], zone: `zone ${name}`, within: 60_000 }
    const system = await createSystem({ threads: 1, node: settings, endBlockedAfter: Infinity })
    for (const event of ['log', 'fault', 'deadLetter', 'threadBlocked', 'nodeChanged', 'expelled'] as const)
      system.on(event, () => {})
    return system
  }
  a = await start('a')
  b = await start('b')
  board = await dashboard(a, { actions: true, state: true })
  inspector = connect(board)
})
afterAll(async () => {
  await Promise.all([a, b].map(system => system.close()))
  rmSync(folder, { recursive: true })
})

const detailOf = async (actor: string) => (await inspector.view('actor', { actor })).actor
const linesWith = async (text: string): Promise<LogLine[]> =>
  (await Array.fromAsync(inspector.logs({ follow: false }))).filter(line => line.text.includes(text))

test('one node answers for another that has never called dashboard', async () => {
  await expect
    .poll(() => inspector.view('nodes'), patient)
    .toMatchObject({
      majority: true,
      unanswered: [],
      nodes: ['a', 'b'].map(name => ({
        ...{ node: name, state: 'up', zone: `zone ${name}`, release: 15, votes: true, self: name === 'a' },
        process: { pid: process.pid },
        threads: [0, 1].map(number => ({ thread: number, blocked: null })),
      })),
    })
})

test('an actor shows its place, state, timers, children and callers', async () => {
  const ref = await a.spawn(payer, undefined, { name: 'payer', on: node('b') })
  await expect
    .poll(() => detailOf('payer'), patient)
    .toMatchObject({
      ...{ id: ref.id, node: 'b', thread: 1, handlers: ['pay'], timers: [{ handler: 'pay', everyMs: 10 }] },
      ...{ childCount: 1, children: [{ label: 'savings' }], callees: [{ peer: { label: 'savings' } }] },
    })
  const savings = (await detailOf('savings'))!
  expect(savings).toMatchObject({ parent: { label: 'payer' }, callers: [{ peer: { label: 'payer' } }] })
  expect(savings.state.text).toMatch(/^\{ balance: \d+n, note: "pin 1234" \}$/)
  expect(savings.callsPerSecond).toBeGreaterThan(0)
  expect(savings.callsPerSecond).toBeLessThan(120)
  expect((await inspector.view('actors', { by: 'calls', search: 'savi' })).actors).toMatchObject([{ id: savings.id }])
  expect(await detailOf(savings.id)).toMatchObject({ label: 'savings' })
  await ref.stop()
  expect(await detailOf(ref.id)).toBeNull()
})

test('handlers have their calls and faults, and the log has the faults of all nodes', async () => {
  const ref = await a.spawn(account, undefined, { name: 'faulty', on: node('b') })
  for (let i = 0; i < 3; i++) await ref.ask.fail().catch(() => {})
  const handlers = async () => {
    await ref.ask.deposit(1n)
    const { behaviors } = await inspector.view('behaviors')
    return Object.fromEntries(
      behaviors.find(one => one.behavior === 'account')!.handlers.map(one => [one.handler, one]),
    )
  }
  await expect
    .poll(handlers, patient)
    .toMatchObject({ fail: { faults: 3 }, deposit: { faults: 0, meanMs: expect.any(Number) } })
  const line = {
    node: 'b',
    kind: 'fault',
    actor: { label: 'faulty' },
    handler: 'fail',
    detail: expect.stringContaining('inspected'),
  }
  expect(await linesWith('cannot reach')).toMatchObject([line, line, line])
})

test('a follower gets each line once, and a flood as a gap', async () => {
  const ref = await a.spawn(account, 'ann', { on: node('b') })
  const seen: LogLine[] = []
  for await (const line of inspector.logs()) {
    if (seen.push(line) === 1) await ref.ask.report('flood', 1_000)
    if (line.kind === 'gap') break
  }
  expect(seen.filter(({ text }) => text === 'flood')).toHaveLength(100)
  expect(seen.at(-2)).toMatchObject({ detail: '{ note: "ann" }' })
  expect(seen.at(-1)!.text).toMatch(/^900 lines were left out/)
})

test('an actor can be called, moved and, in the middle of a turn, ended', async () => {
  const ref = await a.spawn(account, undefined, { name: 'mended', on: thread(1) })
  const target = { actor: 'mended' }
  const call = () => inspector.act('call', { target, handler: 'deposit', args: [{ $bigint: '5' }] })
  expect((await call()).reply.text).toBe('5n')
  await inspector.act('move', { target, node: 'b' })
  expect(await detailOf('mended')).toMatchObject({ node: 'b', state: { text: expect.stringContaining('5n') } })
  await expect(inspector.act('move', { target, node: 'z' })).rejects.toThrow("there is no node 'z'; there are a, b")
  await expect(inspector.act('call', { target, handler: 'steal' })).rejects.toThrow(/steal/)

  const asks = [ref.ask.hang(), ref.ask.deposit(1n)].map(ask => ask.catch((error: unknown) => error))
  const oldest = async () => (await inspector.view('actors', { by: 'turn', limit: 1 })).actors
  await expect.poll(oldest, patient).toMatchObject([{ label: 'mended', queued: 1, turn: { handler: 'hang' } }])
  await inspector.act('end', { target })
  expect(await Promise.all(asks)).toEqual([expect.any(ActorStopped), expect.any(ActorStopped)])
  await expect(call()).rejects.toMatchObject({ code: 'not-found' })
})

test('an action finds an actor on a thread that was still starting when the dashboard opened', async () => {
  for (let round = 0; round < 8; round++) {
    await using system = await createSystem({ threads: 1 })
    system.on('log', () => {})
    const own = connect(await dashboard(system, { actions: true }))
    await system.spawn(account, undefined, { name: 'new', on: thread(1) })
    expect(await own.act('end', { target: { actor: 'new' } })).toEqual({ message: 'new has ended.' })
  }
})

describe('a blocked thread', () => {
  test('is reported with what it runs, and the others still answer', async () => {
    const [ref, file] = [await a.spawn(account, undefined, { name: 'blocking', on: node('b') }), join(folder, 'free')]
    ref.tell.block(file)
    try {
      const blocked = async () => (await inspector.view('nodes')).nodes[1]!.threads[1]!.blocked
      await expect.poll(blocked, patient).toMatchObject({ actor: ref.id, handler: 'block' })
      expect((await inspector.view('actors')).unanswered).toMatchObject([{ node: 'b', thread: 1, why: 'blocked' }])
      expect((await inspector.view('problems')).problems).toMatchObject([
        { kind: 'blocked-thread', subject: { node: 'b', thread: 1 } },
      ])
      await expect(inspector.act('end', { target: { actor: 'blocking' } })).rejects.toMatchObject({
        code: 'unanswered',
      })
    } finally {
      writeFileSync(file, '')
    }
    expect(await ref.ask.deposit(1n)).toBe(1n)
    await inspector.act('end', { target: { actor: 'blocking' } }) // at once, as the thread is free again
  })

  test('may be the main thread of all nodes, also of the one that serves', async () => {
    await a.spawn(account, undefined, { name: 'awake', on: node('b') })
    const seen = (await whileBlocked(board, 'awake')) as { nodes: ViewResult<'nodes'>; reply: string; lines: LogLine[] }
    expect(seen.nodes.nodes.map(({ threads }) => threads.map(({ blocked }) => blocked !== null))).toEqual([
      [true, false],
      [true, false],
    ])
    expect(seen.reply).toBe('undefined')
    expect(seen.lines).toContainEqual(expect.objectContaining({ node: 'b', text: 'while blocked' }))
    expect(await linesWith('while blocked')).toHaveLength(1)
  })

  test('fails the call that blocks it as soon as it is ended', async () => {
    await using system = await createSystem({ threads: 1, endBlockedAfter: 1_000 })
    for (const event of ['log', 'fault', 'deadLetter', 'threadBlocked', 'threadLost'] as const)
      system.on(event, () => {})
    const { id } = await system.spawn(account, undefined, { on: thread(1) })
    const own = connect(await dashboard(system, { actions: true }))
    const call = own.act('call', { target: { actor: id }, handler: 'block', args: [join(folder, 'never')] })
    await expect(call).rejects.toThrow('it has ended meanwhile')
  })

  test('may be the only thread of a system', async () => {
    await using alone = await createSystem({ threads: 0 })
    const seen = (await whileBlocked(await dashboard(alone))) as { nodes: ViewResult<'nodes'> }
    expect(seen.nodes.unanswered).toMatchObject([{ node: 'local', thread: 0, why: 'blocked' }])
  })
})

test('a node that is drained gives up its actors, and one that is declared down closes', async () => {
  await a.spawn(account, undefined, { name: 'last', on: node('b') })
  const goroutine = b.go(watchman)
  // `go` returns before the goroutine has started, and until then it could move.
  await expect
    .poll(() => inspector.view('actors', { behavior: 'watchman' }), patient)
    .toMatchObject({ actors: [{ status: 'running' }] })
  expect(await inspector.act('drain', { node: 'b' })).toMatchObject({
    message: expect.stringMatching(/^Node b is not drained: \d+ actors have moved, and 1 could not/),
    left: [{ actor: expect.stringMatching(/^watchman #\d+ \(from node b/) }],
  })
  await goroutine.stop()
  expect((await inspector.view('problems')).problems).toMatchObject([{ kind: 'leaving-node', subject: { node: 'b' } }])
  await expect(inspector.act('drain', { node: 'a' })).rejects.toThrow('no other node is up')
  expect(await detailOf('last')).toMatchObject({ node: 'a' })
  await expect(inspector.act('down', { node: 'a' })).rejects.toThrow('serves this dashboard')
  const expelled = new Promise(resolve => b.on('expelled', resolve))
  await inspector.act('down', { node: 'b' })
  expect(await expelled).toMatchObject({ why: 'an operator has declared it down' })
  await expect
    .poll(() => inspector.view('nodes'), patient)
    .toMatchObject({ majority: true, nodes: [{ state: 'up' }, { state: 'down' }] })
  expect(await inspector.view('actors', { node: 'b' })).toMatchObject({ actors: [], unanswered: [] })
  await expect(inspector.act('drain', { node: 'b' })).rejects.toThrow('node b is down')
})

/** Blocks this thread, while another waits until the dashboard reports that, and then has the actor write a log line. */
async function whileBlocked({ url }: Dashboard, actor?: string): Promise<unknown> {
  const gate = new Int32Array(new SharedArrayBuffer(4))
  const worker = new Worker(new URL('./fixtures/watching-worker.ts', import.meta.url), {
    workerData: { url, actor, gate },
  })
  await once(worker, 'message')
  Atomics.wait(gate, 0, 0, 30_000)
  return (await once(worker, 'message'))[0]
}
