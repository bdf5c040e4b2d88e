// What clusters tell each other, what they must be allowed, and sites behind a leaf node that are cut off.
import { createSystem, node, type NodeOptions, type System } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import { expose, nats } from '@troupe/actors/nats'
import { afterEach, describe, expect, test } from 'vitest'
import { buyer } from '../fixtures/buyers.ts'
import { room, shop } from '../fixtures/doors.ts'
import { hasNats, NatsServer } from '../fixtures/nats-server.ts'
import { Relay } from '../fixtures/relay.ts'
import { routed } from '../fixtures/routers.ts'

describe.skipIf(!hasNats)('other clusters', { timeout: 60_000 }, () => {
  const open: { close(): Promise<void> }[] = []
  afterEach(async () => {
    for (const one of open.splice(0).toReversed()) await one.close()
  })
  async function serve(config?: string): Promise<NatsServer> {
    const server = await NatsServer.start(config)
    open.push(server)
    return server
  }
  async function start(cluster: string, over: NodeOptions['over'], name = 'a', threads = 0): Promise<System> {
    const system = await createSystem({ threads, node: { name, cluster, over: over!, expect: 1, within: 30_000 } })
    system.on('nodeChanged', () => {})
    open.push(system)
    return system
  }
  const all = ['take', 'put', 'boom', 'values', 'setFile', 'file', 'rows', 'slow', 'nothing', 'self'] as const
  const offer = async (system: System) => {
    const stock = await system.spawn(shop)
    return await expose(gateway(system, { desk: door(stock, { calls: all, reads: ['left'], allow: anyone }) }))
  }

  test('say what has become of a call', async () => {
    const over = nats({ servers: (await serve()).url })
    const [eu, us] = await Promise.all([start('eu', over), start('us', over)])
    // the actor goes on sending a stream that nobody reads, until it ends
    eu.on('log', () => {})
      .on('fault', () => {})
      .on('unhandledRejection', () => {})
    await offer(eu)
    const desk = await us.remote('eu').lookup(shop, 'desk')
    const due = new Date(5)
    expect(await desk.ask.put({ name: 'lamp', count: 1, due })).toEqual({ name: 'lamp', count: 1, due })
    expect(await desk.ask.values()).toEqual({
      date: new Date(0),
      big: 5n,
      map: new Map([['a', 1]]),
      bytes: Uint8Array.of(1, 2),
    })
    await desk.ask.setFile(Uint8Array.of(1, 2, 3))
    expect(await desk.ask.file()).toEqual(Uint8Array.of(1, 2, 3))
    expect(await desk.ask.nothing()).toBeUndefined()
    await expect(desk.ask.put({ name: 'lamp', count: -1 })).rejects.toMatchObject({
      code: 'invalid-arguments',
      message: expect.stringMatching(/^eu\/desk: .*count/),
      ran: 'no',
    })
    await expect(desk.ask.boom()).rejects.toMatchObject({ code: 'fault', ran: 'yes' })
    await expect(desk.ask.rows()).rejects.toMatchObject({ code: 'not-supported', ran: 'yes' })
    await expect(desk.ask.setFile(new Uint8Array(2 ** 20))).rejects.toThrow(/and NATS takes 1048576 in a message/)
    await expect(desk.with({ deadline: 100 }).ask.slow()).rejects.toMatchObject({ code: 'expired' })
    await expect(desk.stop()).rejects.toThrow('only its own cluster can stop it')
    desk.tell.take('lamp', 1)
    await expect.poll(() => desk.ask.left()).toBe(4)
  })

  test('say what is missing', async () => {
    const over = nats({ servers: (await serve()).url })
    const [eu, us] = await Promise.all([start('eu', over), start('us', over)])
    const unreachable = { code: 'unreachable', ran: 'no', message: expect.stringContaining('has called expose(api)') }
    await expect(us.remote('eu').lookup(shop, 'desk')).rejects.toMatchObject(unreachable)
    const exposed = await offer(eu)
    await expect(us.remote('eu').lookup(shop, 'dsek')).rejects.toMatchObject({
      code: 'not-found',
      message: expect.stringContaining("exposes no door 'dsek' now; there is desk"),
    })
    const desk = await us.remote('eu').lookup(shop, 'desk')
    const last = desk.ask.slow()
    await expect.poll(async () => desk.ask.left()).toBe(5)
    await exposed.close() // once all calls are answered
    expect(await last).toBe('slow')
    await expect(desk.ask.left()).rejects.toMatchObject(unreachable)
    const lost = new Promise(done => us.on('deadLetter', done))
    desk.tell.take('lamp', 1)
    expect(await lost).toMatchObject({ to: 'remote/eu/desk', method: 'take', reason: 'lost' })
    expect(() => us.remote('us')).toThrow('use system.lookup')
    await expect(expose({} as never)).rejects.toThrow('pass what gateway(system, { … }) has returned')
  })

  test('know which cluster calls, and reach the actors of a group by their keys', async () => {
    const over = nats({ servers: (await serve()).url })
    const [eu, us] = await Promise.all([start('eu', over), start('us', over)])
    const rooms = await eu.spawn(routed(room, 'rooms', [0]))
    const seen: string[] = []
    const identify = ({ url }: Request) => {
      seen.push(url)
      return url.includes('/vault/') ? Response.redirect('http://localhost/login') : undefined
    }
    await expose(gateway(eu, { rooms: door(rooms, { reads: ['key'], allow: anyone }) }, { identify, base: '/api' }))
    const lobby = await us.remote('eu').lookup(room, 'rooms', 'lobby/1 %')
    expect(await lobby.ask.key()).toBe('lobby/1 %')
    expect(seen).toEqual(['nats://us/api/rooms/lobby/1%20%25/key'])
    const vault = await us.remote('eu').lookup(room, 'rooms', 'vault')
    await expect(vault.ask.key()).rejects.toMatchObject({ code: 'forbidden', ran: 'no' })
  })

  test('can be called by actors on every thread and node', async () => {
    const over = nats({ servers: (await serve()).url })
    const [eu, us] = await Promise.all([start('eu', over), start('us', over, 'a', 1)])
    const other = await start('us', over, 'b')
    await offer(eu)
    const desk = await us.remote('eu').lookup(shop, 'desk')
    const near = await us.spawn(buyer)
    const far = await us.spawn(buyer, undefined, { on: node('b') })
    expect(await near.ask.buy(desk, 'lamp')).toEqual({ name: 'lamp', left: 4 })
    expect(await far.ask.buy(desk, 'lamp')).toEqual({ name: 'lamp', left: 3 })
    expect(other.nodes()).toHaveLength(2)
  })

  const permitted = (name: string, publish = '', subscribe = '', more = '') =>
    `{ user: ${name}, password: secret, permissions: {
      publish: { allow: ["troupe.${name}.*.*.a.>"${publish}] }
      subscribe: { allow: ["troupe.${name}.n.a.>", "troupe.${name}.hello.>"${subscribe}] }${more}
    } }`
  const exposes = (name: string) => permitted(name, '', `, "troupe.${name}.x.>"`, ', allow_responses: true')
  const credentials = (user: string) => ({ user, password: 'secret' })

  test('need the permissions that the docs name, and are told which one is missing', async () => {
    const users = [
      exposes('eu'),
      permitted('closed'),
      permitted('dumb', '', ', "troupe.dumb.x.>"'),
      permitted('us', ', "troupe.*.x.*.us.a"'),
      permitted('mute'),
    ]
    const { url } = await serve(`authorization { users: [${users.join(', ')}] }`)
    const at = (name: string) => start(name, nats({ servers: url, credentials: credentials(name) }))
    const [eu, closed, dumb, us, mute] = await Promise.all([at('eu'), at('closed'), at('dumb'), at('us'), at('mute')])
    await offer(eu)
    const desk = await us.remote('eu').lookup(shop, 'desk')
    expect(await desk.ask.left()).toBe(5)
    await expect(mute.remote('eu').lookup(shop, 'desk')).rejects.toThrow(
      'not let this node publish to troupe.eu.x.desk.mute.a: add publish: { allow: ["troupe.*.x.*.mute.a"] } to the permissions',
    )
    await expect(offer(closed)).rejects.toThrow('add subscribe: { allow: ["troupe.closed.x.>"] } to the permissions')
    await offer(dumb)
    const warned = new Promise<Error>(done => process.once('warning', done))
    await expect(us.remote('dumb').lookup(shop, 'desk')).rejects.toMatchObject({ code: 'expired', ran: 'unknown' })
    expect((await warned).message).toMatch(/answer other clusters: add allow_responses: true to the permissions/)
  })

  test('reach each other from region to region', async () => {
    const here = await serve('gateway { name: us, host: "127.0.0.1", port: -1 }')
    const others = `[{ name: us, url: "nats://127.0.0.1:${here.gateway}" }]`
    const there = await serve(
      `gateway { name: eu, host: "127.0.0.1", port: -1, gateways: ${others} }\nauthorization { users: [${exposes('eu')}] }`,
    )
    const [us, eu] = await Promise.all([
      start('us', nats({ servers: here.url })),
      start('eu', nats({ servers: there.url, credentials: credentials('eu') })),
    ])
    await offer(eu)
    await expect.poll(() => us.remote('eu').lookup(shop, 'desk')).toBeDefined()
    const desk = await us.remote('eu').lookup(shop, 'desk')
    expect(await desk.ask.take('lamp', 1)).toEqual({ name: 'lamp', left: 4 })
  })

  test('go on by themselves while they are cut off, and reach each other when they are back', async () => {
    const way = await Relay.open()
    open.push(way)
    const hub = await serve(`leafnodes { host: "127.0.0.1", port: -1, advertise: "127.0.0.1:${way.port}" }`)
    way.to = hub.leaves
    const site = await serve(`leafnodes { reconnect: 1, remotes: [{ urls: ["nats://127.0.0.1:${way.port}"] }] }`)
    const [head, edge] = await Promise.all([
      start('head', nats({ servers: hub.url })),
      start('edge', nats({ servers: site.url })),
    ])
    await Promise.all([offer(head), offer(edge)])
    const lookUp = (from: System, cluster: string) =>
      expect.poll(() => from.remote(cluster).lookup(shop, 'desk')).toBeDefined()
    await Promise.all([lookUp(edge, 'head'), lookUp(head, 'edge')])
    const up = await edge.remote('head').lookup(shop, 'desk')
    const down = await head.remote('edge').lookup(shop, 'desk')
    expect([await up.ask.take('lamp', 1), await down.ask.take('lamp', 1)]).toMatchObject([{ left: 4 }, { left: 4 }])

    const till = await edge.spawn(shop, undefined, { name: 'till' })
    way.silence()
    await expect(up.with({ deadline: 300 }).ask.take('lamp', 1)).rejects.toMatchObject({
      code: 'expired',
      ran: 'unknown',
    })
    expect(await till.ask.take('lamp', 1)).toMatchObject({ left: 4 })
    way.cut()
    for (const far of [up, down])
      await expect
        .poll(
          () =>
            far
              .with({ deadline: 500 })
              .ask.take('lamp', 1)
              .catch((error: unknown) => error),
          { timeout: 20_000 },
        )
        .toMatchObject({ code: 'unreachable', ran: 'no' })
    expect(await till.ask.take('lamp', 1)).toMatchObject({ left: 3 })
    expect(await edge.lookup(shop, 'till')).toBeDefined()
    expect(edge.health()).toMatchObject({ member: true, majority: true })

    way.mend()
    // what had no answer, or was not sent, has not run: the way has lost it
    await expect.poll(() => up.ask.left().catch(() => undefined)).toBe(4)
    await expect.poll(() => down.ask.left().catch(() => undefined)).toBe(4)
  })
})
