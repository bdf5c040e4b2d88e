// Durable events that three NATS servers keep, while each of them fails once: read once and in order.
//
// Servers before 2.11 lose a message of a replica in some of these runs (docs/durable/events.md). A run that fails on such a
// server is skipped if the servers themselves say that they have parted, and only then.
import { setTimeout as sleep } from 'node:timers/promises'
import { jetstreamManager } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'
import { createSystem } from '@troupe/actors'
import { nats } from '@troupe/actors/nats'
import { describe, expect, test, vi } from 'vitest'
import { replicasMayDiverge } from '../../src/nats/streams.ts'
import { hearing, teller } from '../fixtures/durable-events.ts'
import { hasNats, JETSTREAM, NatsServer } from '../fixtures/nats-server.ts'

const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1)
const patient = { timeout: 60_000 }

const faults: [string, (server: NatsServer) => Promise<void>, (server: NatsServer) => Promise<void>][] = [
  ['killed', server => server.kill(), server => server.begin()],
  ['shut down', server => server.kill('SIGTERM'), server => server.begin()],
  ['frozen', async server => server.signal('SIGSTOP'), async server => server.signal('SIGCONT')],
]

/** Whether the servers have different numbers of messages, and that does not pass. */
async function haveParted(servers: readonly NatsServer[]): Promise<boolean> {
  for (let tries = 0; tries < 10; tries++, await sleep(1_000)) {
    if (new Set(await Promise.all(servers.map(server => server.messages()))).size === 1) return false
  }
  return true
}

describe.skipIf(!hasNats)('events on three servers', { timeout: 300_000 }, () => {
  test.for(faults)('are read once and in order when one server after the other is %s', async (fault, { skip }) => {
    const [, fail, mend] = fault
    const servers = await NatsServer.cluster(3, JETSTREAM)
    const urls = servers.map(({ url }) => url)
    const over = nats({ servers: urls })
    const system = await createSystem({
      threads: 1,
      node: { name: 'a', cluster: 'three', over, expect: 1, within: 60_000 },
    })
    const nc = await connect({ servers: urls })
    const isOld = replicasMayDiverge(nc.info!.version)
    const warnings: string[] = []
    system.on('log', ({ text }) => void (text.includes('has replicas') && warnings.push(text)))
    let isOver = false
    try {
      const [ear, one] = await Promise.all([system.spawn(hearing), system.spawn(teller)])
      const patiently = one.with({ deadline: 120_000 })
      await patiently.ask.tell(1)
      const { streams } = await jetstreamManager(nc)
      // refused until the servers have told each other how much room they have
      await vi.waitFor(() => streams.update('troupe+three+counted', { num_replicas: 3 }), patient)
      const others = async (): Promise<boolean[]> =>
        ((await streams.info('troupe+three+counted')).cluster?.replicas ?? []).map(({ current }) => current)
      await expect.poll(others, patient).toEqual([true, true])
      let told = 1
      const telling = (async () => {
        for (; !isOver; await sleep(5)) told = await patiently.ask.tell(1)
      })()
      telling.catch(() => {}) // it is awaited below, unless the test has failed before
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
    } catch (error) {
      isOver = true
      skip(isOld && (await haveParted(servers)), 'a replica on this old nats-server lacks a message that was confirmed')
      throw error
    } finally {
      await nc.close()
      await system.close()
      await Promise.all(servers.map(server => server.close()))
    }
    expect(warnings.length > 0).toBe(isOld)
  })
})

test('replicas may part on servers before 2.11', () => {
  expect(['2.9.10', '2.10.27', '2.11.0-RC.1', '2.15.1', '3.0.0', ''].filter(replicasMayDiverge)).toEqual([
    '2.9.10',
    '2.10.27',
  ])
})
