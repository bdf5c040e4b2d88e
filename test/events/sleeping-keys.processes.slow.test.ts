// A replicated key that owes a durable event when its system closes stores it after the restart, without a call.
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { describe, test } from 'vitest'
import { hasNats } from '../../packages/actors/test/fixtures/nats-server.ts'
import { archiving, author } from './actors.ts'
import { adminOf, expectLine, expectNotes, newFolder, startNode, startServer, STREAM, SUBJECTS } from './lab.ts'

const authors = sharded(replicated(author, { replicas: 1 }))

describe.skipIf(!hasNats)('a key that owes an event', () => {
  test.each([1, 2])('stores it once, after %i restarts', async restarts => {
    const [server, dataDir] = [await startServer(), newFolder()]
    const { streams } = await adminOf(server)
    await streams.add({ name: STREAM, subjects: SUBJECTS, max_msgs: 1, discard: 'new' })
    for (let life = 0; life < restarts; life++) {
      const { system, log } = await startNode(server, { dataDir })
      if (life === 0) {
        const key = (await system.spawn(authors)).at('ann')
        for (const name of ['stored', 'owed', 'owed too']) await key.ask.note(name)
      }
      await expectLine(log, /maximum messages exceeded/)
      await system.close()
    }
    await streams.update(STREAM, { max_msgs: -1 })
    const { system } = await startNode(server, { dataDir })
    const reader = await system.spawn(archiving)
    await expectNotes(reader, ['stored', 'owed', 'owed too'])
    await (await system.spawn(authors)).at('ann').ask.note('new')
    await expectNotes(reader, ['stored', 'owed', 'owed too', 'new'])
  })
})
