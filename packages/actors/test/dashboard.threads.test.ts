// The dashboard's server is safe by default: who may ask, what they see, and what they may do.
import { once } from 'node:events'
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createSystem, type Events, InvalidCall, type System, SystemClosed } from '@troupe/actors'
import { connect, type Dashboard, dashboard, inspect, runningDashboards } from '@troupe/actors/dashboard'
import { anyone, door, gateway } from '@troupe/actors/http'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { account } from './fixtures/inspected.ts'

let system: System
let board: Dashboard
const logged: Events['log'][] = []
beforeAll(async () => {
  system = await createSystem({ threads: 0 })
  system.on('log', line => logged.push(line)).on('fault', () => {})
  board = await dashboard(system, { allowedHosts: ['ops.example'] })
  const ann = await system.spawn(account, undefined, { name: 'ann' })
  await ann.ask.report('hello', 1)
})
afterAll(() => system.close())

/** Sends a request with any headers, which `fetch` would not. Resolves with the status and the body. */
function send(path: string, headers: Record<string, string>, body = '{}'): Promise<[number, string]> {
  return new Promise((resolve, reject) => {
    const all = { authorization: `Bearer ${board.token}`, ...headers }
    request({ host: '127.0.0.1', port: board.port, method: 'POST', path, headers: all }, response => {
      void response.toArray().then(chunks => resolve([response.statusCode!, chunks.join('')]), reject)
    })
      .on('error', reject)
      .end(body)
  })
}
const statusOf = async (headers: Record<string, string>): Promise<number> =>
  (await send('/api/views/about', headers))[0]

describe('a request', () => {
  test('needs the token, also on loopback, and in its header', async () => {
    expect(new URL(board.url).hostname).toBe('127.0.0.1')
    expect(await statusOf({})).toBe(200)
    expect(await statusOf({ authorization: '' })).toBe(401)
    expect(await statusOf({ authorization: `Bearer ${board.token}x` })).toBe(401)
    expect((await send(`/api/views/about?token=${board.token}`, { authorization: '' }))[0]).toBe(401)
    const stranger = connect({ url: board.url, token: 'wrong' })
    await expect(stranger.view('about')).rejects.toMatchObject({ name: 'InspectError', code: 'unauthorized' })
    await expect(Array.fromAsync(stranger.logs())).rejects.toMatchObject({ code: 'unauthorized' })
  })

  test('is refused under a foreign host name, or from a page of another site', async () => {
    const port = String(board.port)
    expect(await statusOf({ host: `localhost:${port}`, origin: `http://localhost:${port}` })).toBe(200)
    expect(await statusOf({ host: 'ops.example', origin: 'https://ops.example' })).toBe(200)
    expect(await statusOf({ host: `other.example:${port}` })).toBe(403)
    expect(await statusOf({ origin: 'https://other.example' })).toBe(403)
    expect(await statusOf({ origin: 'http://127.0.0.1:1' })).toBe(403)
    expect(await statusOf({ origin: 'null' })).toBe(403)
  })

  test('with bad input gets an error that says what is wrong', async () => {
    const errorOf = async (view: string, body: string): Promise<unknown> => {
      const [status, text] = await send(`/api/views/${view}`, {}, body)
      return [status, (JSON.parse(text) as { message: string }).message]
    }
    expect(await errorOf('actors', '{"limit":0}')).toEqual([
      400,
      'view actors: limit must be a whole number from 1 to 1000',
    ])
    expect(await errorOf('actors', '{"sort":1}')).toEqual([400, expect.stringContaining("it has no 'sort'")])
    expect(await errorOf('actor', '{"group":"g"}')).toEqual([400, expect.stringContaining('{ group, key }')])
    expect(await errorOf('keys', '{"group":"g","after":"1"}')).toEqual([400, expect.stringContaining('`next`')])
    expect(await errorOf('nodes', '{')).toEqual([400, 'the body is not JSON'])
    expect(await errorOf('constructor', '{}')).toEqual([404, expect.stringContaining("no view 'constructor'")])
    expect(await errorOf('nodes', ' '.repeat(2 ** 20 + 1))).toEqual([413, expect.any(String)])
  })

  test('for the page needs no token, and gets a policy that allows nothing of other hosts', async () => {
    const response = await fetch(board.url)
    expect(await response.text()).not.toContain(board.token)
    expect(response.headers.get('content-type')).toContain('text/html')
    expect(response.headers.get('content-security-policy')).toMatch(/^default-src 'none'; script-src 'self';/)
  })
})

