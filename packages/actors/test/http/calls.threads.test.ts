// Calls by plain HTTP, as other programs make them.
import { InvalidCall, type Ref } from '@troupe/actors'
import { anyone, door, gateway, serve } from '@troupe/actors/http'
import { Packr, unpack } from 'msgpackr'
import { describe, expect, test } from 'vitest'
import { room, said, shop } from '../fixtures/doors.ts'
import { json, open, opened } from './open.ts'

const the = open({ origins: ['https://app.example'] })
const call = (path: string, init?: RequestInit): Promise<Response> => fetch(the().url + path, init)
const said204 = { status: 204 }

test('a list is the arguments, anything else the only one, and a schema fills in the rest', async () => {
  expect(await (await call('/shop/take', json(['lamp', 2]))).json()).toEqual({ name: 'lamp', left: 3 })
  expect(await (await call('/shop/take', json('lamp'))).json()).toEqual({ name: 'lamp', left: 2 })
  expect(await call('/shop/nothing', { method: 'POST' })).toMatchObject(said204)
})

test('one Response of the program can refuse all callers', async () => {
  const closed = new Response('members only', { status: 403 })
  const api = await opened(the().system, { identify: () => closed })
  for (let caller = 0; caller < 3; caller++) {
    const answer = await api.fetch(new Request('http://localhost/shop/left'))
    expect([answer.status, await answer.text()]).toEqual([403, 'members only'])
  }
})

test('reads answer GET, with an ETag; what changes something does not', async () => {
  const first = await call('/shop/count?args=3')
  expect(await first.json()).toBe(4)
  expect(first.headers.get('cache-control')).toBe('private, no-cache')
  const etag = first.headers.get('etag')!
  const again = await call('/shop/count?args=3', { headers: { 'if-none-match': etag } })
  expect(again).toMatchObject({ status: 304 })
  expect(await (await call('/shop/find?name=saw&load=1')).json()).toEqual({ name: 'saw', load: 1 })
  expect(await call('/shop/make')).toMatchObject({ status: 405 })
  const head = await call('/shop/left', { method: 'HEAD' })
  expect([head.status, await head.text()]).toEqual([200, ''])
})

test('what JSON has no word for has tags, and msgpack says it by itself', async () => {
  const due = '2026-12-24T08:00:00.000Z'
  const article = { name: 'lamp', count: 1, due: { $date: due } }
  expect(await (await call('/shop/put', json(article))).json()).toEqual(article)
  const headers = { 'content-type': 'application/msgpack', accept: 'application/msgpack' }
  const body = new Packr({ useRecords: false }).pack({ ...article, due: new Date(due) })
  const packed = await call('/shop/put', { method: 'POST', body: new Uint8Array(body), headers })
  expect(unpack(new Uint8Array(await packed.arrayBuffer()))).toEqual({ ...article, due: new Date(due) })
  const values = await call('/shop/values', { headers: { accept: 'application/msgpack' } })
  expect(unpack(new Uint8Array(await values.arrayBuffer()))).toEqual({
    date: new Date(0),
    big: { $bigint: '5' },
    map: { $map: [['a', 1]] },
    bytes: Uint8Array.of(1, 2),
  })
})

test('bytes come and go as they are', async () => {
  const headers = { 'content-type': 'application/octet-stream' }
  expect(await call('/shop/setFile', { method: 'POST', body: Uint8Array.of(1, 2, 3), headers })).toMatchObject(said204)
  const file = await call('/shop/file')
  expect(file.headers.get('content-type')).toBe('application/octet-stream')
  expect(new Uint8Array(await file.arrayBuffer())).toEqual(Uint8Array.of(1, 2, 3))
  const asJson = await call('/shop/file', { headers: { accept: 'application/json' } })
  expect(await asJson.json()).toEqual({ $bytes: 'AQID' })
  expect(await call('/shop/setFile', { method: 'POST', body: new Uint8Array(101), headers })).toMatchObject({
    status: 413,
  })
})

