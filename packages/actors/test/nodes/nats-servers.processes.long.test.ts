// Three nodes over three NATS servers, each of which ends once, or stands still.
import { setTimeout as sleep } from 'node:timers/promises'
import { nats } from '@troupe/actors/nats'
import { afterEach, describe, expect, test } from 'vitest'
import { hasNats, NatsServer } from '../fixtures/nats-server.ts'
import { TestCluster } from '../fixtures/node-cluster.ts'
import { endsWhile } from './drumming.ts'

const open: { close(): Promise<void> }[] = []
afterEach(async () => {
  for (const one of open.splice(0).toReversed()) await one.close()
})
const faults: [string, (server: NatsServer) => Promise<void>][] = [
  [
    'killed',
    async server => {
      await server.kill()
      await sleep(3_000)
      await server.begin()
    },
  ],
  [
    'shut down',
    async server => {
      await server.kill('SIGTERM')
      await sleep(3_000)
      await server.begin()
    },
  ],
  [
    'frozen',
    async server => {
      server.signal('SIGSTOP')
      await sleep(3_000)
      server.signal('SIGCONT')
    },
  ],
]

describe.skipIf(!hasNats)('nodes', { timeout: 180_000 }, () => {
  test.each(faults)('go on when one server after the other is %s', async (_what, happens) => {
    const servers = await NatsServer.cluster(3)
    open.push(...servers)
    const over = nats({ servers: servers.map(({ url }) => url) })
    const patient = { askDeadline: 60_000 }
    const cluster = await TestCluster.start('servers', [], patient, { over, paths: false })
    open.push({ close: () => cluster.end() })
    await Promise.all(['b', 'c'].map(name => cluster.add(name, patient)))
    const ends = await endsWhile(cluster, async () => {
      for (const server of servers) {
        await happens(server)
        await sleep(1_000)
      }
    })
    expect(ends).toEqual([])
  })
})