describe('by default', () => {
  test('actions are refused, and change nothing', async () => {
    const inspector = connect(board)
    await expect(inspector.act('end', { target: { actor: 'ann' } })).rejects.toMatchObject({ code: 'forbidden' })
    expect((await inspector.view('actor', { actor: 'ann' })).actor?.status).toBe('running')
  })

  test('no state shows, in a view or in the log', async () => {
    const inspector = connect(board)
    const [view, lines] = [
      await inspector.view('actor', { actor: 'ann' }),
      await Array.fromAsync(inspector.logs({ follow: false })),
    ]
    expect(view.actor?.state).toEqual({ text: null, truncated: false })
    expect(lines.map(({ text }) => text)).toContain('hello')
    expect(JSON.stringify([view, lines])).not.toContain('1234')
  })
})

test('state is cut at the stated size, and a reply is hidden with it', async () => {
  const showing = await inspect(system, { state: true, maxStateChars: 12 })
  expect((await showing.view('actor', { actor: 'ann' })).actor?.state).toEqual({
    text: '{ balance: 0',
    truncated: true,
  })
  const acting = await inspect(system, { actions: true })
  const { reply } = await acting.act('call', { target: { actor: 'ann' }, handler: 'deposit', args: [{ $bigint: '0' }] })
  expect(reply.text).toBeNull()
})

test("an action is in the program's log, without its values, and its error has no password", async () => {
  const inspector = await inspect(system, { actions: true })
  const failing = inspector.act('call', { target: { actor: 'ann' }, handler: 'fail', args: ['card 4242'] })
  await expect(failing).rejects.toMatchObject({
    code: 'failed',
    message: expect.stringContaining('postgres://…@db/shop'),
  })
  await expect
    .poll(() =>
      logged.filter(({ actor, text }) => actor === 'dashboard' && text.includes('"fail"')).map(({ level }) => level),
    )
    .toEqual(['info', 'warn'])
  const lines = await Array.fromAsync(inspector.logs({ follow: false }))
  expect(lines.slice(-3).map(({ kind }) => kind)).toEqual(['action', 'fault', 'action'])
  expect(JSON.stringify([lines, logged.filter(({ actor }) => actor === 'dashboard')])).not.toMatch(/4242|hunter2/)
})

test('a name in an action cannot send control codes to the log', async () => {
  const inspector = await inspect(system, { actions: true })
  await expect(inspector.act('end', { target: { actor: 'x\u001b[2J\ny' } })).rejects.toMatchObject({
    code: 'not-found',
  })
  await expect.poll(() => logged.at(-1)!.text).toContain("no actor 'x\\u{1b}[2J\\u{a}y' runs")
})

test("an action's line keeps its handler, fencing token and caller, however long a name is", async () => {
  const inspector = await inspect(system, { actions: true })
  const long = 'x'.repeat(2_000)
  await expect(inspector.act('call', { target: { actor: long }, handler: 'close' })).rejects.toThrow('no actor')
  await expect(inspector.act('breakLock', { server: 'locks', lock: long, token: '7' })).rejects.toThrow('no actor')
  await expect
    .poll(() => logged.flatMap(({ text }) => /x… (.*), asked by the program$/.exec(text)?.[1] ?? []))
    .toEqual(['handler="close"', 'fencingToken="7"'])
})

test('the data of a log line has no password, also where state is shown', async () => {
  const inspector = await inspect(system, { state: true })
  const bob = await system.spawn(account, 'postgres://bob:swordfish@db/shop')
  await bob.ask.report('connecting', 1)
  const line = async (): Promise<unknown> =>
    (await Array.fromAsync(inspector.logs({ follow: false }))).find(({ text }) => text === 'connecting')
  await expect.poll(line).toMatchObject({ detail: '{ note: "postgres://…@db/shop" }' })
})

test('options that cannot work are refused, without showing the token', async () => {
  await expect(dashboard(system, { actions: 'yes' as never })).rejects.toThrow('actions is the string')
  await expect(dashboard(system, { action: true } as never)).rejects.toThrow(InvalidCall)
  await expect(dashboard(system, { token: 'short' })).rejects.toThrow(/^dashboard: token must have 16 to/)
  await expect(dashboard(system, { port: board.port })).rejects.toThrow(/cannot listen on 127.0.0.1.*EADDRINUSE/)
  await expect(dashboard({} as never)).rejects.toThrow('must be a system')
})

