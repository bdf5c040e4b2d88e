// The inspector on a real NATS server: a reader's lag, and the node's connection.
import { createSystem } from '@troupe/actors'
import { inspect } from '@troupe/actors/dashboard'
import { nats } from '@troupe/actors/nats'
import { expect, onTestFinished, test } from 'vitest'
import { teller, waiting } from '../fixtures/durable-events.ts'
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
