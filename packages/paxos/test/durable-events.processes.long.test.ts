// Durable events between replicated actors when all of it fails: the process that emits and reads is killed at any
// moment, and so are the NATS server, and the node that leads a reader. Each event must be read once and in order.
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem } from '@troupe/actors'
import { nats } from '@troupe/actors/nats'
import { replicas, replicated } from '@troupe/paxos'
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { hasNats, JETSTREAM, NatsServer } from '../../actors/test/fixtures/nats-server.ts'
import { ProcessCluster, TestProcess } from '../../../test/harness/processes.ts'
import { type EventNode, type HasRead, hearing, teller } from './fixtures/event-node.ts'

const KILLS = 8
const NODES = ['a', 'b', 'c']
/** ms for a node to be there again on a busy machine. */
const PATIENCE = 120_000

describe.skipIf(!hasNats)('each event is read once and in order', () => {
  let server: NatsServer
  beforeEach(async () => {
    server = await NatsServer.start(JETSTREAM)
  })
  afterEach(() => server.close())

  test('whatever is killed', async () => {
    const cluster = new ProcessCluster()
    onTestFinished(() => cluster.end())
    let read: HasRead & { told?: number } = { heard: 0, wrong: [] }
    const start = (): TestProcess => {
      const told: EventNode = { servers: server.url, dataDir: cluster.dataDir('a') }
      const program = join(import.meta.dirname, 'fixtures/event-node.ts')
      return cluster.set('a', new TestProcess(program, [told])).onMessage((message: HasRead) => (read = message))
    }
    let node = start()
    for (let kills = 0; kills < KILLS; kills++) {
      const { heard } = read
      await expect.poll(() => read.heard, { timeout: PATIENCE }).toBeGreaterThan(heard)
      await sleep(Math.random() * 500)
      if (kills % 2 === 0) {
        await node.kill()
        node = start()
      } else {
        await server.kill()
        await sleep(Math.random() * 500)
        await server.begin()
      }
    }
    node.send('enough')
    await expect.poll(() => read.told, { timeout: PATIENCE }).toBeGreaterThan(KILLS)
    expect(read).toEqual({ heard: read.told, wrong: [], told: read.told })
  })

  test('whichever node leads the reader, and is gone', async () => {
    const over = nats({ servers: server.url })
    const nodes = await Promise.all(
      NODES.map(name =>
        createSystem({ threads: 1, node: { name, cluster: 'three', over, expect: 1, within: PATIENCE } }),
      ),
    )
    const spread = { durable: false }
    const all = await Promise.all(
      nodes.map(async system => {
        const [out, ear] = [
          await system.spawn(replicated(teller, spread)),
          await system.spawn(replicated(hearing, spread)),
        ]
        return { system, out: out.with({ deadline: PATIENCE }), ear: ear.with({ deadline: PATIENCE }) }
      }),
    )
    const tell = async (turns: number): Promise<number> => {
      for (let i = 0; i < turns; i++) await all[i % all.length]!.out.ask.tell()
      return await all[0]!.out.ask.told()
    }
    const told = await tell(60)
    await expect.poll(() => all[0]!.ear.ask.read(), { timeout: PATIENCE }).toEqual({ heard: told, wrong: [] })
    const leads = async (): Promise<number> => {
      const { leader = '' } = await replicas(all[0]!.ear).inspect()
      return NODES.findIndex(name => leader.startsWith(name))
    }
    await expect.poll(leads, { timeout: PATIENCE }).toBeGreaterThanOrEqual(0)
    const [gone] = all.splice(await leads(), 1)
    await Promise.all([gone!.system.close(), tell(60)])
    const more = await tell(60)
    await expect.poll(() => all[0]!.ear.ask.read(), { timeout: PATIENCE }).toEqual({ heard: more, wrong: [] })
    await Promise.all(all.map(({ system }) => system.close()))
  })
})
