// The client's option `calls: 'websocket'`, with a real gateway behind a proxy that can lose or delay bytes.
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { createSystem } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway, type GatewayOptions, serve } from '@troupe/actors/http'
import { expect, onTestFinished, test, vi } from 'vitest'
import { said, source, talk, TooLoud, user } from '../fixtures/talk.ts'
import { hearing, portOf } from './open.ts'

async function openProxy(port: number) {
  const webSockets: { page: Socket; server: Socket }[] = []
  const proxy = createServer(page => {
    const server = connect(route.port, '127.0.0.1')
    page.on('data', head => /upgrade: websocket/i.test(String(head)) && webSockets.push({ page, server }))
    page.pipe(server).pipe(page)
    page.on('error', () => {}).on('close', () => server.destroy())
    server.on('error', () => page.destroy())
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void proxy.close())
  const route = { port, webSockets, url: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}` }
  return route
}

async function open(options: GatewayOptions = {}) {
  const system = await createSystem({ threads: 0 })
  onTestFinished(() => system.close())
  const room = await system.spawn(talk)
  const numbers = system.channel<number>({ capacity: 500 })
  const reads = ['lines', 'who', 'rows'] as const
  const doors = {
    talk: door(room, { reads, calls: ['say', 'echo', 'slow'], events: { said }, allow: anyone }),
    admin: door(room, { reads, allow: user.if(({ name }) => name === 'root') }),
    source: door(await system.spawn(source, numbers.receiver), { calls: ['numbers'], allow: user }),
  }
  /** How each call has reached `identify`. */
  const ways: string[] = []
  const identify = ({ method, url, headers }: Request) => {
    if (method === 'POST' && !url.endsWith('all.feeds')) ways.push(headers.get('upgrade') ?? 'http')
    const name = headers.get('authorization')!
    return name === 'eve' ? new Response('not you', { status: 403 }) : user({ name })
  }
  const start = async () => {
    const api = gateway(system, doors, { identify, ...options })
    const server = await serve(api, 0)
    onTestFinished(() => server.close())
    return { api, port: portOf(server) }
  }
  const { api, port } = await start()
  const proxy = await openProxy(port)
  const headers: Record<string, string> = { authorization: 'ann' }
  const page = client<typeof api>(proxy.url, { calls: 'websocket', headers: () => headers, problem: () => {} })
  const events = hearing<string>()
  const stop = page.talk.on('said', events.hear)
  onTestFinished(stop)
  const untilSocket = async (): Promise<void> => {
    await vi.waitUntil(() => page.talk.ask.who().then(() => ways.splice(0).at(-1) === 'websocket'), 20_000)
  }
  await untilSocket()
  return { api, start, room, numbers, page, headers, events, stop, ways, proxy, untilSocket }
}

test('tells keep their order, and asks get values, refusals and statuses, without an HTTP request', async () => {
  const { page, ways } = await open()
  for (const text of 'abcde') page.talk.tell.say(text)
  expect((await page.talk.ask.lines()).join('')).toBe('abcde')
  const value = { at: new Date(1), bytes: Uint8Array.of(1), map: new Map([[1n, undefined]]), text: { $date: 'ü' } }
  expect(await page.talk.ask.echo(value)).toEqual(value)
  await expect(page.talk.ask.say('x'.repeat(21))).rejects.toSatisfy(error => TooLoud.is(error))
  await expect(page.talk.ask.say(1 as never)).rejects.toMatchObject({ issues: [{}], ran: 'no' })
  await expect(page.admin.ask.who()).rejects.toMatchObject({ status: 403 })
  await expect(page.talk.with({ deadline: 200 }).ask.slow()).rejects.toMatchObject({ code: 'expired' })
  expect(new Set(ways)).toEqual(new Set(['websocket']))
})

test('bytes, large arguments and custom headers use HTTP, and the WebSocket stays open', async () => {
  const { page, ways, headers, proxy } = await open({ limits: { body: 3_000 } })
  await page.talk.ask.echo(Uint8Array.of(1))
  await page.talk.ask.echo('€'.repeat(990))
  await page.talk.ask.who()
  headers['x-tenant'] = 'a'
  await page.talk.ask.who()
  expect([ways, proxy.webSockets.length]).toEqual([['http', 'http', 'websocket', 'http'], 1])
})

test('tells over limits.rate are retried, and keep their order', async () => {
  const { page, ways, events } = await open({ limits: { rate: 10 } })
  const texts = Array.from({ length: 35 }, (_, n) => String(n))
  for (const text of texts) page.talk.tell.say(text)
  expect(await events.until(all => all.length === texts.length)).toEqual(texts)
  expect(ways.length).toBeGreaterThan(texts.length)
})

test('a call whose reply is lost with the WebSocket runs once, and gets its reply', async () => {
  const { page, room, proxy, ways } = await open()
  proxy.webSockets[0]!.server.unpipe()
  const reply = page.talk.ask.say('ü')
  await expect.poll(() => room.ask.count()).toBe(1)
  proxy.webSockets[0]!.page.destroy()
  expect([await reply, await room.ask.count(), ways]).toEqual([1, 1, ['websocket', 'http']])
})

test('after a call has timed out on a silent WebSocket, the next one uses HTTP', async () => {
  const { page, proxy } = await open()
  proxy.webSockets[0]!.server.unpipe()
  await expect(page.talk.with({ deadline: 100 }).ask.say('a')).rejects.toMatchObject({
    code: 'expired',
    ran: 'unknown',
  })
  expect(await page.talk.ask.who()).toBe('ann')
  proxy.webSockets[0]!.page.destroy()
})

test.for(['idle', 'busy'])('a call that crosses the close of a gateway runs once at the next: %s', async state => {
  const { api, start, page, room, proxy, ways } = await open()
  proxy.port = (await start()).port
  const aborter = new AbortController()
  if (state === 'busy') await page.source.with({ signal: aborter.signal }).ask.numbers()
  void api.close()
  expect([await page.talk.ask.say('a'), await room.ask.count(), ways.at(-1)]).toEqual([1, 1, 'http'])
  aborter.abort()
})

test('stopping the last feed closes the WebSocket only after its calls have ended', async () => {
  const { page, stop, ways, proxy } = await open()
  const reply = page.talk.ask.slow()
  await expect.poll(() => ways).toHaveLength(1)
  stop()
  expect([await reply, ways]).toEqual([1, ['websocket']])
  await expect.poll(() => proxy.webSockets[0]!.page.destroyed).toBe(true)
})

test('a call with a new token switches the feeds to its caller, and gets the Response of identify', async () => {
  const { page, room, headers, untilSocket } = await open()
  const names = hearing<unknown>()
  onTestFinished(page.talk.live('who', names.hear))
  await names.until(all => all.includes('ann'))
  headers['authorization'] = 'bob'
  expect([await page.talk.ask.say('a'), await room.ask.count()]).toEqual([1, 1])
  await names.until(all => all.includes('bob'))
  await untilSocket()
  headers['authorization'] = 'eve'
  await expect(page.talk.ask.who()).rejects.toMatchObject({ status: 403, message: 'not you' })
})

test('a streamed reply waits for its reader, and delays no other call', async () => {
  const { page, numbers, ways } = await open()
  const values = await page.source.ask.numbers()
  const all = Array.from({ length: 500 }, (_, n) => n)
  for (const n of all) await numbers.send(n)
  expect(await Array.fromAsync(await page.talk.ask.rows())).toEqual([1, 2, 3].map(n => new Date(n)))
  expect(await numbers.receive()).toMatchObject({ value: 64 })
  numbers.close()
  expect(await Array.fromAsync(values)).toEqual(all.toSpliced(64, 1))
  expect(ways).toEqual(['websocket', 'websocket'])
})

test('leaving a streamed reply or aborting it frees its place in limits.streams', async () => {
  const { page, numbers } = await open({ limits: { streams: [1, 1] } })
  await numbers.send(1)
  for await (const _ of await page.source.ask.numbers()) break
  const aborter = new AbortController()
  const values = Array.fromAsync(await page.source.with({ signal: aborter.signal }).ask.numbers())
  aborter.abort()
  await expect(values).rejects.toMatchObject({ code: 'aborted', ran: 'yes' })
  await expect.poll(async () => Array.fromAsync(await page.talk.ask.rows())).toHaveLength(3)
})

test("dismiss cuts off a revoked session's streamed reply, and lets its running call end", async () => {
  const { api, page, ways, headers } = await open()
  const reply = page.talk.ask.slow()
  const values = await page.source.ask.numbers()
  headers['authorization'] = 'eve'
  void api.dismiss(user, () => true)
  await expect(Array.fromAsync(values)).rejects.toMatchObject({ code: 'unreachable' })
  expect([await reply, ways]).toEqual([1, ['websocket', 'websocket']])
})

test('a gateway encodes an event once for all its clients', async () => {
  const { api, room, proxy } = await open()
  const [states, events] = [hearing<string>(), hearing<string>()]
  for (const options of [{}, {}, { fetch }])
    onTestFinished(client<typeof api>(proxy.url, { ...options, state: states.hear }).talk.on('said', events.hear))
  await states.until(all => all.length === 3)
  using stringify = vi.spyOn(JSON, 'stringify')
  await room.ask.say('for everybody')
  await events.until(all => all.length === 3)
  expect(stringify.mock.results.filter(({ value }) => String(value).includes('for everybody'))).toHaveLength(1)
})
