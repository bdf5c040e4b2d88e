// New events are stored, and old ones are not stored again, when an actor's data or the stream goes back in time.
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { backup, replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { describe, test } from 'vitest'
import { hasNats, type NatsServer } from '../../packages/actors/test/fixtures/nats-server.ts'
import { archiving, author } from './actors.ts'
import { adminOf, expectLine, expectNotes, newFolder, startNode, startServer, STREAM } from './lab.ts'

const durableAuthor = replicated(author, { replicas: 1 })

describe.skipIf(!hasNats)('each event is stored once', () => {
  /** Starts on that folder, emits through a group and through a key, and expects the stream to hold `all` then. */
  async function expectStored(server: NatsServer, dataDir: string, names: string[], all: string[]): Promise<void> {
    const { system } = await startNode(server, { dataDir })
    const [group, keys, reader] = await Promise.all([
      system.spawn(durableAuthor),
      system.spawn(sharded(durableAuthor)),
      system.spawn(archiving),
    ])
    for (const name of names) {
      for (const one of [group, keys.at('k')]) {
        await one.ask.note(name)
        all.push(name)
        await expectNotes(reader, all)
      }
    }
    await system.close()
  }

  test('with a folder that is copied, used in turn with its copy, and wiped', async () => {
    const [server, folder, all] = [await startServer(), newFolder(), [] as string[]]
    const [original, copy] = [join(folder, 'original'), join(folder, 'copy')]
    await expectStored(server, original, ['first'], all)
    cpSync(original, copy, { recursive: true })
    await expectStored(server, original, ['same', 'same', 'same'], all)
    await expectStored(server, copy, ['same'], all)
    await expectStored(server, original, ['back'], all)
    rmSync(original, { recursive: true })
    await expectStored(server, original, ['wiped'], all)
  })

  test('after two restores of a backup that holds an event which was still waiting', async () => {
    const [server, folder] = [await startServer(), newFolder()]
    const { streams } = await adminOf(server)
    const { system, log } = await startNode(server, { dataDir: join(folder, 'data') })
    const [group, reader] = await Promise.all([system.spawn(durableAuthor), system.spawn(archiving)])
    await group.ask.note('stored')
    await expectNotes(reader, ['stored'])
    await streams.update(STREAM, { max_msgs: 1, discard: 'new' })
    await group.ask.note('waiting')
    await expectLine(log, /maximum messages exceeded/)
    await backup(system, join(folder, 'backup'))
    await streams.update(STREAM, { max_msgs: -1 })
    for (const name of ['later', 'latest']) await group.ask.note(name)
    const all = ['stored', 'waiting', 'later', 'latest']
    await expectNotes(reader, all)
    await system.close()
    for (const name of ['one', 'two']) {
      cpSync(join(folder, 'backup', 'a'), join(folder, name), { recursive: true })
      await expectStored(server, join(folder, name), [name], all)
    }
  })

  test('after the stream is purged while its writers remember nothing', async () => {
    const server = await startServer()
    const { streams } = await adminOf(server)
    const { system } = await startNode(server)
    const [plain, reader] = await Promise.all([system.spawn(author), system.spawn(archiving)])
    await plain.ask.note('before')
    await expectNotes(reader, ['before'])
    // a refusal makes the writer ask for its last message
    await streams.update(STREAM, { max_msg_size: 1_000 })
    await streams.purge(STREAM)
    await plain.ask.note('large', 2_000).catch(() => {})
    await plain.ask.note('after')
    await expectNotes(reader, ['before', 'after'])
  })
})
