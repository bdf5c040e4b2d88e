// One suite of guards, run over every way to a door. Each way reads `/customers/<key>/name` from a gateway of its own.
import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { connect, type NatsConnection } from '@nats-io/transport-node'
import { createSystem, identity, type System } from '@troupe/actors'
import { anyone, door, type Gateway, gateway, type GatewayOptions, serve } from '@troupe/actors/http'
import { expose, nats } from '@troupe/actors/nats'
import { sharded } from '@troupe/ring'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { hasNats, NatsServer } from '../../packages/actors/test/fixtures/nats-server.ts'
import { customer, SECRET } from '../fixtures/doors.ts'

type Headers = Record<string, string>
/** The first thing that the caller has received. */
interface Result {
  readonly status: number
  readonly text: string
}
type Read = (path: string, headers?: Headers) => Promise<Result>
type Way = (api: Gateway<unknown>) => Promise<Read>

const user = identity<string>('user')
let system: System
let server: NatsServer | undefined
let connection: NatsConnection
beforeAll(async () => {
  server = hasNats ? await NatsServer.start() : undefined
  const node = server && { name: 'a', cluster: 'eu', over: nats({ servers: server.url }), expect: 1 }
  system = await createSystem({ threads: 0, ...(node && { node }) })
  for (const event of ['fault', 'log', 'deadLetter'] as const) system.on(event, () => {})
  if (server) connection = await connect({ servers: server.url })
})
afterAll(async () => {
  if (server) await connection.close()
  await system.close()
  await server?.close()
})

// ── the ways ──────────────────────────────────────────────────────────────────────────────────────────────────────

/** Without waiting for the server's orderly end, which takes a while. */
async function served(api: Gateway<unknown>): Promise<string> {
  const { url, close } = await serve(api, 0)
  onTestFinished(() => void close())
  return url
}
const fromMessage = (text: string): Result => {
  const { event, data } = JSON.parse(text) as { event?: string; data: { status: number } }
  return { status: event === 'problem' ? data.status : 200, text }
}
/** Reads the response until it ends or has an event with data. */
async function send(url: string, path: string, headers: Headers, body?: string): Promise<Result> {
  const sent = request(url, { path, method: body === undefined ? 'GET' : 'POST', headers }).end(body)
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  let text = ''
  for await (const piece of response) if (/^data: .*\n/m.test((text += String(piece)))) break
  return { status: response.statusCode!, text }
}
const overHttp =
  (accept: string): Way =>
  async api => {
    const url = await served(api)
    return (path, headers) => send(url, path, { accept, ...headers })
  }
const overSharedStream: Way = async api => {
  const url = await served(api)
  return async (path, headers = {}) => {
    const result = await send(url, '/all.feeds', headers, JSON.stringify([{ of: 1, path }]))
    return result.status === 200 ? fromMessage(/^data: (.*)/m.exec(result.text)![1]!) : result
  }
}
const overWebSocket =
  (more: object): Way =>
  async api => {
    const url = await served(api)
    return (path, headers = {}) =>
      new Promise((resolve, reject) => {
        const socket = new WebSocket(`${url}/all.feeds`, 'troupe', { headers })
        socket.on('error', reject).on('open', () => socket.send(JSON.stringify({ of: 1, path, ...more })))
        socket.on('unexpected-response', (_, response) => resolve({ status: response.resume().statusCode!, text: '' }))
        socket.on('message', (data: Buffer) => {
          if (!String(data).startsWith('{"of"')) return
          resolve(fromMessage(String(data)))
          socket.terminate()
        })
      })
  }
const overFetch: Way =
  async api =>
  async (path, headers = {}) => {
    const response = await api.fetch(new Request(`http://localhost${path}`, { headers }), { params: {} })
    return { status: response.status, text: await response.text() }
  }
async function askNats(name: string, head: string): Promise<Result> {
  const reply = await connection.request(`troupe.eu.x.${name}.us.a`, `${head}\n`, { timeout: 20_000 })
  const text = reply.string()
  return { status: (JSON.parse(text.split('\n', 1)[0]!) as Result).status, text }
}
const overNats: Way = async api => {
  const exposed = await expose(api)
  onTestFinished(() => exposed.close())
  return path => {
    const [, name, rest] = /^\/(\w+)(.*)/s.exec(path)!
    return askNats(name!, JSON.stringify({ path: rest, wait: 20 }))
  }
}

const overServer: Record<string, Way> = {
  'a request': overHttp('application/json'),
  'an event stream': overHttp('text/event-stream'),
  'a shared event stream': overSharedStream,
  'a feed over a WebSocket': overWebSocket({}),
  'a call over a WebSocket': overWebSocket({ args: [] }),
}
const ways = { ...overServer, 'a fetch mount without an address': overFetch, ...(hasNats && { NATS: overNats }) }