test('a reply that is a channel is a stream', async () => {
  const stream = await call('/shop/rows')
  expect(await stream.text()).toBe('data: 1\n\ndata: 2\n\ndata: 3\n\nevent: end\ndata: true\n\n')
})

test('only what the schema of the reply leaves goes out', async () => {
  expect(await (await call('/shop/secret')).json()).toEqual({ name: 'lamp' })
})

describe('what goes wrong has a status', () => {
  test.each<[string, number, object, RequestInit?]>([
    ['/shop/take', 409, { code: 'sold-out', ran: 'yes', refused: true }, json(['lamp', 100])],
    ['/shop/take', 422, { code: 'invalid-arguments', ran: 'no', issues: [{ path: '0' }] }, json([5])],
    ['/shop/take', 422, { code: 'invalid-arguments' }, json(['a', 1, 2])],
    ['/shop/take', 400, { code: 'bad-request' }, { ...json(0), body: '{"a"' }],
    ['/shop/take', 415, { code: 'unsupported-media-type' }, { method: 'POST', body: 'lamp' }],
    ['/shop/boom', 500, { code: 'fault', ran: 'yes' }, json([])],
    ['/shop/slow', 504, { code: 'expired' }, json([], { prefer: 'wait=0.05' })],
    ['/talk/past', 401, { code: 'unauthorized', ran: 'no' }],
    ['/owner/ban', 403, { code: 'forbidden', ran: 'no' }, json('bob', { authorization: 'bob' })],
    ['/shop/raw', 404, { code: 'not-found' }, json('a')],
    ['/shop/self', 404, { code: 'not-found' }],
    ['/shop/key/left', 404, { code: 'not-found' }],
    ['/shop', 404, { code: 'not-found' }],
    ['/', 404, { code: 'not-found' }],
    ['/shop/%zz', 400, { code: 'bad-request' }],
    ['/__proto__/constructor', 404, { code: 'not-found' }],
    ['/shop/__proto__', 404, { code: 'not-found' }],
    ['/shop/~follow', 404, { code: 'not-found' }, json([])],
  ])('%s %i', async (path, status, problem, init) => {
    const response = await call(path, init)
    expect(response.status).toBe(status)
    expect(response.headers.get('content-type')).toBe('application/problem+json')
    expect(response.headers.get('troupe-offer')).toMatch(/^\w{12}$/)
    const { detail, ...said } = (await response.json()) as { detail: string }
    expect(said).toMatchObject({ status, ...problem })
    expect(detail).not.toMatch(/secret/)
  })
})

test('a call that comes again under its key runs once', async () => {
  const once = json([], { 'idempotency-key': 'a' })
  const made = await Promise.all([call('/shop/make', once), call('/shop/make', once)])
  const [one, two] = await Promise.all(made.map(response => response.json()))
  expect(two).toBe(one)
  expect(await (await call('/shop/make', once)).json()).toBe(one)
  expect(await (await call('/shop/make', json([]))).json()).toBe((one as number) + 1)
  const strange = json([], { 'idempotency-key': 'b', 'troupe-again': '1' })
  expect(await (await call('/shop/make', strange)).json()).toMatchObject({ code: 'in-doubt', ran: 'unknown' })
  expect(await call('/shop/left', strange)).toMatchObject({ status: 200 })
})

test('pages of other origins may call where the gateway says so', async () => {
  const from = (origin: string, more = {}) => call('/shop/left', { headers: { origin, ...more } })
  expect(await from('https://evil.example')).toMatchObject({ status: 403 })
  expect(await from('null')).toMatchObject({ status: 403 })
  const allowed = await from('https://app.example')
  expect(allowed.headers.get('access-control-allow-origin')).toBe('https://app.example')
  expect(await from(the().url)).toMatchObject({ status: 200 })
  const asks = { method: 'OPTIONS', headers: { origin: 'https://app.example', 'access-control-request-headers': 'a' } }
  expect((await call('/shop/left', asks)).headers.get('access-control-allow-headers')).toBe('a')
  expect(await call('/shop/left', { headers: { 'sec-fetch-site': 'cross-site' } })).toMatchObject({ status: 403 })
})

