// Each guard (middleware, `allow`, `enter`) decides each kind of access on each transport, in Express, Fastify and Hono.
// Those who pass learn only what the application has declared.
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { createSystem, Expired, type Keyed, refusal, type System } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway, type GatewayOptions, serve } from '@troupe/actors/http'
import { keysOf, persistent } from '@troupe/actors/persistent'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { WebSocket } from 'ws'
import { frameworks } from '../../packages/actors/test/fixtures/frameworks.ts'
import { doorsTo, HOSTS, type Room, type room as banning } from '../feeds/room.ts'
import { approval, bank, payment, room, said, SECRET, user } from './members.ts'

const dataDir = mkdtempSync(join(tmpdir(), 'troupe-admission-'))
const logged: string[] = []
let system: System
let rooms: Keyed<typeof room>
let approvals: Keyed<typeof approval>
let banks: Keyed<typeof bank>
beforeAll(async () => {
  system = await createSystem({ threads: 0, dataDir })
  system.on('log', ({ text }) => logged.push(text))
  rooms = await system.spawn(sharded(room, { shards: 1 }))
  approvals = await system.spawn(sharded(approval, { shards: 1 }))
  banks = await system.spawn(sharded(bank, { shards: 1 }))
}, 60_000)
afterAll(async () => {
  await system.close()
  rmSync(dataDir, { recursive: true })
})

const identify = ({ headers }: Request) => user(headers.get('cookie')!)
const JSON_TYPE = { 'content-type': 'application/json' }
const FILE_TYPE = { 'content-type': 'application/octet-stream' }
const exposed = {
  reads: ['history', 'find'],
  calls: ['say', 'put', 'stream', 'lines', 'numbers'],
  events: { said },
} as const

// ── the table ─────────────────────────────────────────────────────────────────────────────────────────────────────

/** The status that a caller gets, and the first answer. */
type Outcome = [status: number, text: string]
/** `at` is the path of an actor below `api`. */
type Way = (api: string, at: string, cookie: string) => Promise<Outcome>

async function firstOf(response: Response): Promise<Outcome> {
  let text = ''
  for await (const chunk of response.body ?? [])
    if (/data: .*(secret|"status").*\n/.test((text += Buffer.from(chunk as Uint8Array).toString()))) break
  return [Number(/"status":(\d+)/.exec(text)?.[1] ?? response.status), text]
}
const request =
  (name: string, method = 'POST', headers = {}, body?: RequestInit['body']): Way =>
  async (api, at, cookie) =>
    await firstOf(await fetch(`${api}${at}/${name}`, { method, headers: { ...headers, cookie }, body: body ?? null }))
const inSharedStream =
  (name: string): Way =>
  (api, at, cookie) =>
    request('all.feeds', 'POST', JSON_TYPE, JSON.stringify([{ of: 1, path: `${at}/${name}` }]))(api, '', cookie)
const onWebSocket =
  (name: string, args?: unknown[]): Way =>
  (api, at, cookie) =>
    new Promise((resolve, reject) => {
      const socket = new WebSocket(`${api}/all.feeds`, 'troupe', { headers: { cookie } })
      socket.on('error', reject).on('open', () => socket.send(JSON.stringify({ of: 1, path: `${at}/${name}`, args })))
      socket.on('message', (data: Buffer) => {
        if (!/secret|"reply"|"problem"/.test(String(data))) return
        resolve([Number(/"status":(\d+)/.exec(String(data))?.[1] ?? 200), String(data)])
        socket.terminate()
      })
    })
const formWithFile = new FormData()
formWithFile.append('file', new File(['bytes'], 'a.txt'))
const STREAM = { accept: 'text/event-stream' }

