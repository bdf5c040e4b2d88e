// Durable events that three NATS servers keep, while each of them fails once: read once and in order.
import { setTimeout as sleep } from 'node:timers/promises'
import { jetstreamManager } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'
import { createSystem } from '@troupe/actors'
import { nats } from '@troupe/actors/nats'
import { describe, expect, test, vi } from 'vitest'
import { hearing, teller } from '../fixtures/durable-events.ts'
import { hasNats, JETSTREAM, NatsServer } from '../fixtures/nats-server.ts'

const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1)
const patient = { timeout: 60_000 }

const faults: [string, (server: NatsServer) => Promise<void>, (server: NatsServer) => Promise<void>][] = [
  ['killed', server => server.kill(), server => server.begin()],
  ['shut down', server => server.kill('SIGTERM'), server => server.begin()],
  ['frozen', async server => server.signal('SIGSTOP'), async server => server.signal('SIGCONT')],
]

describe.skipIf(!hasNats)('events on three servers', { timeout: 300_000 }, () => {
  test.each(faults)('are read once and in order when one server after the other is %s', async (_what, fail, mend) => {
    const servers = await NatsServer.cluster(3, JETSTREAM)
    const urls = servers.map(({ url }) => url)
    const over = nats({ servers: urls })
    const system = await createSystem({ threads: 1, node: { name: 'a', cluster: 'three', over, within: 60_000 } })
    try {
      const [ear, one] = await Promise.all([system.spawn(hearing), system.spawn(teller)])
      const patiently = one.with({ deadline: 120_000 })
      await patiently.ask.tell(1)
      const nc = await connect({ servers: urls })
      const { streams } = await jetstreamManager(nc)
      // refused until the servers have told each other how much room they have
      await vi.waitFor(() => streams.update('troupe+three+counted', { num_replicas: 3 }), patient)
      const others = async (): Promise<boolean[]> =>
        ((await streams.info('troupe+three+counted')).cluster?.replicas ?? []).map(({ current }) => current)
      await expect.poll(others, patient).toEqual([true, true])
      let isOver = false
      let told = 1
      const telling = (async () => {
        for (; !isOver; await sleep(5)) told = await patiently.ask.tell(1)
      })()
      // a stream without a leader stores nothing, for up to 9 s: so each fault may last until the next one
      const goesOn = (): Promise<void> => expect.poll(() => told, patient).toBeGreaterThan(told + 30)
      for (const server of servers) {
        await goesOn()
        await fail(server)
        await sleep(6_000)
        await mend(server)
        await expect.poll(() => others().catch(() => []), patient).toEqual([true, true])
      }
      await goesOn()
      isOver = true
      await telling
      await expect.poll(async () => (await ear.ask.heard()).length, patient).toBeGreaterThanOrEqual(told)
      expect(await ear.ask.heard()).toEqual(upTo(told))
      await nc.close()
    } finally {
      await system.close()
      await Promise.all(servers.map(server => server.close()))
    }
  })
})
