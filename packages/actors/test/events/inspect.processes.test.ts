// The inspector on a real NATS server: a reader's lag, and the node's connection.
import { behavior, createSystem } from '@troupe/actors'
import { inspect } from '@troupe/actors/dashboard'
import { nats, reader as readerOf, unhandled } from '@troupe/actors/nats'
import { expect, onTestFinished, test } from 'vitest'
import { counted, teller, waiting } from '../fixtures/durable-events.ts'
import { hasNats, JETSTREAM, NatsServer } from '../fixtures/nats-server.ts'

const patient = { timeout: 20_000, interval: 100 }

test.skipIf(!hasNats)('a reader shows how far it is behind, and a node that it has lost its server', async () => {
  const server = await NatsServer.start(JETSTREAM)
  onTestFinished(() => server.close())
  await using system = await createSystem({
    threads: 0,
    node: { name: 'a', over: nats({ servers: server.url }), expect: 1 },
  })
  const inspector = await inspect(system)
  const [reader, one] = await Promise.all([system.spawn(waiting), system.spawn(teller)])
  for (let i = 0; i < 3; i++) await one.ask.tell(1)
  const readers = async () => (await inspector.view('readers')).readers
  await expect.poll(readers, patient).toMatchObject([{ event: 'counted', node: 'a', lag: 3, error: null }])
  await reader.ask.goOn()
  await expect.poll(readers, patient).toMatchObject([{ lag: 0 }])

  const links = async () => (await inspector.view('nodes')).nodes[0]!.links
  expect(await links()).toEqual([{ kind: 'nats', location: new URL(server.url).host, up: true, lastError: null }])
  await server.kill()
  await expect.poll(links, patient).toMatchObject([{ up: false, lastError: { message: expect.any(String) } }])
})

export const picky = behavior(import.meta, {
  name: 'picky',
  state: () => ({ heard: [] as number[] }),
  handlers: {
    hear(ctx, n: number) {
      if (n === 2) throw new Error('a bug')
      ctx.state.heard.push(n)
    },
    heard: ctx => ctx.state.heard,
  },
})

test.skipIf(!hasNats)('an operator sets aside the event on which a reader keeps failing', async () => {
  const server = await NatsServer.start(JETSTREAM)
  onTestFinished(() => server.close())
  const node = { name: 'a', over: nats({ servers: server.url }), expect: 1 }
  await using system = await createSystem({ threads: 0, node })
  const inspector = await inspect(
    system.on('log', () => {}),
    { actions: true },
  )
  const reader = await system.spawn(readerOf(picky, { hear: counted }))
  await (await system.spawn(teller)).ask.tell(3)
  const failing = async () => (await inspector.view('readers')).readers[0]?.failing
  await expect.poll(failing, patient).toMatchObject({ number: '1.2' })
  const group = (await failing())!.reader
  expect(JSON.stringify(await inspector.view('problems'))).toContain(`troupe discard --key= '${group}' 1.2`)
  await expect(inspector.act('discard', { group, key: '', name: '1.3' })).rejects.toThrow('store')
  await inspector.act('discard', { group, key: '', name: '1.2' })
  await expect.poll(() => reader.ask.heard(), patient).toEqual([1, 3])
  expect(await Array.fromAsync(unhandled(system, counted))).toMatchObject([{ data: 2, error: 'a bug' }])
  expect(await failing()).toBeUndefined()
})
