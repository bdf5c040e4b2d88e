// What HTTP requires of a server, upgrades that are not the gateway's, and whose an Idempotency-Key is.
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingMessage, request, type Server } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { describe, expect, onTestFinished, test } from 'vitest'
import { json, open, opened } from './open.ts'

const the = open({ origins: ['capacitor://localhost'] })
const call = (path: string, init?: RequestInit): Promise<Response> => fetch(the().url + path, init)
const ANN = { authorization: 'ann' }

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}
const dial = (url: string) => connect({ port: Number(new URL(url).port), host: '127.0.0.1', allowHalfOpen: true })

test('a 405 says what is allowed, a 401 how to authenticate, and a reply what it varies by', async () => {
  expect((await call('/shop/make')).headers.get('allow')).toBe('POST')
  expect((await call('/shop/left', { method: 'PUT' })).headers.get('allow')).toBe('GET, HEAD, POST')
  expect((await call('/talk/said', json([], ANN))).headers.get('allow')).toBe('GET, HEAD')
  expect((await call('/talk/past')).headers.get('www-authenticate')).toBe('Bearer')
  const { headers } = await call('/shop/left', { headers: { origin: 'capacitor://localhost' } })
  expect(headers.get('access-control-allow-origin')).toBe('capacitor://localhost')
  expect(headers.get('vary')).toBe('accept, origin')
})

test('HEAD of a feed ends, and a request line may name the whole URL', async () => {
  const socket = dial(the().url)
  const head = (line: string, more = ''): string =>
    `${line} HTTP/1.1\r\nHost: localhost\r\nAuthorization: ann\r\n${more}\r\n`
  socket.write(head('HEAD /talk/said') + head('GET http://localhost/shop/left', 'Connection: close\r\n'))
  expect((await text(socket)).match(/HTTP\/1.1 \d+/g)).toEqual(['HTTP/1.1 200', 'HTTP/1.1 200'])
  const response = await the().api.fetch(new Request('http://localhost/talk/said', { method: 'HEAD', headers: ANN }))
  expect([response.status, response.body]).toEqual([200, null])
})

test('a Response of identify keeps all its cookies', async () => {
  const headers = ['a=1', 'b=2'].map((cookie): [string, string] => ['set-cookie', cookie])
  const api = await opened(the().system, { identify: () => new Response(null, { status: 403, headers }) })
  const response = await fetch(`${await listen(createServer(api.node))}/shop/left`)
  expect([response.status, response.headers.getSetCookie()]).toEqual([403, ['a=1', 'b=2']])
})

describe('upgrades', () => {
  const H2C = { connection: 'Upgrade, HTTP2-Settings', upgrade: 'h2c', 'http2-settings': 'AAMAAABk' }

  test.each(['serve', 'a mount'])('%s answers an offer of h2c by HTTP/1.1', async how => {
    const { api } = the()
    const url = how === 'serve' ? the().url : await listen(createServer(api.node).on('upgrade', api.upgrade))
    const post = async (path: string, body: string): Promise<string> => {
      const sent = request(url + path, { method: 'POST', headers: { ...H2C, 'content-type': 'application/json' } })
      return await text(((await once(sent.end(body), 'response')) as [IncomingMessage])[0])
    }
    expect(await post('/shop/count', '')).toContain('invalid-arguments')
    expect(await post('/shop/count', '3')).toBe('4')
    expect(await post('/shop/upload', 'x'.repeat(2_000_000))).toBe('2000000')
  })

  test.each(['/socket.io/', '/api/other'])('%s is left to its own listener', async path => {
    const api = await opened(the().system, { base: '/api' })
    const server = createServer(api.node).on('upgrade', api.upgrade)
    server.on('upgrade', (_, socket) => socket.end('HTTP/1.1 418 Mine\r\n\r\n'))
    const sent = request((await listen(server)) + path, { headers: { connection: 'upgrade', upgrade: 'websocket' } })
    expect(await once(sent.end(), 'response')).toMatchObject([{ statusCode: 418 }])
  })

  // an error without a listener would fail the whole run
  test.each(['reset', 'silence'])('a refused socket is closed after a %s', async how => {
    const server = createServer().on('upgrade', the().api.upgrade)
    const socket = dial(await listen(server)).on('error', () => {})
    onTestFinished(() => void socket.destroy())
    const closed = new Promise(resolve => server.on('upgrade', (_, accepted) => accepted.on('close', resolve)))
    const lines = ['GET /all.feeds HTTP/1.1', 'Host: localhost', 'Origin: https://other.example']
    socket.write([...lines, 'Connection: Upgrade', 'Upgrade: websocket', '', ''].join('\r\n'))
    expect(String(await once(socket, 'data'))).toMatch(/^HTTP\/1.1 403/)
    if (how === 'reset') socket.resetAndDestroy()
    await closed
  })
})

describe('an Idempotency-Key', () => {
  async function post(hostname: string, path: string, body: unknown, key: string): Promise<any> {
    const sent = new Request(`http://localhost${path}`, json(body, { 'idempotency-key': key }))
    return await (await the().api.fetch(sent, { remoteAddr: { hostname } })).json()
  }

  test('is refused for other arguments, and still answers the first ones', async () => {
    const put = (name: string) => post('192.0.2.1', '/shop/put', { name, count: 1 }, 'k')
    expect(await put('tea')).toEqual({ name: 'tea', count: 1 })
    expect(await put('milk')).toMatchObject({ status: 422, code: 'idempotency-key-reused', ran: 'no' })
    expect(await put('tea')).toEqual({ name: 'tea', count: 1 })
  })

  test('that others could guess belongs to one address', async () => {
    const first = (await post('192.0.2.1', '/shop/make', [], '1')) as number
    expect(await post('192.0.2.2', '/shop/make', [], '1')).toBe(first + 1)
    expect(await post('192.0.2.1', '/shop/make', [], '1')).toBe(first)
  })

  test.each([randomUUID(), '3221225473-17-2863311530-1431655765'])(
    'that is random follows its caller to another address',
    async key => {
      expect(await post('192.0.2.1', '/shop/make', [], key)).toBe(await post('192.0.2.2', '/shop/make', [], key))
    },
  )
})
