// A NATS server that is killed, or stands still, and nodes that change their connections to it. NATS then loses
// messages without a word, and a node that is away looks like one that has ended. All the same every message comes once
// and in order, and nobody who lives is expelled.
import { setTimeout as sleep } from 'node:timers/promises'
import type { NatsConnection } from '@nats-io/transport-node'
import { type Events, node } from '@troupe/actors'
import { nats } from '@troupe/actors/nats'
import { afterEach, describe, expect, test } from 'vitest'
import { connectTo } from '../../src/nats/server.ts'
import { NatsTransport } from '../../src/nats/transport.ts'
import { TestCluster } from '../fixtures/node-cluster.ts'
import { hasNats, NatsServer } from '../fixtures/nats-server.ts'
import { Relay } from '../fixtures/relay.ts'
import { tally } from '../fixtures/node-roles.ts'
import { endsWhile } from './drumming.ts'
import { eventually, LinkNode, type Medium, upTo } from './link-world.ts'

const open: { close(): Promise<void> }[] = []
afterEach(async () => {
  for (const one of open.splice(0).toReversed()) await one.close()
})
async function server(): Promise<NatsServer> {
  const made = await NatsServer.start()
  open.push(made)
  return made
}

const faults: [string, (at: NatsServer, c: Relay) => Promise<void>][] = [
  [
    'is killed, and is back after 3 s',
    async at => {
      await at.kill()
      await sleep(3_000)
      await at.begin()
    },
  ],
  [
    'stands still for 4 s',
    async at => {
      at.signal('SIGSTOP')
      await sleep(4_000)
      at.signal('SIGCONT')
    },
  ],
  [
    'is killed, and is back at once, five times',
    async at => {
      for (let times = 0; times < 5; times++) {
        await at.kill()
        await at.begin()
        await sleep(300)
      }
    },
  ],
  [
    'is killed, and one of them finds it again later than the others',
    async (at, c) => {
      await at.kill()
      c.cut()
      await sleep(3_000)
      await at.begin()
      await sleep(500)
      c.mend()
    },
  ],
  [
    'cannot be reached by one of them for 600 ms',
    async (_at, c) => {
      c.cut()
      await sleep(600)
      c.mend()
    },
  ],
]

describe.skipIf(!hasNats)('three nodes whose server', () => {
  test.each(faults)('%s', { timeout: 120_000 }, async (_what, happens) => {
    const at = await server()
    const relay = await Relay.open(Number(new URL(at.url).port))
    open.push(relay)
    const throughIt = nats({ servers: `nats://127.0.0.1:${relay.port}` })
    const patient = { askDeadline: 60_000 }
    const cluster = await TestCluster.start('faults', [], patient, { over: nats({ servers: at.url }), paths: false })
    open.push({ close: () => cluster.end() })
    await cluster.add('b', patient)
    await cluster.add('c', { ...patient, node: { name: 'c', over: throughIt } })
    expect(await endsWhile(cluster, () => happens(at, relay))).toEqual([])
  })
})

/** The older one has a majority by itself, and would go on alone. */
test.skipIf(!hasNats)('two nodes whose server is away both stay', { timeout: 120_000 }, async () => {
  const at = await server()
  const cluster = await TestCluster.start('two', ['b'], { askDeadline: 60_000 }, { over: nats({ servers: at.url }) })
  open.push({ close: () => cluster.end() })
  const far = await cluster.a.spawn(tally, undefined, { on: node('b') })
  const ends: Events['nodeChanged'][] = []
  cluster.a.on('nodeChanged', event => void (event.to === 'down' && ends.push(event)))
  await at.kill()
  far.tell.note('a', 0)
  await sleep(4_000)
  await at.begin()
  expect((await far.ask.report())['a']).toEqual({ count: 1, last: 0, disorder: 0 })
  expect(ends).toEqual([])
})

describe.skipIf(!hasNats)('a link', () => {
  async function pair(at: NatsServer) {
    const identity = (name: string) => ({ cluster: 'fleet', name, incarnation: 1 })
    const ends = new Map<string, NatsConnection>()
    for (const name of ['a', 'b']) ends.set(name, await connectTo({ servers: [at.url] }, identity(name), () => {}))
    const medium: Pick<Medium, 'transport' | 'address' | 'after'> = {
      transport: name => {
        const made = new NatsTransport(ends.get(name)!, identity(name))
        open.push(made)
        return made
      },
      address: name => `nats:${name}~1`,
    }
    const nodes = ['a', 'b'].map(name => new LinkNode(medium as Medium, name)) as [LinkNode, LinkNode]
    for (const one of nodes) await one.listen(medium as Medium)
    const [a, b] = nodes
    let attempt = a.dial(b)
    /** As membership does it: again, as long as there is none. */
    const linked = (): boolean => {
      const isLinked = a.hasLinkTo(b) && b.hasLinkTo(a)
      if (!isLinked && attempt.result !== undefined) attempt = a.dial(b)
      return isLinked
    }
    await eventually(linked)
    return { a, b, linked, ends: [...ends.values()] as [NatsConnection, NatsConnection] }
  }

  test('whose nodes connect again 40 times, under load, loses nothing', { timeout: 120_000 }, async () => {
    const { a, b, linked, ends } = await pair(await server())
    for (let round = 0; round < 40; round++) {
      for (let turn = 0; turn < 10; turn++) {
        for (let i = 0; i < 50; i++) a.post(b, 16 + ((i * 37) % 900), i % 2 === 0)
        b.post(a, 100)
        a.to(b).flush()
        b.to(a).flush()
        if (turn === 5) void ends[round % 2]!.reconnect()
        await sleep(1)
      }
      await eventually(linked)
    }
    await eventually(() => linked() && b.got.length >= a.posted && a.got.length >= b.posted)
    expect(b.got).toEqual(upTo(a.posted))
    expect(a.got).toEqual(upTo(b.posted))
    expect(a.attached).toBeGreaterThan(20) // so there was something to lose
    for (const one of [a, b]) await one.links.close()
  })

  test('whose last message is lost notices it, though nothing more is sent', { timeout: 60_000 }, async () => {
    const at = await server()
    const { a, b, linked, ends } = await pair(at)
    const lost = ends[0].publish.bind(ends[0])
    let count = 0
    ends[0].publish = (subject, bytes, options) => {
      // as if the server had taken it, and lost its way to the other node just then
      if (options?.reply?.includes('.data.') && count++ === 0) return
      lost(subject, bytes, options)
    }
    a.post(b, 500)
    a.to(b).flush()
    await eventually(() => linked() && b.got.length === 1)
    expect(count).toBeGreaterThan(1)
    expect(a.attached).toBe(2)
    for (const one of [a, b]) await one.links.close()
  })
})
