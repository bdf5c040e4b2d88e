// What happens to a cluster while pages watch it: nodes leave or are expelled, systems close, and NATS fails.
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import { createSystem, node, type System, type SystemOptions } from '@troupe/actors'
import { connect, dashboard, type InspectError, type Inspector, type LogLine } from '@troupe/actors/dashboard'
import { gateway } from '@troupe/actors/http'
import { nats } from '@troupe/actors/nats'
import { sharded } from '@troupe/ring'
import { expect, onTestFinished, test } from 'vitest'
import { hasNats, NatsServer } from '../../packages/actors/test/fixtures/nats-server.ts'
import { product, stock, visitor } from '../fixtures/shop.ts'

const patient = { timeout: 30_000, interval: 100 }
const LISTS = ['problems', 'nodes', 'behaviors', 'actors', 'groups', 'shards', 'locks', 'runs', 'readers'] as const
const EVENTS = [
  'log',
  'fault',
  'deadLetter',
  'nodeChanged',
  'minority',
  'majority',
  'expelled',
  'threadBlocked',
] as const

async function start(options: SystemOptions): Promise<System> {
  const system = await createSystem(options)
  for (const event of EVENTS) system.on(event, () => {})
  onTestFinished(() => system.close({ deadline: 1_000 }).catch(() => {}))
  return system
}
async function startPair(how: object = { join: ['a'] }): Promise<[System, System]> {
  const settings = { cluster: randomUUID(), within: 60_000, ...how }
  const a = await start({ threads: 1, node: { name: 'a', ...settings } })
  return [a, await start({ threads: 1, node: { name: 'b', ...settings } })]
}

/** Takes each view again and again, and follows the log, as open pages do. Each loop ends at its first error. */
function watch(inspector: Inspector, actors: readonly string[] = []) {
  const [stopping, lines, errors] = [new AbortController(), [] as LogLine[], [] as InspectError[]]
  const takes = [
    ...LISTS.map(name => () => inspector.view(name)),
    ...actors.map(actor => () => inspector.view('actor', { actor })),
  ]
  const loops = takes.map(async take => {
    while (!stopping.signal.aborted) await Promise.all([take(), new Promise(done => setTimeout(done, 100))])
  })
  const following = (async () => {
    for await (const line of inspector.logs({ signal: stopping.signal })) lines.push(line)
  })()
  const ended = Promise.all([...loops, following].map(loop => loop.catch((error: InspectError) => errors.push(error))))
  onTestFinished(() => stopping.abort())
  return { lines, errors, ended, stop: () => (stopping.abort(), ended) }
}

test('no view fails while a node leaves, and it is no problem afterwards', async () => {
  const [a, b] = await startPair()
  const inspector = connect(await dashboard(a))
  const keys = Array.from({ length: 8 }, (_, i) => `k${i}`)
  const products = await a.spawn(sharded(product, { shards: 8 }))
  await a.spawn(visitor, { products, keys, batch: 2 }, { name: 'shopper', on: node('b') })
  const pages = watch(inspector, ['shopper', ...keys.map(key => `product/${key}`)])
  await expect.poll(async () => (await inspector.view('actors', { node: 'b' })).total, patient).toBeGreaterThan(1)
  await b.leave()
  await expect.poll(() => pages.lines.map(({ text }) => text).join(), patient).toContain('node b is gone')
  await expect.poll(() => inspector.view('problems'), patient).toMatchObject({ problems: [], unanswered: [] })
  await expect
    .poll(() => inspector.view('actor', { actor: 'shopper' }), patient)
    .toMatchObject({ actor: { node: 'a' } })
  await pages.stop()
  expect(pages.errors).toEqual([])
})

test('a node that is expelled while its main thread is blocked says so, and blames no other', async () => {
  const [a, b] = await startPair()
  const gate = new Int32Array(new SharedArrayBuffer(4))
  const workerData = { a: (await dashboard(a, { actions: true })).url, b: (await dashboard(b)).url, gate }
  const worker = new Worker(new URL('../fixtures/declaring-worker.ts', import.meta.url), { workerData })
  await once(worker, 'message')
  Atomics.store(gate, 0, 1)
  Atomics.notify(gate, 0)
  Atomics.wait(gate, 0, 1, 60_000)
  expect(await once(worker, 'message')).toEqual([
    { code: 'unreachable', message: 'node b was expelled (an operator has declared it down): ask another node' },
  ])
})

test('a system closes while pages are open, at its own port and through a gateway', async () => {
  const system = await start({ threads: 1 })
  const api = gateway(system, {})
  const board = await dashboard(system, { gateway: api, actions: true })
  await system.spawn(stock, undefined, { name: 'shelf' })
  const pages = watch(connect(board), ['shelf'])
  const init = { headers: { authorization: `Bearer ${board.token}` } }
  const mounted = (await api.fetch(new Request('http://localhost/dashboard/api/logs', init))).text()
  await connect(board).act('call', { target: { actor: 'shelf' }, handler: 'left' })
  await expect.poll(() => pages.lines, patient).toHaveLength(1)
  await system.close()
  await pages.ended
  expect(new Set(pages.errors.map(({ code }) => code))).toEqual(new Set(['unreachable']))
  expect(await mounted).toMatch(/^:\n\n/)
})

test.each([0, 1])('two dashboards have their own rights and lives, and one log: %i threads', async threads => {
  const system = await start({ threads })
  const [readers, operators] = [await dashboard(system), await dashboard(system, { actions: true, state: true })]
  await system.spawn(stock, undefined, { name: 'shelf' })
  const [reader, operator, target] = [connect(readers), connect(operators), { actor: 'shelf' }]
  await operator.act('call', { target, handler: 'take', args: [1] })
  const states = await Promise.all([operator, reader].map(one => one.view('actor', target)))
  expect(states.map(({ actor }) => actor!.state.text)).toEqual(['{ items: 4999 }', null])
  await expect(reader.act('end', { target })).rejects.toMatchObject({ code: 'forbidden' })
  await expect(connect({ url: operators.url, token: readers.token }).view('about')).rejects.toThrow('token')
  await operators.close()
  expect(await Array.fromAsync(reader.logs({ follow: false }))).toMatchObject([{ kind: 'action' }])
  expect((await reader.view('actors')).actors).toMatchObject([{ label: 'shelf' }])
})

test.skipIf(!hasNats)(
  'over NATS, one node sees and mends another, and says what it misses without the server',
  async () => {
    const server = await NatsServer.start()
    onTestFinished(() => server.close())
    const [a] = await startPair({ over: nats({ servers: server.url }), expect: 1, paths: false })
    const inspector = connect(await dashboard(a, { actions: true, state: true }))
    await a.spawn(stock, undefined, { name: 'shelf', on: node('b') })
    const pages = watch(inspector, ['shelf'])
    const target = { actor: 'shelf' }
    expect((await inspector.act('call', { target, handler: 'take', args: [1] })).reply.text).toBe('4999')
    expect(await inspector.view('nodes')).toMatchObject({
      unanswered: [],
      nodes: ['a', 'b'].map(name => ({ node: name, links: [{ kind: 'nats', up: true }] })),
    })

    await server.kill()
    const kinds = async () => (await inspector.view('problems')).problems.map(({ kind }) => kind)
    await expect.poll(kinds, patient).toContain('link-down')
    await expect.poll(kinds, patient).toContain('silent-node')
    await pages.stop()
    expect(pages.errors).toEqual([])
  },
)
