// Large events of an edge site, read behind a server whose `max_payload` is lower.
//
// Servers from 2.11.16 and 2.12.7 on close a leaf node's link at a message above their limit. Older ones pass it. So the
// proxies here play that part: one closes the link, and one tells the reader's node a newer version.
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { unhandled } from '@troupe/actors/nats'
import { replicated } from '@troupe/paxos'
import { describe, expect, onTestFinished, test } from 'vitest'
import { compressesLeaves, hasNats, type NatsServer } from '../../packages/actors/test/fixtures/nats-server.ts'
import { archivingEdge, author, noted } from './actors.ts'
import { adminOf, expectLine, expectNotes, PATIENT, startNode, startServer } from './lab.ts'

const LIMIT_BYTES = 128 * 1024
type Pipe = (from: Socket, to: Socket) => void
const asItIs: Pipe = (from, to) => void from.pipe(to)

/** Returns its address. */
async function startProxy(port: () => number, toServer: Pipe, toClient: Pipe): Promise<string> {
  const proxy = createServer(client => {
    const server = connect(port(), '127.0.0.1')
    for (const socket of [client, server])
      socket.on('error', () => {}).on('close', () => [client, server].forEach(one => one.destroy()))
    toServer(client, server)
    toClient(server, client)
  })
  await new Promise<void>(done => proxy.listen(0, '127.0.0.1', done))
  onTestFinished(() => void proxy.close())
  return `127.0.0.1:${(proxy.address() as AddressInfo).port}`
}
async function asNewVersion({ url }: NatsServer): Promise<{ url: string }> {
  const rename: Pipe = (from, to) =>
    from.on('data', bytes =>
      to.write(bytes.toString('latin1').replace(/"version":"[^"]+"/, '"version":"2.15.0"'), 'latin1'),
    )
  return { url: `nats://${await startProxy(() => Number(new URL(url).port), asItIs, rename)}` }
}

/** `knowsLimit`: the hub has the limit itself. Otherwise only the line has, as if a third server stood between them. */
async function startSites(knowsLimit: boolean) {
  const line = { breaks: 0, limit: LIMIT_BYTES }
  const enforce: Pipe = (from, to) => {
    let tail = ''
    from.on('data', (bytes: Buffer) => {
      const text = tail + bytes.toString('latin1')
      tail = text.slice(-1_000)
      const large = [...text.matchAll(/^[LH]MSG .* (\d+)\r$/gm)].find(([, size]) => Number(size) > line.limit)
      if (large === undefined) return void to.write(bytes)
      line.breaks++
      to.end(bytes.subarray(0, Math.max(0, large.index - (text.length - bytes.length))))
    })
  }
  const address = await startProxy(() => hub.leaves, enforce, asItIs)
  const store = (name: string): string => `server_name: ${name}\njetstream { store_dir: "jetstream", domain: ${name} }`
  const plain = compressesLeaves() ? ', compression: off' : '' // the proxy reads the sizes of messages
  const hubConfig = `${store('hub')}\nleafnodes { host: "127.0.0.1", port: -1, advertise: "${address}"${plain} }`
  const hub: NatsServer = await startServer(`${hubConfig}\nmax_payload: ${knowsLimit ? LIMIT_BYTES : 2 ** 20}`)
  const site = await startServer(
    `${store('edge')}\nleafnodes { reconnect: 1, remotes: [{ urls: ["nats://${address}"] }] }`,
  )
  const office = await startNode(await asNewVersion(hub), { cluster: 'hub' })
  const { system: edge } = await startNode(site, { cluster: 'edge' })
  const restartHub = async (): Promise<void> => {
    await hub.kill()
    await hub.begin()
  }
  const raiseLimit = async (): Promise<void> => {
    line.limit = Infinity
    hub.configure(`${hubConfig}\nmax_payload: 1MB`)
    await restartHub()
  }
  return { line, hub, office, edge, restartHub, raiseLimit }
}

describe.skipIf(!hasNats)('a reader behind a lower max_payload', () => {
  test('puts large events aside without breaking the line, and gets them once the limit is raised', async () => {
    const { line, office, edge, raiseLimit } = await startSites(true)
    const [shop, reader] = [await edge.spawn(author), await office.system.spawn(archivingEdge)]
    await shop.ask.note('a')
    await shop.ask.notes(['b', 'c'], 100_000)
    await shop.ask.note('d')
    await expectNotes(reader, ['a', 'd'])
    await expectLine(office.log, /event 2\.2, which is put aside: its message has \d+ bytes, .* 131072 \(max_payload\)/)
    const aside = await Array.fromAsync(unhandled(office.system, noted))
    await expect(aside[0]!.retry()).rejects.toThrow('(max_payload)')
    expect(line.breaks).toBe(0)
    await raiseLimit()
    for (const one of aside) await expect.poll(() => one.retry(), { ...PATIENT, interval: 500 }).toBeUndefined()
    await expectNotes(reader, ['a', 'd', 'b:100000', 'c:100000'])
  })

  test('gets all that fits: batches of small events, parts, and what follows a place near the limit', async () => {
    const { line, office, edge, restartHub } = await startSites(true)
    const group = await edge.spawn(replicated(author, { replicas: 1, durable: false }))
    const names = Array.from({ length: 40 }, (_, i) => `n${i}`)
    await Promise.all(names.map(name => group.ask.note(name, 10_000)))
    await group.ask.note('parts', 2_000_000)
    await group.ask.note('near', 120_000)
    const all = [...names.map(name => `${name}:10000`), 'parts:2000000', 'near:120000']
    const reader = await office.system.spawn(archivingEdge)
    await expectNotes(reader, all)
    await restartHub() // the feeder looks up the reader's last message
    await group.ask.note('last')
    await expectNotes(reader, [...all, 'last'])
    expect(line.breaks).toBe(0)
  })

  test('joins parts from a mirror', async () => {
    const { line, hub, office, edge } = await startSites(true)
    await (await edge.spawn(replicated(author, { replicas: 1, durable: false }))).ask.note('parts', 2_000_000)
    await expectNotes(await office.system.spawn(archivingEdge), ['parts:2000000'])
    const name = 'troupe+edge+noted'
    await (await adminOf(hub)).streams.add({ name, mirror: { name, external: { api: '$JS.edge.API', deliver: '' } } })
    await expectNotes(await office.system.spawn(archivingEdge), ['parts:2000000'])
    expect(line.breaks).toBe(0)
  })

  test('gives up on a message that breaks the line each time, where it cannot know the limit', async () => {
    const { line, office, edge } = await startSites(false)
    const [shop, reader] = [await edge.spawn(author), await office.system.spawn(archivingEdge)]
    for (const name of ['a', 'b', 'c']) await shop.ask.note(name, name === 'b' ? 200_000 : 0)
    await expectNotes(reader, ['a', 'c'])
    await expectLine(office.log, /event 2\.1, which is put aside: .* the line broke each time/)
    expect(line.breaks).toBeLessThanOrEqual(4)
  })
})