const waysToRoom: Record<string, Way> = {
  'read by GET': request('history', 'GET'),
  'read by HEAD': request('history', 'HEAD'),
  'read from a cache': request('history', 'GET', { 'if-none-match': '"other"' }),
  'read by POST': request('history'),
  call: request('say'),
  'call with a key': request('say', 'POST', { 'idempotency-key': randomUUID() }),
  tell: request('say?tell'),
  form: request('find?text=hello', 'GET'),
  'form with a file': request('stream', 'POST', {}, formWithFile),
  upload: request('put', 'POST', FILE_TYPE, 'bytes'),
  'streamed upload': request('stream', 'POST', FILE_TYPE, 'bytes'),
  'streamed reply': request('lines'),
  'live answer': request('history', 'GET', STREAM),
  events: request('said?past=1', 'GET'),
  'events by HEAD': request('said', 'HEAD'),
  'live answer in a shared stream': inSharedStream('history'),
  'events in a shared stream': inSharedStream('said?past=1'),
  'read on a WebSocket': onWebSocket('history', []),
  'call on a WebSocket': onWebSocket('say', []),
  'tell on a WebSocket': onWebSocket('say?tell', []),
  'streamed reply on a WebSocket': onWebSocket('lines', []),
  'live answer on a WebSocket': onWebSocket('history'),
  'events on a WebSocket': onWebSocket('said?past=1'),
}
const waysToRun: Record<string, Way> = {
  signal: request('signal', 'POST', JSON_TYPE, '["approved",true]'),
  'signal as a tell': request('signal?tell', 'POST', JSON_TYPE, '["approved",true]'),
  'signal on a WebSocket': onWebSocket('signal', ['approved', true]),
  'live status': async (api, at, cookie) => {
    const response = await fetch(`${api}${at}/status`, { headers: { ...STREAM, cookie } })
    await response.body!.cancel()
    return [response.status, '']
  },
}