let groups = 0
async function open(options: GatewayOptions = {}) {
  const customers = await system.spawn(sharded(customer, { name: `customers ${++groups}`, shards: 2 }))
  const broken = await system.spawn(sharded(customer, { name: `broken ${groups}`, shards: 1, init: true }))
  const failing = user.key(() => {
    throw new Error(SECRET)
  })
  const doors = {
    customers: door(customers, { reads: ['name'], allow: anyone }),
    customersAdmin: door(customers, { reads: ['name'], allow: anyone }),
    members: door(customers, { reads: ['name'], allow: user.if(name => name === 'ann'), allKeys: true }),
    own: door(customers, { reads: ['name'], allow: anyone, key: failing }),
    broken: door(broken, { reads: ['name'], allow: anyone }),
  }
  return gateway(system, doors, options)
}
/** Matches a result with one of these statuses, and with nothing in it that must stay inside. */
const refused = (...statuses: number[]): object => ({
  status: expect.toBeOneOf(statuses),
  text: expect.not.stringMatching(/private data|billing_rw/),
})

// ── the guards ────────────────────────────────────────────────────────────────────────────────────────────────────

describe.each(Object.entries(ways))('%s', (_, way) => {
  test('identify and the rules of the door decide who is let in', async () => {
    let identify: () => ReturnType<NonNullable<GatewayOptions['identify']>> = () => user('ann')
    const read = await way(await open({ identify: () => identify() }))
    expect(await read('/members/a/name')).toMatchObject({ status: 200, text: expect.stringContaining('private data') })
    identify = () => user('bob')
    expect(await read('/members/a/name')).toEqual(refused(403))
    expect(await read('/own/name')).toEqual(refused(403))
    identify = () => undefined
    expect(await read('/members/a/name')).toEqual(refused(401))
    identify = () => new Response('no entry', { status: 401 })
    expect(await read('/customers/a/name')).toEqual(refused(401))
    identify = () => Promise.reject(new Error(SECRET))
    expect(await read('/customers/a/name')).toEqual(refused(401, 503))
  })

  test('only refusals leave', async () => {
    const read = await way(await open())
    for (const key of ['handler', 'started']) expect(await read(`/customers/${key}/name`)).toEqual(refused(500))
    expect(await read('/broken/a/name')).toEqual(refused(500))
    expect(await read('/customers/later/name')).toEqual(refused(409))
    const unknown = await read('/customers/unknown/name')
    expect(unknown).toMatchObject({ status: 404, text: expect.stringContaining('there is no such customer') })
  })

  test('a key is limited in length, and cannot lead identify to another path', async () => {
    const read = await way(await open())
    expect(await read(`/customers/${'k'.repeat(2_000)}/name`)).toMatchObject({ status: 200 })
    expect(await read(`/customers/${'k'.repeat(20_000)}/name`)).toEqual(refused(414, 431))
    expect(await read('/customers/../public/name')).toEqual(refused(400, 404))
  })

  test('one caller names only so many keys', async () => {
    const read = await way(await open({ limits: { keys: 2 } }))
    for (const key of ['a', 'b', 'a']) expect(await read(`/customers/${key}/name`)).toMatchObject({ status: 200 })
    expect(await read('/customers/c/name')).toEqual(refused(429))
  })

  test('callers start only so many actors', async () => {
    const read = await way(await open({ limits: { actors: 3 } }))
    for (const key of ['a', 'b', 'c']) expect(await read(`/customers/${key}/name`)).toMatchObject({ status: 200 })
    expect(await read('/customers/d/name')).toMatchObject({
      status: 503,
      text: expect.stringContaining('too-many-actors'),
    })
    expect(await read('/customers/a/name')).toMatchObject({ status: 200 })
  })

  test('one caller makes only so many calls', async () => {
    const read = await way(await open({ identify: () => user('ann'), limits: { rate: 0.01 } }))
    await read('/customers/a/name')
    expect(await read('/customers/a/name')).toEqual(refused(429))
  })

  test('a closed gateway admits nobody', async () => {
    const api = await open()
    const read = await way(api)
    await api.close()
    expect(await read('/customers/a/name')).toEqual(refused(503))
  })
})

test.each(Object.entries(overServer))('%s: other hosts and other origins are refused', async (_, way) => {
  const read = await way(await open())
  const other = { origin: 'http://other.example' }
  expect(await read('/customers/a/name', { ...other, host: 'other.example' })).toEqual(refused(421))
  expect(await read('/customers/a/name', other)).toEqual(refused(403))
  const proxied = { origin: 'http://shop.example:8080', 'x-forwarded-host': 'shop.example:8080' }
  expect(await read('/customers/a/name', proxied)).toMatchObject({ status: 200 })
})

test.skipIf(!hasNats)('NATS: a head that makes no sense is answered, and reaches no other door', async () => {
  await overNats(await open())
  for (const head of ['null', '', '{"path":5}', '{"path":"/a/name","type":5}', '{"path":"Admin/a/name"}'])
    expect(await askNats('customers', head)).toEqual(refused(400))
})

test.skipIf(!hasNats)('an outage that identify reports is no refusal for another cluster', async () => {
  const read = await overNats(await open({ identify: () => new Response('no database', { status: 503 }) }))
  const { status, text } = await read('/customers/ann/name')
  expect([status, text]).toEqual([503, expect.stringContaining('"code":"service-unavailable"')])
})
