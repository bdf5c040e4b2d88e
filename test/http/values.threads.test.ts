// Each value of the corpus goes through messages, the store and every way out of a door. It arrives whole, or as its
// `toJSON()` shows it, or is refused with its path.
import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createSystem, type Refusal, thread } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway, serve } from '@troupe/actors/http'
import { persistent } from '@troupe/actors/persistent'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { afterAll, describe, expect, test } from 'vitest'
import { CORPUS, Money, nest, PATH, payer, shelf, shown, SHOWN_USER } from '../fixtures/value-corpus.ts'

const dataDir = mkdtempSync(join(tmpdir(), 'values-'))
const system = await createSystem({ threads: 1, dataDir })
let log = ''
system.on('log', ({ data }) => (log += `${String(data)}\n`))
const near = await system.spawn(shelf, undefined, { on: thread(0) })
const far = await system.spawn(shelf, undefined, { on: thread(1) })
const calls = [
  'call',
  'bare',
  'emit',
  'refuse',
  'stream',
  'echo',
  'self',
  'pay',
  'loosely',
  'instance',
  'prying',
] as const
const exposed = { reads: ['read', 'cents'], calls, events: { shown }, allow: anyone } as const
const doors = {
  near: door(near, exposed),
  far: door(far, exposed),
  persistent: door((await system.spawn(sharded(persistent(shelf), { name: 'shelves', shards: 1 }))).at('one'), exposed),
  replicated: door(await system.spawn(replicated(shelf, { replicas: 1, durable: false })), {
    calls: ['call'],
    allow: anyone,
  }),
}
const identify = (request: Request) => payer(new Money(Number(request.headers.get('authorization'))))
const api = gateway(system, doors, { identify, limits: { rate: 100_000 } })
const otherApi = gateway(system, doors, { identify, limits: { rate: 100_000 } })
const server = await serve(api, 0)
const remote = client(api)
afterAll(async () => {
  await server.close()
  await system.close()
  rmSync(dataDir, { recursive: true })
})
expect.addEqualityTesters([(a, b) => (a instanceof Money && b instanceof Money ? a.cents === b.cents : undefined)])

function post(path: string, args: unknown[], headers: object = {}, to = api): Promise<Response> {
  const init = {
    method: 'POST',
    body: JSON.stringify(args),
    headers: { 'content-type': 'application/json', ...headers },
  }
  return to.fetch(new Request(`http://localhost/${path}`, init))
}
/** Has the client decode a response. Undefined for a failure. */
async function replyOf(answer: Response): Promise<unknown> {
  return answer.ok ? await client<typeof api>(server.url, { fetch: async () => answer }).near.ask.echo(0) : undefined
}

/** Resolves with the first value of a feed, or with undefined if it fails. */
async function firstOf(follow: (done: (value?: unknown) => void) => () => void): Promise<unknown> {
  const { promise, resolve } = Promise.withResolvers<unknown>()
  return await promise.finally(follow(resolve))
}
/** The second gateway has not seen the call, so its answer comes from what the host has kept. */
async function replayed(at: string, name: string, by = otherApi): Promise<unknown> {
  const headers = { 'idempotency-key': randomUUID() }
  await post(`${at}/call`, [name], headers)
  return await replyOf(await post(`${at}/call`, [name], headers, by))
}

/** Each resolves with what the caller gets, or with undefined if it gets no value. */
const WAYS_OUT: Record<string, (at: 'near' | 'far', name: string) => Promise<unknown>> = {
  json: async (at, name) => await replyOf(await post(`${at}/call`, [name])),
  async msgpack(at, name) {
    const answer = await post(`${at}/call`, [name], { accept: 'application/msgpack' })
    if (!answer.ok) return undefined
    // the client reads no msgpack, so the door translates it
    const init = { method: 'POST', body: await answer.bytes(), headers: { 'content-type': 'application/msgpack' } }
    return await replyOf(await api.fetch(new Request('http://localhost/near/echo', init)))
  },
  webSocket: (at, name) =>
    firstOf(done => {
      const socket = new WebSocket(`${server.url.replace('http', 'ws')}/all.feeds`, 'troupe')
      socket.addEventListener('open', () => socket.send(JSON.stringify({ of: 1, path: `/${at}/call`, args: [name] })))
      socket.addEventListener('message', message => {
        const { of, event, data } = JSON.parse(message.data as string) as Record<string, unknown>
        if (of === 1) done(event === 'reply' ? post('near/echo', [data]).then(replyOf) : undefined)
      })
      return () => socket.close()
    }),
  live: (at, name) =>
    firstOf(done =>
      client(api)
        [at].with({ state: (_, error) => error && done(), problem: () => {} })
        .live('read', done, name),
    ),
  async event(at, name) {
    await remote[at].ask.emit(name)
    return await firstOf(done => client(api)[at].on('shown', done, { past: 1, missed: done }))
  },
  stream: async (at, name) => (await Array.fromAsync(await remote[at].ask.stream(name)).catch(() => []))[0],
  refusal: (at, name) => remote[at].ask.refuse(name).catch((error: Refusal) => error.data),
  replayed: (at, name) => replayed(at, name, api),
}

