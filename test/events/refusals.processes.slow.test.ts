// What a real server refuses fails the call or reaches the log, with the server's reason.
import { setTimeout as sleep } from 'node:timers/promises'
import { replicated } from '@troupe/paxos'
import { available } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { hasNats, JETSTREAM } from '../../packages/actors/test/fixtures/nats-server.ts'
import { archiving, author, mergingAuthor } from './actors.ts'
import { adminOf, expectLine, expectNotes, newFolder, startNode, startServer, STREAM, SUBJECTS } from './lab.ts'

describe.skipIf(!hasNats)('a refusal of JetStream', () => {
  test.each(['plain', 'available'])('that may pass is logged once, and the call waits: %s', async host => {
    const server = await startServer()
    const { streams } = await adminOf(server)
    await streams.add({ name: STREAM, subjects: SUBJECTS, max_msgs: 1, discard: 'new' })
    const { system, log } = await startNode(server, { dataDir: newFolder() })
    const one = host === 'plain' ? await system.spawn(author) : await system.spawn(available(mergingAuthor))
    await one.ask.note('a')
    const call = one.ask.note('b')
    await expectLine(log, /maximum messages exceeded/)
    await expect(Promise.race([call, sleep(200, 'waits')])).resolves.toBe('waits')
    await streams.update(STREAM, { max_msgs: -1 })
    await call
    await expectNotes(await system.spawn(archiving), ['a', 'b'])
    expect(log).toEqual([
      "event 'noted': events wait to be stored: JetStream refuses: maximum messages exceeded (error 10077)",
    ])
  })

  test('that needs another setting fails a call; a replicated actor keeps its event, also through a restart', async () => {
    const [server, dataDir] = [await startServer(), newFolder()]
    const { streams } = await adminOf(server)
    await streams.add({ name: 'other', subjects: ['troupe.shop.e.>'] })
    const { system, log } = await startNode(server, { dataDir })
    await expect((await system.spawn(author)).ask.note('a')).rejects.toThrow(/subjects overlap .* \(error 10065\)/)
    await (await system.spawn(replicated(author, { replicas: 1 }))).ask.note('b')
    await system.spawn(archiving)
    await expectLine(log, /events wait to be stored: JetStream refuses: subjects overlap/)
    await expectLine(log, /reads nothing: JetStream refuses: subjects overlap/)
    await system.close()
    await streams.delete('other')
    const { system: next } = await startNode(server, { dataDir })
    await next.spawn(replicated(author, { replicas: 1 }))
    await expectNotes(await next.spawn(archiving), ['b'])
  })

  test('of a reader’s consumer is logged, and the reader goes on when it passes', async () => {
    const server = await startServer()
    const { streams, consumers } = await adminOf(server)
    await streams.add({ name: STREAM, subjects: SUBJECTS, max_consumers: 1 })
    await consumers.add(STREAM, { durable_name: 'other', ack_policy: 'explicit' })
    const { system, log } = await startNode(server)
    await (await system.spawn(author)).ask.note('a')
    const reader = await system.spawn(archiving)
    await expectLine(log, /reads nothing: JetStream refuses: maximum consumers limit reached/)
    await consumers.delete(STREAM, 'other')
    await expectNotes(reader, ['a'])
  })

  test('is logged if it is a missing permission to pull, or a stream that does not listen', async () => {
    const user = '{ user: u, password: x, permissions: { publish: { deny: ["$JS.API.CONSUMER.MSG.NEXT.>"] } } }'
    const server = await startServer(`${JETSTREAM}\nauthorization { users: [${user}] }\nno_auth_user: u`)
    await (await adminOf(server)).streams.add({ name: STREAM, subjects: ['elsewhere'] })
    const { system, log } = await startNode(server)
    await system.spawn(archiving)
    await (await system.spawn(replicated(author, { replicas: 1, durable: false }))).ask.note('b')
    await expectLine(log, /reads nothing: NATS does not let this node publish to \$JS.API.CONSUMER.MSG.NEXT/)
    await expectLine(log, /events wait to be stored: JetStream does not answer: no responders/)
    await (await adminOf(server)).streams.update(STREAM, { subjects: SUBJECTS })
  })
})