test('a gateway serves the dashboard beside its doors, with the same checks', async () => {
  const api = gateway(
    system,
    { ann: door(await system.spawn(account), { calls: ['fail'], allow: anyone }) },
    { base: '/api' },
  )
  await expect(dashboard(system, { gateway: api, path: '/ann' })).rejects.toThrow('already serves /ann')
  const mounted = await dashboard(system, { gateway: api, path: '/ops' })
  const about = (host: string, token: string): Promise<Response> =>
    api.fetch(
      new Request(`http://${host}/api/ops/api/views/about`, {
        method: 'POST',
        headers: { authorization: `Bearer ${token}` },
      }),
    )
  expect(await (await about('localhost', mounted.token)).json()).toMatchObject({ node: 'local', allowsActions: false })
  expect((await about('localhost', board.token)).status).toBe(401)
  expect((await about('other.example', mounted.token)).status).toBe(403)
  expect((await api.fetch(new Request('http://localhost/api/ops'))).headers.get('location')).toBe('ops/')
  await mounted.close()
  expect((await about('localhost', mounted.token)).status).toBe(404)
})

test('a body that is cut off is not called too large', async () => {
  const api = gateway(system, {})
  await using mounted = await dashboard(system, { gateway: api })
  const body = new ReadableStream({ pull: stream => stream.error(new Error('gone')) })
  const init = { method: 'POST', headers: { authorization: `Bearer ${mounted.token}` }, body, duplex: 'half' } as const
  const response = await api.fetch(new Request('http://localhost/dashboard/api/views/about', init))
  expect(await response.json()).toEqual({ code: 'bad-request', message: 'the request was cut off' })
})

test('the log forbids compression, which would hold its lines back', async () => {
  const headers = { authorization: `Bearer ${board.token}` }
  const response = await fetch(new URL('api/logs?follow=false', board.url), { headers })
  expect(await response.text()).toContain('hello')
  expect(response.headers.get('cache-control')).toBe('no-store, no-transform')
})

test("a gateway's own refusal is not taken for a dashboard's", async () => {
  const server = createServer(gateway(system, {}).node).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const wrong = connect({ url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`, token: board.token })
  await expect(wrong.view('about')).rejects.toMatchObject({ code: 'unreachable' })
  server.close().closeAllConnections()
})

test('a followed log ends when its gateway or server closes, so that it cannot hold the close up', async () => {
  const api = gateway(system, {})
  await using mounted = await dashboard(system, { gateway: api })
  const init = { headers: { authorization: `Bearer ${mounted.token}` } }
  const server = createServer(api.node).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/dashboard/api/logs`

  const ofServer = await fetch(url, init)
  server.close()
  expect(await ofServer.text()).toMatch(/^:\n\n/)
  server.closeAllConnections()

  const beforeClose = await api.fetch(new Request(url, init))
  await api.close()
  const afterClose = await api.fetch(new Request(url, init))
  expect(await beforeClose.text()).toMatch(/^:\n\n/)
  expect(await afterClose.text()).toBe(':\n\n')
})

describe('the command line', () => {
  const folder = join(tmpdir(), `troupe-${process.getuid?.()}`, 'dashboards')
  const ownFile = (): string => join(folder, `${process.pid}-${board.port}.json`)

  test('finds a dashboard while it runs, and it ends with its system', async () => {
    const other = await createSystem({ threads: 0 })
    const { token } = await dashboard(other)
    const found = runningDashboards().find(one => one.token === token)!
    using warn = vi.spyOn(console, 'warn')
    const following = Array.fromAsync(connect(found).logs()).catch((error: unknown) => error)
    expect(await connect(found).view('about')).toMatchObject({ pid: process.pid })
    expect(warn).not.toHaveBeenCalled()
    await other.close()
    expect(runningDashboards()).not.toContainEqual(found)
    expect(await following).toMatchObject({ code: 'unreachable' })
    await expect(connect(found).view('about')).rejects.toMatchObject({ code: 'unreachable' })
    await expect(dashboard(other)).rejects.toThrow(SystemClosed)
  })

  test.skipIf(process.platform !== 'linux')('reads files that only this user can, and removes stale ones', () => {
    expect([statSync(folder).mode & 0o777, statSync(ownFile()).mode & 0o777]).toEqual([0o700, 0o600])
    const name = `${process.pid}-1.json`
    const ofEarlierProcess = {
      ...(JSON.parse(readFileSync(ownFile(), 'utf8')) as object),
      token: 'stale',
      processStart: '1',
    }
    writeFileSync(join(folder, name), JSON.stringify(ofEarlierProcess))
    expect(runningDashboards().map(({ token }) => token)).not.toContain('stale')
    expect(readdirSync(folder)).not.toContain(name)
  })
})