describe.each(Object.entries(CORPUS))('%s', (name, { value, shown = value, refusedBy }) => {
  async function expectAtCaller(way: string, get: () => Promise<unknown>): Promise<void> {
    log = ''
    expect(await get(), way).toStrictEqual(refusedBy === undefined ? nest(shown) : undefined)
    if (refusedBy !== undefined) await expect.poll(() => log, { message: way }).toContain(PATH)
  }
  const isStorable = refusedBy === undefined || refusedBy === 'door'

  test('in a message', async () => {
    for (const ref of [near, far]) {
      if (refusedBy === 'message') await expect(async () => await ref.ask.echo(nest(value))).rejects.toThrow(PATH)
      else expect(await ref.ask.echo(nest(value))).toStrictEqual(nest(value))
    }
  })
  if (refusedBy === 'message') return

  test('out of a door', async () => {
    for (const at of ['near', 'far'] as const)
      for (const [way, get] of Object.entries(WAYS_OUT)) await expectAtCaller(`${at}, ${way}`, () => get(at, name))
    await expectAtCaller('replicated', () => replayed('replicated', name))
    if (isStorable) await expectAtCaller('persistent', () => replayed('persistent', name))
    expect(await replyOf(await post('near/bare', [name]))).toStrictEqual(refusedBy === undefined ? shown : undefined)
  })
  test('into a door', async () => {
    const echo = async (): Promise<unknown> => await remote.near.ask.echo(nest(value))
    if (refusedBy === undefined) expect(await echo()).toStrictEqual(nest(shown))
    else await expect(echo).rejects.toThrow(/^arguments\[0\]\.list\[0\]: .* cannot be sent as JSON/)
  })
})

test('the store gives each value to the next system', async () => {
  for (const isFirst of [true, false]) {
    await using own = await createSystem({ threads: 0, dataDir: join(dataDir, 'restarted') })
    own.on('fault', () => {})
    const shelves = await own.spawn(sharded(persistent(shelf), { shards: 1 }))
    for (const [name, { value, refusedBy }] of Object.entries(CORPUS)) {
      const { ask } = shelves.at(name)
      if (refusedBy === 'message' || refusedBy === 'store') await expect(ask.keep(name)).rejects.toThrow(PATH)
      else if (isFirst) await ask.keep(name)
      else expect(await ask.kept(), name).toStrictEqual(nest(value))
    }
  }
})

test('a ref does not leave', async () => {
  log = ''
  await expect(remote.far.ask.self()).rejects.toMatchObject({ code: 'fault' })
  await expect.poll(() => log).toContain(`reply${PATH}: an instance of`)
})

test('a schema of the reply does not uncover what toJSON() hides', async () => {
  expect(await remote.far.ask.loosely()).toStrictEqual(nest(SHOWN_USER))
  expect(await remote.far.ask.instance()).toStrictEqual(SHOWN_USER)
  await expect(remote.far.ask.prying()).rejects.toMatchObject({ code: 'fault' })
  await expect.poll(() => log).toContain('as toJSON() shows it')
})

test('callers who differ only in private fields share no answer', async ({ onTestFinished }) => {
  for (const cents of [1, 2]) {
    const headers = { authorization: String(cents) }
    expect(await replyOf(await post('persistent/pay', [], { ...headers, 'idempotency-key': 'same' }))).toBe(cents)
    const live = Promise.withResolvers<number>()
    onTestFinished(client(api, { headers: () => headers }).far.live('cents', live.resolve))
    expect(await live.promise).toBe(cents)
  }
})
