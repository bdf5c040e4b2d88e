// Durable events of another cluster, behind a leaf node whose line is cut: both sides go on, and catch up afterwards.
import { setTimeout as sleep } from 'node:timers/promises'
import { jetstreamManager } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'
import { createSystem, type System } from '@troupe/actors'
import { nats, reader, unhandled } from '@troupe/actors/nats'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { counted, hearing, listener, teller } from '../fixtures/durable-events.ts'
import { hasNats, NatsServer } from '../fixtures/nats-server.ts'
import { Relay } from '../fixtures/relay.ts'

const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1)
const hearingHead = reader(listener, { hear: counted }, { from: 'head' })
const hearingEdge = reader(listener, { hear: counted }, { from: 'edge' })
const hearingAll = reader(listener, { hear: counted }, { from: ['head', 'edge'] })

describe.skipIf(!hasNats)('a site', { timeout: 120_000 }, () => {
  const open: { close(): Promise<void> }[] = []
  let [line, hub, site]: [Relay, NatsServer, NatsServer] = [] as never
  let [head, edge]: [System, System] = [] as never
  const lines: string[] = []
  beforeEach(async () => {
    line = keep(await Relay.open())
    const address = `"127.0.0.1:${line.port}"`
    const store = (name: string, domain = name): string =>
      `server_name: ${name}\njetstream { store_dir: "jetstream", domain: ${domain} }`
    hub = keep(
      await NatsServer.start(
        `${store('head', 'hub')}\nleafnodes { host: "127.0.0.1", port: -1, advertise: ${address} }`,
      ),
    )
    line.to = hub.leaves
    site = keep(
      await NatsServer.start(
        `${store('edge')}\nleafnodes { reconnect: 1, remotes: [{ urls: ["nats://127.0.0.1:${line.port}"] }] }`,
      ),
    )
    lines.length = 0
    ;[head, edge] = await Promise.all([start('head', hub), start('edge', site)])
  })
  afterEach(async () => {
    for (const one of open.splice(0).toReversed()) await one.close()
  })
  function keep<T extends { close(): Promise<void> }>(one: T): T {
    open.push(one)
    return one
  }
  async function start(cluster: string, { url }: NatsServer): Promise<System> {
    const over = nats({ servers: url, domains: { head: 'hub' } })
    const system = keep(
      await createSystem({ threads: 0, node: { name: 'a', cluster, over, expect: 1, within: 60_000 } }),
    )
    return system.on('log', ({ text }) => lines.push(text)).on('fault', () => {})
  }

  test.each(['closed', 'silent'])('that is cut off goes on, and then catches up: the line is %s', async how => {
    const [up, down, own, out, shop] = await Promise.all([
      head.spawn(hearingEdge),
      edge.spawn(hearingHead),
      edge.spawn(hearing),
      head.spawn(teller),
      edge.spawn(teller),
    ])
    const heard = () => Promise.all([up, down, own].map(one => one.ask.heard()))
    const tell = () => Promise.all([out.ask.tell(10), shop.ask.tell(10)])
    await tell()
    await expect.poll(heard, { timeout: 20_000 }).toEqual([upTo(10), upTo(10), upTo(10)])
    if (how === 'silent') line.silence()
    else line.cut()
    for (let i = 0; i < 50; i++) {
      await tell()
      await sleep(100)
    }
    await expect.poll(() => own.ask.heard()).toEqual(upTo(510))
    for (const system of [head, edge]) expect(system.health()).toMatchObject({ member: true, majority: true })
    expect((await heard()).map(all => all.length)).toEqual([10, 10, 510])
    line.mend()
    await tell()
    await expect.poll(heard, { timeout: 30_000 }).toEqual([upTo(520), upTo(520), upTo(520)])
  })

  test('whose events were copied here can be read from there while it is cut off, also by new readers', async () => {
    const [shop, ear] = await Promise.all([edge.spawn(teller), head.spawn(hearingEdge)])
    for (let i = 0; i < 5; i++) await shop.ask.tell(2)
    await expect.poll(() => ear.ask.heard(), { timeout: 20_000 }).toEqual(upTo(10))
    const nc = await connect({ servers: hub.url })
    const { streams } = await jetstreamManager(nc)
    const [name, external] = ['troupe+edge+counted', { api: '$JS.edge.API', deliver: '' }]
    await streams.add({ name, mirror: { name, external } })
    await expect.poll(async () => (await streams.info(name)).state.messages, { timeout: 20_000 }).toBe(5)
    await nc.close()
    line.cut()
    const late = await head.spawn(hearingAll)
    await expect.poll(() => late.ask.heard()).toEqual(upTo(10))
    await shop.ask.tell(5)
    line.mend()
    await expect
      .poll(() => Promise.all([ear.ask.heard(), late.ask.heard()]), { timeout: 40_000 })
      .toEqual([upTo(15), upTo(15)])
  })

  test('has its events put aside where they are read', async () => {
    const [shop, ear] = await Promise.all([edge.spawn(teller), head.spawn(hearingAll, [2])])
    await shop.ask.tell(3)
    await expect.poll(() => ear.ask.heard(), { timeout: 20_000 }).toEqual([1, 3])
    const [aside] = await Array.fromAsync(unhandled(head, counted))
    expect(aside).toMatchObject({ number: '1.2', data: 2, handler: 'hear', from: 'edge' })
    await ear.ask.mend()
    await aside!.retry()
    expect(await ear.ask.heard()).toEqual([1, 3, 2])
  })

  test('that cannot be found is named in the log', async () => {
    await head.spawn(reader(listener, { hear: counted }, { from: 'egde' }))
    const waits = "waits for cluster 'egde': nobody answers for the JetStream domain 'egde'"
    await expect.poll(() => lines, { timeout: 30_000 }).toContainEqual(expect.stringContaining(waits))
  })
})
