// Streamed replies through a gateway: what the caller sees of their end, and what the producer sees of the caller's.
import { createSystem, thread } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway, type GatewayOptions, serve } from '@troupe/actors/http'
import { expect, onTestFinished, test, vi } from 'vitest'
import { WebSocket } from 'ws'
import { agent, Spent } from '../fixtures/club.ts'
import { hearing } from './open.ts'

async function open(threads = 0, options: GatewayOptions = {}) {
  const system = await createSystem({ threads })
  const log = hearing<string>()
  const faults: unknown[] = []
  system.on('log', ({ text }) => log.hear(text))
  system.on('fault', fault => void faults.push(fault))
  const ref = await system.spawn(agent, undefined, { on: thread(threads) })
  const api = gateway(
    system,
    {
      agent: door(ref, {
        calls: ['answer', 'careless', 'hesitate', 'team', 'shared', 'calls', 'subscribe'],
        allow: anyone,
        unchecked: true,
      }),
    },
    options,
  )
  const server = await serve(api, 0)
  onTestFinished(async () => {
    vi.useRealTimers()
    await server.close()
    await system.close()
  })
  const ended = (count: number) => log.until(all => all.filter(text => text === 'ended').length === count)
  return { system, ref, log, api, url: server.url, remote: client<typeof api>(server.url).agent, ended, faults }
}
async function readAll(values: AsyncIterable<number>): Promise<unknown[]> {
  const all: unknown[] = []
  try {
    for await (const value of values) all.push(value)
  } catch (error) {
    all.push(error)
  }
  return all
}

test.for([0, 1])('a caller that leaves ends the producer, and is no fault, with %i threads', async threads => {
  const { remote, ended, faults } = await open(threads)
  for await (const word of await remote.ask.answer(Infinity, 'close')) if (word === 30) break
  await ended(1)
  await (await remote.ask.answer(0, 'wait'))[Symbol.asyncIterator]().return!()
  await ended(2)
  for await (const word of await remote.ask.careless()) if (word === 3) break
  await ended(3)
  const abort = new AbortController()
  const words = await remote.with({ signal: abort.signal }).ask.answer(0, 'wait')
  abort.abort()
  expect(await readAll(words)).toMatchObject([{ code: 'aborted' }])
  await ended(4)
  expect(await remote.ask.calls()).toBe(1)
  expect(faults).toEqual([])
})

test('a caller that leaves before the handler has replied ends the producer, too', async () => {
  const { system, ref, log, api, ended } = await open()
  const gate = system.channel<void>()
  await ref.ask.setGate(gate.receiver)
  const abort = new AbortController()
  const call = client(api).agent.with({ signal: abort.signal, deadline: 30_000 }).ask.hesitate()
  await log.until(all => all.includes('hesitating'))
  abort.abort()
  await gate.send()
  await expect(call).rejects.toMatchObject({ code: 'aborted' })
  await ended(1)
})

test('a refusal arrives behind the values, and any other error stays inside', async () => {
  const { remote } = await open()
  const refused = await readAll(await remote.ask.answer(2, 'fail'))
  expect(refused).toMatchObject([0, 1, { data: { words: 2 } }])
  expect(Spent.is(refused[2])).toBe(true)
  const failed = await readAll(await remote.ask.answer(2, 'throw'))
  expect(failed).toMatchObject([0, 1, { code: 'fault', status: 500 }])
  expect(String(failed[2])).not.toContain('secret')
})

test("one producer's fault fails the stream, ends the others, and lets their owner close it", async () => {
  const { remote, log, faults } = await open(1)
  expect(await readAll(await remote.ask.team())).toMatchObject([{ code: 'fault' }])
  await log.until(all => all.includes('closed'))
  expect(faults).toHaveLength(1)
})

test('a channel that was made in `started` outlives its readers', async () => {
  const { remote } = await open()
  let last = -1
  for (let n = 0; n < 3; n++) {
    const words = (await remote.ask.shared())[Symbol.asyncIterator]()
    const word = (await words.next()).value as number
    expect(word).toBeGreaterThan(last)
    last = word
    await words.return!()
  }
})

