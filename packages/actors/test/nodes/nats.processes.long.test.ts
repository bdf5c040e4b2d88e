// Nodes over a real NATS server: how they find each other, what the server must allow them, and what a program is told
// if it does not.
import { createSystem, node, type NodeOptions, type System } from '@troupe/actors'
import { nats, type NatsOptions } from '@troupe/actors/nats'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { connectTo } from '../../src/nats/server.ts'
import { NatsTransport } from '../../src/nats/transport.ts'
import { nodeSettings } from '../../src/system/options/node-options.ts'
import { counter } from '../fixtures/node-actors.ts'
import { hasNats, NatsServer } from '../fixtures/nats-server.ts'

describe('options', () => {
  test.each([
    [{ servers: [] }, /servers is .*; pass 'nats:\/\/host:4222'/],
    [{ servers: 'http://host:4222' }, /servers is the string 'http:/],
    [{ servers: 'host', credentials: { user: 'a' } }, /path of a \.creds file, { user, password } or { token }/],
    [{ servers: 'host', tls: { cert: '/a.pem' } }, /has one of cert and key/],
    [{ servers: 'host', tls: { ca: 1 } }, /tls: ca is 1; pass the path/],
    [{ servers: 'host', domains: { eu: 'a.b' } }, /domains is .*: { eu: 'hub' }/],
    [{ servers: 'host', domains: 'hub' }, /domains is the string 'hub'/],
    [{ servers: 'host', server: 'host' }, /server/],
  ])('%j is refused', (options, why) => {
    expect(() => nats(options as unknown as NatsOptions)).toThrow(why)
  })

  const settings = (options: Partial<NodeOptions>) =>
    nodeSettings({ name: 'a', over: nats({ servers: 'host' }), expect: 1, ...options }, 1, () => ['unix:/a'])
  test('the server between the nodes takes the place of what sockets need', () => {
    expect(settings({ zone: 'north' })).toMatchObject({ listen: [], join: [], zone: 'north' })
    expect(() => settings({ join: ['b'] })).toThrow(
      'over and join exclude each other, as the server finds the other nodes: leave out join',
    )
    for (const part of ['advertise', 'secret', 'tls', 'insecure'])
      expect(() => settings({ [part]: 'x' })).toThrow(`leave out ${part}`)
    expect(() => settings({ listen: 'tcp://0.0.0.0:4000' })).toThrow('set advertise to the name or address')
    expect(() => settings({ listen: 'tcp://127.0.0.1:4000', paths: false })).toThrow('leave out one of them')
    expect(() => settings({ over: 'nats' as never })).toThrow("over is the string 'nats'; pass nats({ servers })")
  })
})

const user = (name: string, permissions: string): string =>
  `{ user: "${name}", password: "secret of ${name}", permissions: { ${permissions} } }`
/** As docs/cluster/nats.md has them. */
const allowed = (name: string): string =>
  `publish: { allow: ["troupe.shop.*.*.${name}.>"] }, subscribe: { allow: ["troupe.shop.n.${name}.>", "troupe.shop.hello.>"] }`

describe.skipIf(!hasNats)('nodes', { timeout: 60_000 }, () => {
  let open: NatsServer
  let guarded: NatsServer
  beforeAll(async () => {
    open = await NatsServer.start()
    const users = [
      user('a', allowed('a')),
      user('b=1', allowed('b=1')),
      user('mute', `publish: { deny: [">"] }`),
      user('deaf', `subscribe: { deny: ["troupe.shop.n.>"] }`),
    ]
    guarded = await NatsServer.start(`authorization { users: [${users.join(', ')}] }`)
  })
  afterAll(async () => {
    await open?.close()
    await guarded?.close()
  })
  const systems: System[] = []
  afterEach(async () => {
    await Promise.all(systems.splice(0).map(system => system.close()))
  })
  async function start(options: NodeOptions): Promise<System> {
    const made = await createSystem({ threads: 0, node: { expect: 1, within: 30_000, ...options } })
    systems.push(made)
    made.on('nodeChanged', () => {}).on('minority', () => {})
    return made
  }
  const credentials = (name: string) => ({ user: name, password: `secret of ${name}` })
  const names = (system: System): string[] =>
    system
      .nodes()
      .map(({ node }) => node)
      .toSorted()

  test('that start at the same time form one cluster', async () => {
    const over = nats({ servers: open.url })
    const all = await Promise.all(['a', 'b', 'c', 'd'].map(name => start({ name, cluster: 'at-once', over })))
    for (const one of all) await expect.poll(() => names(one)).toEqual(['a', 'b', 'c', 'd'])
    const far = await all[0]!.spawn(counter, 1, { on: node('d') })
    expect(await far.ask.add(1)).toBe(2)
  })

  test('found a cluster themselves if the one that they were to join has gone', async () => {
    const cluster = 'gone'
    const ghost = { cluster, name: 'ghost', incarnation: 1 }
    const nc = await connectTo({ servers: [open.url] }, ghost, () => {})
    const publish = nc.publish.bind(nc)
    // it has been found, and asked for a connection
    const refused = new Promise<void>(done => {
      nc.publish = (subject, bytes, options) => {
        publish(subject, bytes, options)
        if (options?.reply?.includes('.end.')) done()
      }
    })
    const last = new NatsTransport(nc, ghost)
    last.settle()
    const starting = start({ name: 'a', cluster, over: nats({ servers: open.url }) })
    await refused
    await last.close()
    expect(names(await starting)).toEqual(['a'])
  })

  test('of other clusters are not met', async () => {
    const over = nats({ servers: open.url })
    const [one, other] = [
      await start({ name: 'a', cluster: 'one', over }),
      await start({ name: 'a', cluster: 'two', over }),
    ]
    expect([names(one), names(other)]).toEqual([['a'], ['a']])
  })

  test('whose name is taken are refused, and the one that has it goes on', async () => {
    const over = nats({ servers: open.url })
    const first = await start({ name: 'a', cluster: 'taken', over })
    // on a busy machine, the time may be over before the node has heard anybody
    const refused = (within: number): Promise<unknown> =>
      start({ name: 'a', cluster: 'taken', over, within }).catch((error: Error) =>
        error.message.includes('is taken') || within >= 16_000 ? Promise.reject(error) : refused(2 * within),
      )
    await expect(refused(2_000)).rejects.toMatchObject({
      code: 'node-refused',
      message: expect.stringContaining('the name a is taken by a~'),
    })
    expect(first.health()).toMatchObject({ member: true, majority: true })
  })

  test('need the permissions that the docs name, and no others', async () => {
    const over = (name: string) => nats({ servers: guarded.url, credentials: credentials(name) })
    const a = await start({ name: 'a', cluster: 'shop', over: over('a') })
    const b = await start({ name: 'b.1', cluster: 'shop', over: over('b=1') })
    expect(names(b)).toEqual(['a', 'b.1'])
    const far = await a.spawn(counter, 1, { on: node('b.1') })
    expect(await far.ask.add(1)).toBe(2)
  })
  test.each([
    [
      'mute',
      'c',
      /not let this node publish to troupe\.shop\.hello\.all\.c\..*: add publish: { allow: \["troupe\.shop\.\*\.\*\.c\.>"\] }/,
    ],
    [
      'deaf',
      'c',
      /not let this node subscribe to troupe\.shop\.n\.c\..*: add subscribe: { allow: \["troupe\.shop\.n\.c\.>", /,
    ],
    ['a', 'b', /not let this node .* troupe\.shop\..*\.b\./], // nobody speaks as another one
  ])('without one are told which: user %s as node %s', async (who, name, why) => {
    const over = nats({ servers: guarded.url, credentials: credentials(who) })
    await expect(start({ name, cluster: 'shop', over })).rejects.toMatchObject({
      code: 'node-refused',
      message: expect.stringMatching(why),
    })
  })

  test('are told at once that their credentials are wrong, or missing', async () => {
    const wrong = nats({ servers: guarded.url, credentials: { user: 'a', password: 'x' } })
    await expect(start({ name: 'a', cluster: 'shop', over: wrong })).rejects.toMatchObject({
      code: 'node-refused',
      message: expect.stringContaining('does not take these credentials'),
    })
    await expect(start({ name: 'a', cluster: 'shop', over: nats({ servers: guarded.url }) })).rejects.toThrow(
      'asks for credentials',
    )
    const none = nats({ servers: guarded.url, credentials: '/there/is/none.creds' })
    await expect(start({ name: 'a', cluster: 'shop', over: none })).rejects.toThrow('/there/is/none.creds')
  })

  test('wait for a server that is not there yet, and say so when it does not come', async () => {
    const late = await NatsServer.start()
    await late.kill()
    try {
      const over = nats({ servers: late.url })
      await expect(start({ name: 'a', over, within: 5_000 })).rejects.toThrow(
        `no NATS server can be used at ${late.url} (connection refused)`,
      )
      const starting = start({ name: 'a', over })
      await late.begin()
      expect(names(await starting)).toEqual(['a'])
      await Promise.all(systems.splice(0).map(system => system.close()))
    } finally {
      await late.close()
    }
  })
})