test('it works without a network, below a base', async () => {
  const api = await opened(the().system, { base: '/api' })
  expect(await (await api.fetch(new Request('https://x.example/api/shop/left'))).json()).toBe(5)
  expect(await api.fetch(new Request('https://x.example/apis/shop/left'))).toMatchObject({ status: 404 })
  expect(await api.fetch(new Request('https://x.example/shop/left'))).toMatchObject({ status: 404 })
})

test('what can never work is refused when the door is made', async () => {
  const { system } = the()
  const one = await system.spawn(shop)
  const wrong =
    (options: object, to: Ref<any> = one) =>
    () =>
      door(to, options as never)
  expect(wrong({ calls: ['left'] })).toThrow(/allow says who/)
  expect(wrong({ calls: ['lft'], allow: anyone })).toThrow(/no handler 'lft'/)
  expect(wrong({ calls: ['raw'], allow: anyone })).toThrow(/does not say what it takes/)
  expect(wrong({ reads: ['take'], allow: anyone })).toThrow(/'take' is not readonly/)
  expect(wrong({ reads: ['left'], alow: anyone, allow: anyone })).toThrow(/no option 'alow'/)
  expect(wrong({ reads: ['past'], events: { past: said }, allow: anyone }, await system.spawn(room))).toThrow(/both/)
  expect(() => gateway(system, { one: one as never })).toThrow(InvalidCall)
  expect(wrong({ reads: 'left', allow: anyone })).toThrow(/reads is the string 'left'; it must be an array/)
  expect(wrong({ calls: ['raw'], allow: anyone, unchecked: 'false' })).toThrow(/unchecked .* true or false/)
  expect(wrong({ events: { said: 'said' }, allow: anyone })).toThrow(/events.said .* event\(\)/)
  expect(wrong({ key: () => 'ann', allow: anyone })).toThrow(/key .* user.key/)
})

test.each<[object, RegExp]>([
  [{ identity: () => {} }, /no option 'identity' \(did you mean 'identify'/],
  [{ identify: 'cookie' }, /identify .* a function/],
  [{ base: 'api' }, /base .* a path/],
  [{ feedLifetime: 5 }, /at least 1000 ms/],
  [{ proxies: -1 }, /proxies .* a whole number/],
  [{ origins: 'https://app.example' }, /origins .* an array/],
  [{ origins: ['app.example'] }, /a whole origin/],
  [{ origins: ['https://*.example.com'] }, /without wildcards/],
  [{ limits: { rates: 5 } }, /limits: there is no option 'rates' \(did you mean 'rate'/],
  [{ limits: { body: '1mb' } }, /body .* a number/],
  [{ limits: { rate: Number.NaN } }, /rate is NaN/],
  [{ limits: { feeds: 100 } }, /feeds is 100; it must be two numbers/],
])('gateway() throws for the invalid options %j', (options, message) => {
  expect(() => gateway(the().system, {}, options)).toThrow(message)
})

test('serve refuses a gateway option that is not a gateway', async () => {
  const pending = Promise.resolve(the().api) as never
  await expect(serve({ gateway: pending, fetch: () => new Response() }, 0)).rejects.toThrow(/gateway is a promise/)
})

test('a body that is not UTF-8 is refused, but one with a replacement character is read', async () => {
  const statusOf = async (...name: number[]): Promise<number> => {
    const body = new Uint8Array([...Buffer.from('{"name":"'), ...name, ...Buffer.from('","count":1}')])
    return (await call('/shop/put', { ...json([]), body })).status
  }
  expect([await statusOf(0xff), await statusOf(...Buffer.from('\uFFFD'))]).toEqual([400, 200])
})
