import { setTimeout as sleep } from 'node:timers/promises'
import { inspect } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { hasNats, NatsServer } from '../../test/fixtures/nats-server.ts'
import { connectTo, watchServer } from './server.ts'

test.skipIf(!hasNats).for([{ credentials: 'made-up' }, { tls: { key: 'made-up' } }])(
  'a secret in place of a path is not quoted: %j',
  async settings => {
    const server = await NatsServer.start()
    onTestFinished(() => server.close())
    const self = { cluster: 'fleet', name: 'a', incarnation: 1 }
    const printed = await connectTo({ servers: [server.url], ...settings }, self, why => expect.fail(why)).catch(
      inspect,
    )
    expect(printed).toContain('must be the path of a file')
    expect(printed).not.toContain('made-up')
  },
)

test.skipIf(!hasNats)(
  'a connection that is closed while its server stands still ends without a rejection',
  async () => {
    const server = await NatsServer.start()
    onTestFinished(() => server.close())
    const rejected: unknown[] = []
    const hear = (error: unknown): void => void rejected.push(error)
    process.on('unhandledRejection', hear)
    onTestFinished(() => void process.off('unhandledRejection', hear))
    const nc = await connectTo({ servers: [server.url] }, { cluster: 'fleet', name: 'a', incarnation: 1 }, () => {})
    watchServer(nc, {}, true)
    server.signal('SIGSTOP')
    await sleep(300) // it has asked the server for a sign of life
    await nc.close()
    await sleep(1_000) // by then it would have looked for another server
    expect(rejected).toEqual([])
  },
)
