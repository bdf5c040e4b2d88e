// Streams of durable events that this release shares with earlier ones.
import { cpSync, mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { replicated } from '@troupe/paxos'
import { describe, expect, test } from 'vitest'
import { forkForTest, ON_SOURCES } from '../harness/processes.ts'
import { hasNats, JETSTREAM, type NatsServer } from '../../packages/actors/test/fixtures/nats-server.ts'
import { checkOut, missing, PREVIOUS, V0_1_0 } from '../mixed/releases.ts'
import { root } from '../harness/run.ts'
import { archiving, author } from './actors.ts'
import type { Request } from './earlier-node.ts'
import { expectNotes, newFolder, PATIENT, startNode, startServer } from './lab.ts'

async function startEarlier(commit: string, { url }: NatsServer, name: string, dataDir: string) {
  const folder = newFolder()
  await checkOut(folder, commit)
  symlinkSync(join(root, 'node_modules/@nats-io'), join(folder, 'node_modules/@nats-io'))
  mkdirSync(join(folder, 'events'))
  for (const file of ['actors.ts', 'earlier-node.ts'])
    cpSync(join(import.meta.dirname, file), join(folder, 'events', file))
  const child = forkForTest(join(folder, 'events/earlier-node.ts'), [url, name, dataDir], { env: ON_SOURCES })
  await child.next()
  return { ask: (...request: Request) => child.ask(request), kill: () => child.kill() }
}

describe.skipIf(!hasNats || (await missing()) !== undefined)('with earlier releases', () => {
  test('a killed folder of 0.1.0 stores nothing twice, and its backup loses nothing', async () => {
    const [server, folder] = [await startServer(), newFolder()]
    const earlier = await startEarlier(V0_1_0, server, 'a', join(folder, 'data'))
    await earlier.ask('note', 'a')
    await earlier.ask('backup', join(folder, 'backup'))
    for (const name of ['b', 'c', 'd']) await earlier.ask('note', name)
    const all = ['a', 'b', 'c', 'd']
    await expect.poll(() => earlier.ask('notes'), PATIENT).toEqual(all)
    cpSync(join(folder, 'backup'), join(folder, 'second'), { recursive: true })
    await earlier.kill()
    for (const dataDir of ['backup/a', 'data', 'second/a']) {
      const { system } = await startNode(server, { dataDir: join(folder, dataDir) })
      await (await system.spawn(replicated(author, { replicas: 1 }))).ask.note(dataDir)
      all.push(dataDir)
      await expectNotes(await system.spawn(archiving), all)
      await system.close()
    }
  })

  test('readers of the previous release get what this one stores, also in parts', async () => {
    const server = await startServer(`max_payload: 64KB\n${JETSTREAM}`)
    const { system } = await startNode(server)
    const group = await system.spawn(replicated(author, { replicas: 1, durable: false }))
    const earlier = await startEarlier(PREVIOUS, server, 'b', newFolder())
    await (await system.spawn(author)).ask.note('plain')
    await group.ask.note('replicated')
    await expect.poll(() => earlier.ask('notes'), PATIENT).toEqual(['plain', 'replicated'])
    await group.ask.note('large', 100_000)
    await expect.poll(() => earlier.ask('notes'), PATIENT).toEqual(['plain', 'replicated', 'large:100000'])
    await earlier.ask('leave')
    await expectNotes(await system.spawn(archiving), ['plain', 'replicated', 'large:100000'])
  })
})