test('a quiet stream has heartbeats, and tells compression to leave it alone', async () => {
  const { api } = await open()
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  const init = { method: 'POST', body: '[0,"wait"]', headers: { 'content-type': 'application/json' } }
  const response = await api.fetch(new Request('http://localhost/agent/answer', init))
  expect(response.headers.get('cache-control')).toContain('no-transform')
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader()
  await vi.advanceTimersByTimeAsync(30_000)
  expect([(await reader.read()).value, (await reader.read()).value]).toEqual([':\n\n', ':\n\n'])
  await reader.cancel()
})

test('over a WebSocket, a long stream arrives whole, and closing ends the producer', async () => {
  const { url, ended } = await open()
  const socket = new WebSocket(`${url.replace('http', 'ws')}/all.feeds`, 'troupe')
  const messages = hearing<{ of?: number; event?: string }>()
  socket.on('message', data => messages.hear(JSON.parse((data as Buffer).toString()) as object))
  await messages.until(all => all.length === 1)
  socket.send(JSON.stringify({ of: 1, path: '/agent/answer', args: [1, 'wait'] }))
  socket.send(JSON.stringify({ of: 2, path: '/agent/answer', args: [1_000, 'close', 1_000] }))
  await messages.until(all => all.at(-1)!.event === 'end')
  expect(messages.heard.filter(({ of }) => of === 2)).toHaveLength(1_001)
  socket.close()
  await ended(2)
})

test.for([0, 1])('a stream that is returned after the deadline ends its producer, with %i threads', async threads => {
  const { system, ref, remote, log, ended, faults } = await open(threads)
  const gate = system.channel<void>()
  await ref.ask.setGate(gate.receiver)
  // on a busy machine, a call may expire before its handler has begun
  while (!log.heard.includes('hesitating')) {
    await expect(remote.with({ deadline: 200 }).ask.hesitate()).rejects.toMatchObject({ code: 'expired' })
  }
  await gate.send()
  await ended(1)
  expect(faults).toEqual([])
})

test.for([
  [0, 'restart'],
  [1, 'restart'],
  [1, 'stop'],
] as const)('with %i threads, a %s fails the streams whose senders were in the state', async ([threads, how]) => {
  const { ref, remote } = await open(threads)
  const words = await remote.ask.subscribe()
  if (how === 'stop') await ref.stop()
  else ref.tell.crash()
  expect(await readAll(words)).toMatchObject([0, { code: 'stopped', ran: 'yes' }])
})

test('an actor that stops itself fails no stream, as it may have handed its senders on', async () => {
  const { ref, remote } = await open()
  const words = await remote.ask.subscribe()
  const [first] = await ref.ask.resign()
  await ref.stop()
  await first!.out.send(1)
  first!.out.close()
  expect(await readAll(words)).toEqual([0, 1])
})

const endless = (): Request =>
  new Request('http://localhost/agent/answer', {
    method: 'POST',
    body: '[1e9,"close"]',
    headers: { 'content-type': 'application/json' },
  })

test('a caller that stops reading is cut off after a minute, and one that reads slowly is not', async () => {
  const { api, log, ended } = await open()
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  const reader = (await api.fetch(endless())).body!.getReader()
  for (let n = 0; n < 3; n++) {
    await vi.advanceTimersByTimeAsync(50_000)
    await reader.read()
  }
  expect(log.heard).toEqual([])
  await vi.advanceTimersByTimeAsync(61_000)
  await expect(reader.read()).rejects.toThrow('cut off')
  await ended(1)
})

test('streams beyond the limits are refused and their producers end, until one has ended', async () => {
  const { api, ended } = await open(0, { limits: { streams: [1, 2] } })
  const from = (hostname: string) => api.fetch(endless(), { remoteAddr: { hostname } })
  const first = await from('192.0.2.1')
  expect(await (await from('192.0.2.1')).json()).toMatchObject({ status: 429, ran: 'yes' })
  expect(await from('192.0.2.2')).toMatchObject({ status: 200 })
  expect(await (await from('192.0.2.3')).json()).toMatchObject({ status: 503, code: 'too-many-streams' })
  await ended(2)
  await first.body!.cancel()
  expect(await from('192.0.2.1')).toMatchObject({ status: 200 })
})

test('the repeat of a streamed call says that it has run', async () => {
  const { api } = await open()
  const init = { method: 'POST', headers: { 'idempotency-key': crypto.randomUUID() } }
  const call = () => api.fetch(new Request('http://localhost/agent/subscribe', init))
  await (await call()).body!.cancel()
  expect(await (await call()).json()).toMatchObject({ status: 409, code: 'already-streamed', ran: 'yes' })
})
