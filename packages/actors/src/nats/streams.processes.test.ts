import { jetstreamManager } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'
import { expect, onTestFinished, test } from 'vitest'
import { hasNats, JETSTREAM, NatsServer } from '../../test/fixtures/nats-server.ts'
import { Cursor, TooLarge } from './cursor.ts'
import { streamOf, Streams } from './streams.ts'

const stream = streamOf('shop', 'noted')

async function open(): Promise<{ streams: Streams; url: string }> {
  const server = await NatsServer.start(JETSTREAM)
  onTestFinished(() => server.close())
  const self = { cluster: 'shop', name: 'a', incarnation: 1 }
  const streams = await Streams.open({ servers: [server.url] }, self, expect.fail, expect.fail)
  onTestFinished(() => streams.close())
  await streams.ensure(stream)
  return { streams, url: server.url }
}

test.skipIf(!hasNats)('deleting a message that is gone succeeds, wherever in the stream it was', async () => {
  const { streams } = await open()
  for (const sender of 'abcdd') await streams.add(stream, sender, new Uint8Array(1))
  for (const seq of [2, 2, 1, 1, 4, 4, 9]) await streams.remove(stream, seq)
  expect([(await streams.next(stream, 1))?.seq, await streams.next(stream, 4)]).toEqual([3, undefined])
})

test.skipIf(!hasNats)('a cursor goes on after a message that fills its pull to the byte', async () => {
  const { streams, url } = await open()
  for (const sender of 'abc') await streams.add(stream, sender, new Uint8Array(100))
  const nc = await connect({ servers: url })
  onTestFinished(() => nc.close())
  const manager = await jetstreamManager(nc)
  const endpoint = { nc, manager, apiPrefix: '$JS.API', inboxPrefix: 'inbox', isRemote: false }
  const info = await manager.streams.info(stream.name)
  const readAll = async (maxBytes: number): Promise<number> => {
    const options = { from: 1, maxBytes }
    const cursor = await Cursor.open({ ...endpoint, ask: ask => ask(), cursors: new Set() }, info, options)
    let count = 0
    while (count < 3) count += (await cursor.take()).length
    cursor.close()
    return count
  }
  // the smallest pull that takes a message has no byte to spare
  let outcome: unknown
  for (let maxBytes = 250; outcome === undefined; maxBytes++)
    outcome = await readAll(maxBytes).catch((error: unknown) => (error instanceof TooLarge ? undefined : error))
  expect(outcome).toBe(3)
})
