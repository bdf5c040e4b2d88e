// Calls that are interrupted by a cut, a dismissal or a restart, and what their repeats get.
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { behavior, chunks, createSystem, type SystemOptions, takes, thread } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway, serve } from '@troupe/actors/http'
import { persistent } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { unpack } from 'msgpackr'
import { describe, expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { desk, room, said, textOf, user, vault } from './network-actors.ts'

export const album = behavior(import.meta, {
  name: 'interrupted-album',
  state: () => ({ chunks: 0 }),
  handlers: {
    add: takes(chunks(1_000), async (ctx, parts) => {
      for await (const _ of parts) ctx.state.chunks++
      return ctx.state.chunks
    }),
    tryAdd: takes(chunks(1_000), (_ctx, parts) =>
      Array.fromAsync(parts).then(
        () => 'whole',
        () => 'cut',
      ),
    ),
    size: takes(chunks(1_000), async (_ctx, parts) => (await Array.fromAsync(parts)).length),
  },
  options: { size: { idempotent: true } },
})
export const sleeper = behavior(import.meta, {
  name: 'interrupted-sleeper',
  state: () => ({}),
  handlers: { slow: () => sleep(300) },
  options: { slow: { interleave: true } },
})

async function openSystem(options: SystemOptions = {}) {
  const dataDir = mkdtempSync(join(tmpdir(), 'troupe-interruptions-'))
  const system = await createSystem({ threads: 0, dataDir, ...options })
  onTestFinished(() => system.close().then(() => rmSync(dataDir, { recursive: true })))
  return system
}
/** A body of `count` chunks, `ms` apart, which then ends or breaks. */
function bodyOf(count: number, end: 'whole' | 'cut', ms = 5): ReadableStream<Uint8Array> {
  return new ReadableStream({
    async pull(to) {
      await sleep(count > 0 ? ms : 100)
      if (count-- > 0) to.enqueue(Uint8Array.of(1))
      else if (end === 'whole') to.close()
      else to.error(new Error('reset'))
    },
  })
}

describe.each(['plain', 'persistent'])('an upload to a %s actor', kind => {
  async function open(options?: SystemOptions) {
    const system = await openSystem(options)
    const logged: string[] = []
    system.on('log', ({ text }) => logged.push(text))
    onTestFinished(() => expect(logged).toEqual([]))
    const albums = await system.spawn(sharded(kind === 'plain' ? album : persistent(album)))
    const api = gateway(system, { album: door(albums, { calls: ['add', 'tryAdd', 'size'], allow: anyone }) })
    return async (path: string, body: ReadableStream, more: Record<string, string> = {}): Promise<unknown> => {
      const headers = {
        'content-type': 'application/octet-stream',
        'idempotency-key': '1234567-1234567-1234567-1234567',
        ...more,
      }
      const response = await api.fetch(
        new Request(`http://localhost/album/a/${path}`, { method: 'POST', body, headers, duplex: 'half' }),
      )
      return response.status === 200 ? await response.json() : `status ${response.status}`
    }
  }
  const RETRY = { 'troupe-again': '100' }

  /** What the retry of a cut upload gets. A plain actor has kept the changes of the first attempt. */
  const retried = (reply: unknown): unknown => (kind === 'plain' ? 'status 409' : reply)

  test('runs again after an interruption only if its actor has rolled back the first chunks', async () => {
    const post = await open()
    // The key starts now, so that its handler reads both chunks before the cut.
    await post('size', bodyOf(1, 'whole'), { 'idempotency-key': '2345678-1234567-1234567-1234567' })
    expect(await post('add', bodyOf(2, 'cut'))).toBe('status 409')
    for (let retries = 0; retries < 2; retries++) expect(await post('add', bodyOf(3, 'whole'), RETRY)).toBe(retried(3))
    expect(await post('add', bodyOf(3, 'whole'))).toBe(retried(3))
    const total = await post('add', bodyOf(1, 'whole'), { 'idempotency-key': '7654321-1234567-1234567-1234567' })
    expect(total).toBe(kind === 'plain' ? 3 : 4)
  })
  test('runs again after an interruption if its handler is idempotent', async () => {
    const post = await open()
    expect(await post('size', bodyOf(2, 'cut'))).toBe('status 409')
    expect(await post('size', bodyOf(3, 'whole'), RETRY)).toBe(3)
  })
  test('that is retried does not get the reply of a handler that has caught the interruption', async () => {
    const post = await open()
    expect(await post('tryAdd', bodyOf(2, 'cut'))).toBe('cut')
    expect(await post('tryAdd', bodyOf(3, 'whole'), RETRY)).toBe(retried('whole'))
  })
  test('an upload is confirmed as a tell only when it is whole', async () => {
    const post = await open()
    expect(await post('tryAdd?tell', bodyOf(2, 'cut'))).toBe('status 400')
    expect(await post('tryAdd?tell', bodyOf(3, 'whole'), RETRY)).toBe(retried('status 202'))
  })
  test('an upload may outlast turnLimit while chunks come', async () => {
    const post = await open({ turnLimit: 1_000 })
    expect(await post('add', bodyOf(26, 'whole', 50))).toBe(26)
  })
})

test('a call that is repeated under its idempotency key gets the first reply in the format that it accepts', async () => {
  const system = await openSystem()
  const ref = await system.spawn(desk)
  const api = gateway(system, { desk: door(ref, { calls: ['ticket'], allow: anyone }) })
  const decoders: Record<string, (body: Buffer) => unknown> = {
    'application/json': body => Buffer.from((JSON.parse(body.toString()) as { $bytes: string }).$bytes, 'base64'),
    'application/msgpack': body => unpack(body),
    'application/octet-stream': body => body,
  }
  const types = Object.keys(decoders)
  for (const first of types)
    for (const accept of [first, ...types]) {
      const headers = { accept, 'content-type': 'application/json', 'idempotency-key': first }
      const response = await api.fetch(
        new Request('http://localhost/desk/ticket', { method: 'POST', body: '"pdf"', headers }),
        { remoteAddr: { hostname: '192.0.2.1' } },
      )
      expect(response.headers.get('content-type')).toBe(accept)
      expect(String(decoders[accept]!(Buffer.from(await response.bytes())))).toBe('pdf')
    }
  expect(await ref.ask.ran()).toHaveLength(3)
})

test.each(['plain', 'sharded', 'persistent'])(
  'dismiss drops the writes that wait for a %s actor on another thread, and only those of its users',
  async kind => {
    const system = await openSystem({ threads: 1 })
    const group = await system.spawn(sharded(kind === 'persistent' ? persistent(vault) : vault))
    const ref = kind === 'plain' ? await system.spawn(vault, undefined, { on: thread(1) }) : group.at('a')
    const api = gateway(
      system,
      { vault: door(ref, { calls: ['write'], allow: user }) },
      { identify: ({ headers }) => user(headers.get('authorization')!) },
    )
    const release = system.channel<never>()
    ref.tell.block(release.receiver)
    const write = async (authorization: string): Promise<number> => {
      const headers = { authorization, 'idempotency-key': 'a' }
      return (await api.fetch(new Request('http://localhost/vault/write', { method: 'POST', headers }))).status
    }
    const statuses = Promise.all([write('ann'), write('bob')])
    await expect.poll(() => Reflect.get(api, 'waiting')).toBe(2)
    void api.dismiss(user, name => name === 'ann')
    release.close()
    expect([await statuses, await ref.ask.ran()]).toEqual([[401, 200], ['bob']])
  },
)

test.each([
  { isRevoked: false, outcome: 'whole' },
  { isRevoked: true, outcome: 'unauthorized' },
])('the client repeats a dismissed upload, and identify decides again: %o', async ({ isRevoked, outcome }) => {
  const system = await openSystem()
  const ref = await system.spawn(desk)
  let attempts = 0
  const api = gateway(
    system,
    { desk: door(ref, { calls: ['add'], allow: user }) },
    { identify: () => (isRevoked && attempts > 1 ? undefined : user('ann')) },
  )
  const remote = client<typeof api>('http://localhost', {
    fetch: (url, init) =>
      api.fetch(new Request(url, ++attempts > 1 ? init : { ...init, body: bodyOf(Infinity, 'cut') })),
  })
  const added = remote.desk.ask.add(new Blob(['file']), 'a')
  await expect.poll(() => Reflect.get(api, 'waiting')).toBe(1)
  void api.dismiss(user, () => true)
  expect(
    await added.then(
      () => 'whole',
      (error: { code: string }) => error.code,
    ),
  ).toBe(outcome)
  expect(await ref.ask.ran()).toEqual(isRevoked ? [] : ['a'])
})

test('api.dismiss during identify ends the feed of its user, and of no other', async () => {
  const system = await openSystem()
  const identify = ({ headers }: Request) => {
    void api.dismiss(user, name => name === 'ann')
    return user(headers.get('authorization')!)
  }
  const api: {
    dismiss(kind: typeof user, test: (name: string) => boolean): unknown
    fetch(request: Request): Promise<Response>
  } = gateway(system, { room: door(await system.spawn(room, 1), { events: { said }, allow: user }) }, { identify })
  const firstLine = async (authorization: string): Promise<string> => {
    const { body } = await api.fetch(new Request('http://localhost/room/said', { headers: { authorization } }))
    for await (const chunk of body!) return Buffer.from(chunk as Uint8Array).toString()
    return ''
  }
  expect(await firstLine('ann')).toMatch(/^event: again/)
  expect(await firstLine('bob')).toMatch(/^id: /)
})

test('a client that does not join parts gets a long answer as one message, with pings in between', async () => {
  const system = await openSystem()
  const api = gateway(system, { room: door(await system.spawn(room, 200_000), { reads: ['board'], allow: anyone }) })
  const socket = new WebSocket(`${(await serve(api, 0)).url.replace('http', 'ws')}/all.feeds`, 'troupe')
  let pings = 0
  await once(
    socket.on('ping', () => pings++),
    'message',
  )
  socket.send('{"of":1,"path":"/room/board"}')
  expect(JSON.parse(String(await once(socket, 'message').then(([data]) => data)))).toEqual({
    of: 1,
    data: { version: 0, cells: textOf(200_000) },
  })
  expect(pings).toBeGreaterThan(10)
  socket.close()
})

// With its own `fetch`, a client learns as little about a refused connection as a browser does.
test.each([{}, { fetch }])('graceful restarts fail no call to a slow handler, with the options %o', async options => {
  const system = await openSystem()
  const ref = await system.spawn(sleeper)
  const open = () => gateway(system, { album: door(ref, { calls: ['slow'], allow: anyone }) })
  let api = open()
  let server = await serve(api, 0)
  const { url } = server
  const errors: unknown[] = []
  let isOver = false
  const callers = Array.from({ length: 8 }, async () => {
    const remote = client<ReturnType<typeof open>>(url, options).album.with({ deadline: 20_000 })
    while (!isOver) await remote.ask.slow().catch((error: Error) => errors.push(error.message))
  })
  for (let restarts = 0; restarts < 2; restarts++) {
    await expect.poll(() => Reflect.get(api, 'waiting'), { timeout: 20_000 }).toBe(8)
    await server.close()
    server = await serve((api = open()), Number(new URL(url).port))
  }
  isOver = true
  await Promise.all(callers)
  expect(errors).toEqual([])
})