describe.each(Object.entries(frameworks))('%s', (framework, mount) => {
  /** The key on which middleware is mounted, and the spellings with which callers name a key like it. */
  const key = (guard: string): string => `${framework}/${guard}/jü@x`
  const spellings = (guard: string): string[] => [
    `${framework}/${guard}/j%C3%BC%40x`,
    `${framework}%2F${guard}/%6A%c3%bc@x`,
  ]
  async function open(): Promise<string> {
    const isAnn = user.if(name => name === 'ann')
    const ofRun = { calls: ['signal'], signals: ['approved'], reads: ['status'] } as const
    const doors = {
      middleware: door(rooms, { ...exposed, allow: anyone }),
      'key-middleware': door(rooms, { ...exposed, allow: anyone }),
      allow: door(rooms, { ...exposed, allow: isAnn, allKeys: true }),
      enter: door(rooms, { ...exposed, allow: user, enter: 'admit' }),
      'run-middleware': door(approvals, { ...ofRun, allow: anyone }),
      'run-allow': door(approvals, { ...ofRun, allow: isAnn, allKeys: true }),
    }
    const api = gateway(system, doors, { base: '/api', identify, limits: { rate: 100_000 } })
    const paths = ['middleware', 'run-middleware', `key-middleware/${spellings('key-middleware')[0]!}`]
    const server = await mount(
      api,
      paths.map(path => `/api/${path}`),
      'ann',
    )
    await once(server.on('upgrade', api.upgrade).listen(0, '127.0.0.1'), 'listening')
    // Hono prints a line for each stream that its reader leaves
    const printing = vi.spyOn(console, 'error').mockImplementation(() => {})
    onTestFinished(async () => {
      await api.close()
      server.close().closeAllConnections()
      printing.mockRestore()
    })
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}/api`
  }
  /** Returns the ways on which ann is refused, or bob does not get this status. Bob comes while ann's answers are kept. */
  async function wrongWays(ways: Record<string, Way>, api: string, guard: string, status: number): Promise<string[]> {
    const wrong: string[] = []
    for (const [name, way] of Object.entries(ways))
      for (const at of spellings(guard).map(spelling => `/${guard}/${spelling}`)) {
        const [ofAnn, ofBob] = [await way(api, at, 'ann'), await way(api, at, 'bob')]
        if (ofAnn[0] >= 300) wrong.push(`${name} at ${at}: ann gets ${ofAnn.join(' ')}`)
        if (ofBob[0] !== status || ofBob[1].includes('secret')) wrong.push(`${name} at ${at}: bob gets ${ofBob[0]}`)
      }
    return wrong
  }

  test.each([
    ['middleware', 401],
    ['key-middleware', 401],
    ['allow', 403],
    ['enter', 403],
  ])("the access check '%s' keeps a refused caller from all reads, calls, uploads and feeds", async (guard, status) => {
    const api = await open()
    const ann = client<any>(api, { headers: () => ({ cookie: 'ann' }), problem: () => {} }) as any
    // a member follows the room throughout, so the gateway holds a shared live answer and recent events
    await new Promise(resolve => onTestFinished(ann[guard].at(key(guard)).live('history', resolve)))
    await rooms.at(key(guard)).ask.announce()
    expect(await wrongWays(waysToRoom, api, guard, status)).toEqual([])
    expect(new Set(await rooms.at(key(guard)).ask.callers())).toEqual(new Set(['ann']))
  })

  test.each([
    ['run-middleware', 401],
    ['run-allow', 403],
  ])("the access check '%s' keeps a refused caller from sending signals to a workflow", async (guard, status) => {
    expect(await wrongWays(waysToRun, await open(), guard, status)).toEqual([])
    // three ways in two spellings, all of ann's
    expect(await approvals.at(key(guard)).ask.status()).toMatchObject({ signals: 6 })
  })
})

// ── enter ─────────────────────────────────────────────────────────────────────────────────────────────────────────

function openRooms(group: Keyed<typeof room>, enter: 'admit' | 'isMember' = 'admit') {
  const doors = {
    room: door(group, { ...exposed, allow: user, enter }),
    lobby: door(group, { calls: ['join'], allow: user, allKeys: true }),
  }
  const api = gateway(system, doors, { identify })
  const post = (path: string, headers: Record<string, string>, body: RequestInit['body'] = null): Promise<Response> =>
    api.fetch(new Request(`http://localhost/${path}`, { method: 'POST', headers, body, duplex: 'half' }))
  return { post, bob: client(api, { headers: () => ({ cookie: 'bob' }) }) }
}

test.each([
  ['sharded', () => sharded(room, { name: 'plain rooms', shards: 1 })],
  ['persistent', () => sharded(persistent(room), { name: 'stored rooms', shards: 1 })],
  ['replicated', () => sharded(replicated(room, { replicas: 1, durable: false }), { name: 'safe rooms', shards: 1 })],
])(
  "a door's enter check reflects a member's join and removal at once, also for the repeat of an answered call: %s",
  async (_, host) => {
    const group = await system.spawn(host())
    const { post, bob } = openRooms(group)
    const repeat = async (): Promise<number> =>
      (await post('room/a/say', { cookie: 'bob', 'idempotency-key': 'k' })).status
    await expect(bob.room.at('a').ask.say()).rejects.toMatchObject({ status: 403, message: 'members only', ran: 'no' })
    expect(await repeat()).toBe(403)
    await bob.lobby.at('a').ask.join()
    expect([await repeat(), await repeat()]).toEqual([200, 200])
    await group.at('a').ask.remove('bob')
    expect([await repeat(), await group.at('a').ask.callers()]).toEqual([403, ['bob']])
  },
)

test.each(['pool', 'singleton', 'available everywhere'])(
  "a door's enter check refuses the next read after a ban: %s",
  async host => {
    const spawned = (await system.spawn(HOSTS[host] as typeof banning)) as Room | Keyed<typeof banning>
    const ref = 'ask' in spawned ? spawned : spawned.at('a')
    const { members } = client(gateway(system, doorsTo(ref), { identify: () => user('bob') }))
    // the second read of an available actor has a session token
    for (const _ of [1, 2]) expect(await members.ask.secret()).toMatchObject({ banned: [] })
    await ref.ask.ban('bob')
    await expect(members.ask.secret()).rejects.toMatchObject({ status: 403 })
  },
)

test.each(['isMember', 'member'] as const)(
  "a door's enter check that returns false or null refuses the call: %s",
  async enter => {
    const { post } = openRooms(rooms, enter as 'isMember')
    const statuses = ['ann', 'bob'].map(async cookie => (await post('room/boolean/say', { cookie })).status)
    expect(await Promise.all(statuses)).toEqual([200, 403])
  },
)

test('an HTTP access check (enter) that returns undefined for a non-member is a type error', () => {
  // @ts-expect-error -- undefined admits
  door(rooms, { allow: user, enter: 'lookUp' })
  expect(door(rooms, { allow: user, enter: 'member' })).toBeDefined()
})

test('when the access check (enter) refuses a call, the log suggests exposing public handlers separately', async () => {
  await openRooms(rooms).post('room/hint/say', { cookie: 'bob' })
  await expect.poll(() => logged.join()).toMatch(/'admit' has refused a call of 'say'.*second door/)
})

test.each(['admit', 'isMember'] as const)(
  "the streamed reply to a caller whom enter no longer admits ends, and other callers' streams go on: %s",
  async enter => {
    const api = gateway(system, { room: door(rooms, { ...exposed, allow: user, enter }) }, { identify })
    const key = `stream of ${enter}`
    await rooms
      .at(key)
      .with({ caller: user('bob') })
      .ask.join()
    const streamOf = (cookie: string) =>
      client(api, { headers: () => ({ cookie }) })
        .room.at(key)
        .ask.numbers()
    const [ofAnn, ofBob] = [await streamOf('ann'), await streamOf('bob')]
    const readUpTo = async (last: number, numbers: AsyncIterable<number>): Promise<void> => {
      for await (const number of numbers) if (number === last) break
    }
    await rooms.at(key).ask.remove('bob')
    const staying = readUpTo(60, ofAnn)
    await expect(readUpTo(60, ofBob)).rejects.toMatchObject({ status: 403, ran: 'yes' })
    await staying
  },
)

test('an HTTP call with an actor key that no store can hold gets a 400, and starts no actor', async () => {
  const { post } = openRooms(await system.spawn(sharded(persistent(room), { name: 'long rooms', shards: 1 })))
  const statuses = ['a%00', 'é'.repeat(501), 'é'.repeat(500)].map(
    async key => (await post(`room/${key}/say`, { cookie: 'ann' })).status,
  )
  expect(await Promise.all(statuses)).toEqual([400, 400, 200])
})

test('a caller who loses access while the body of an HTTP call is still arriving gets a 403', async () => {
  const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>()
  const writer = writable.getWriter()
  const response = openRooms(rooms).post('room/slow/say', { cookie: 'ann', ...JSON_TYPE }, readable)
  for (const text of ['[', ' ']) await writer.write(Buffer.from(text))
  await rooms.at('slow').ask.remove('ann')
  await writer.write(Buffer.from(']'))
  await writer.close()
  expect((await response).status).toBe(403)
})

test('an HTTP call that the access check (enter) refuses creates no key in the store', async () => {
  const group = await system.spawn(sharded(persistent(room), { name: 'unknown rooms', shards: 1 }))
  const { post } = openRooms(group)
  expect((await post('room/new/say', { cookie: 'bob', 'idempotency-key': 'k' })).status).toBe(403)
  expect((await post('room/own/say', { cookie: 'ann' })).status).toBe(200)
  expect(await Array.fromAsync(keysOf(group))).toMatchObject([{ key: 'own' }])
})

// ── what leaves the server ────────────────────────────────────────────────────────────────────────────────────────

test("a workflow's HTTP API never reveals a step's internal error, and passes a declared refusal on", async () => {
  const payments = await system.spawn(sharded(payment, { shards: 1 }))
  const { runs } = client(
    gateway(system, {
      runs: door(payments, { calls: ['run', 'result'], reads: ['status', 'timeline'], allow: anyone }),
    }),
  )
  const textOf = (error: Error): string => JSON.stringify([error.message, Object.entries(error)])
  async function allOf(key: string, hasEnded: boolean): Promise<string[]> {
    const run = runs.at(key)
    const ends = hasEnded ? [await run.ask.run().catch(textOf), await run.ask.result().catch(textOf)] : []
    const live = await new Promise(resolve => onTestFinished(run.live('status', resolve)))
    return [...ends, live, await run.ask.status(), await run.ask.timeline()].map(shown => JSON.stringify(shown))
  }
  for (const key of ['step', 'child', 'deferred', 'retrying', 'stuck']) {
    const { ask } = payments.at(key)
    await ask.start()
    await expect.poll(async () => JSON.stringify([await ask.status(), await ask.timeline()])).toContain(SECRET)
    expect((await allOf(key, key !== 'retrying' && key !== 'stuck')).join(), key).not.toContain(SECRET)
  }
  for (const shown of await allOf('declined', true)) expect(shown).toContain('the card was declined')

  const error = (await runs
    .at('step')
    .ask.result()
    .catch((thrown: unknown) => thrown)) as Error
  expect(error).toMatchObject({ status: 409, code: 'step-failed' })
  await expect.poll(() => logged.join()).toContain(`${error.message.slice(-8)}: a call from outside has failed`)
})

test.each([
  ['service-unavailable', 503],
  ['bad-gateway', 502],
  ['not-implemented', 501],
  ['rejected', 409],
  ['expired', 409],
  ['stopped', 409],
])(
  "a handler's refusal with the code %s reaches the HTTP caller with its text and the status %i",
  async (code, status) => {
    const { it } = client(gateway(system, { it: door(banks.at('a'), { calls: ['refuse'], allow: anyone }) }))
    await expect(it.ask.refuse(code)).rejects.toMatchObject({ status, code, message: 'our own text', ran: 'yes' })
    await expect(it.ask.refuse(code)).rejects.toSatisfy(refusal(code).is)
  },
)

// ── who calls ─────────────────────────────────────────────────────────────────────────────────────────────────────

async function statusOf(options: GatewayOptions, headers: Record<string, string>, hostname?: string): Promise<number> {
  const api = gateway(system, { it: door(rooms.at('open'), { calls: ['announce'], allow: anyone }) }, options)
  const sent = new Request('http://localhost/it/announce', { method: 'POST', headers })
  return (await api.fetch(sent, { remoteAddr: { hostname } })).status
}
const withCode = (code: string): Error => Object.assign(new Error(SECRET), { code })

test.each<[string, () => unknown, number]>([
  [
    'a refused connection',
    () => Promise.reject(new TypeError('fetch failed', { cause: withCode('ECONNREFUSED') })),
    503,
  ],
  ['an error of SQLite', () => new DatabaseSync(join(dataDir, 'missing', 'users.sqlite')), 503],
  ['a shutdown of PostgreSQL', () => Promise.reject(withCode('57P01')), 503],
  ['a timeout', () => Promise.reject(new DOMException('too slow', 'TimeoutError')), 503],
  ['an actor that does not answer', () => Promise.reject(new Expired('no reply')), 503],
  ['an expired JWT', () => Promise.reject(withCode('ERR_JWT_EXPIRED')), 401],
  ['a token that is no UUID for PostgreSQL', () => Promise.reject(withCode('22P02')), 401],
  ['a refusal', () => Promise.reject(refusal('no-session')()), 401],
])('the HTTP status fits the error when identify throws for %s', async (_, fail, status) => {
  expect(await statusOf({ identify: fail as () => never }, {})).toBe(status)
})

test('identify gets a forwarded address only if the gateway knows its proxies', async () => {
  async function addressOf(options: GatewayOptions, hostname: string, headers = {}): Promise<string | undefined> {
    let seen: string | undefined
    await statusOf({ ...options, identify: (_, { address }) => void (seen = address) }, headers, hostname)
    return seen
  }
  const forwarded = { 'x-forwarded-for': '192.0.2.1' }
  expect(await addressOf({}, '10.0.0.1', forwarded)).toBeUndefined()
  await expect.poll(() => logged.join()).toContain("the gateway's option 'proxies'")
  expect(await addressOf({ proxies: 1 }, '10.0.0.1', forwarded)).toBe('192.0.2.1')
  expect(await addressOf({ proxies: 0 }, '10.0.0.1', forwarded)).toBe('10.0.0.1')
  expect(await addressOf({}, '203.0.113.1', forwarded)).toBe('203.0.113.1')
  expect(await addressOf({}, '10.0.0.1')).toBe('10.0.0.1')
})

test.each([
  [{}, '127.0.0.1'],
  [{ proxies: 1 }, '192.0.2.1'],
])('serve passes a forwarded address on only if the gateway knows its proxies: %o', async (options, expected) => {
  const server = await serve(
    {
      gateway: gateway(system, {}, { base: '/api', ...options }),
      fetch: (_, more) => new Response((more as { address: string }).address),
    },
    0,
  )
  onTestFinished(() => server.close())
  expect(await (await fetch(server.url, { headers: { 'x-forwarded-for': '192.0.2.1' } })).text()).toBe(expected)
})

test('a guessable Idempotency-Key is refused from a caller who has neither an identity nor a certain address', async () => {
  const guessable = { 'idempotency-key': 'order-17' }
  const forwarded = { ...guessable, 'x-forwarded-for': '192.0.2.1' }
  expect([await statusOf({}, guessable), await statusOf({}, forwarded, '10.0.0.1')]).toEqual([400, 400])
  expect(await statusOf({}, { 'idempotency-key': randomUUID() })).toBe(204)
  expect(await statusOf({ proxies: 1 }, forwarded, '10.0.0.1')).toBe(204)
  expect(await statusOf({ identify: () => user('ann') }, guessable)).toBe(204)
})
