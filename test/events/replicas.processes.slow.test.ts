// How many copies a new stream gets on a cluster of three NATS servers.
import { connect } from '@nats-io/transport-node'
import { describe, expect, onTestFinished, test } from 'vitest'
import { hasNats, JETSTREAM, NatsServer } from '../../packages/actors/test/fixtures/nats-server.ts'
import { archiving, author } from './actors.ts'
import { adminOf, expectNotes, PATIENT, startNode, STREAM } from './lab.ts'

/** Before 2.11, replicas may diverge, so Troupe creates none. */
async function hasSafeReplicas({ url }: NatsServer): Promise<boolean> {
  const nc = await connect({ servers: url })
  const [major, minor] = nc.info!.version.split('.').map(Number)
  await nc.close()
  return major! > 2 || minor! >= 11
}

describe.skipIf(!hasNats)('a new stream on three servers', { timeout: 120_000 }, () => {
  test('has three replicas and survives the loss of one server, or has one before nats-server 2.11', async () => {
    const servers = await NatsServer.cluster(3, JETSTREAM)
    for (const server of servers) onTestFinished(() => server.close())
    const { system, log } = await startNode(servers[0]!)
    const writer = await system.spawn(author)
    await writer.ask.note('a')
    const { streams } = await adminOf(servers[0]!)
    const copies = (await hasSafeReplicas(servers[0]!)) ? 3 : 1
    expect([(await streams.info(STREAM)).config.num_replicas, log.filter(line => line.includes('replicas'))]).toEqual([
      copies,
      [],
    ])
    const holders = async (): Promise<number> =>
      (await Promise.all(servers.map(one => one.messages()))).filter(Boolean).length
    await expect.poll(holders, PATIENT).toBe(copies)

    if (copies === 3) await servers[2]!.kill()
    await writer.ask.note('b')
    await expectNotes(await system.spawn(archiving), ['a', 'b'])
  })
})
