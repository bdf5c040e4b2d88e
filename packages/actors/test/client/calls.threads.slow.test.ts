// A client's calls, over the network and without it: what arrives, in which order, what becomes of it when something on
// the way fails.
import { client, type ClientOptions, refusal, TroupeError } from '@troupe/actors/client'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { describe, expect, onTestFinished, test } from 'vitest'
import { TooLoud } from '../fixtures/talk.ts'
import { type Api, callers, clientOf, hearing, open, proxyTo, served } from './open.ts'

describe.each(['in the same process', 'over the network'])('%s', where => {
  const remote = async (options: ClientOptions = {}) => {
    const { api } = await open()
    return where === 'over the network' ? clientOf(await served(api), options) : client(api, options)
  }

  test('values arrive as they were, both ways', async () => {
    const { talk } = await remote()
    const value = {
      at: new Date(7),
      big: 2n ** 70n,
      none: [undefined, Number.NaN],
      map: new Map([['a', new Set([1])]]),
    }
    expect(await talk.ask.echo(value)).toEqual(value)
    expect(await talk.ask.echo(Uint8Array.of(1, 2))).toEqual(Uint8Array.of(1, 2))
    expect(await talk.ask.who()).toBeUndefined()
  })

  test('what is told arrives in order, and what is asked behind it', async () => {
    const { talk } = await remote()
    const lines = Array.from({ length: 30 }, (_, n) => `line ${n}`)
    for (const line of lines) talk.tell.say(line)
    expect(await talk.ask.lines()).toEqual(lines)
  })

  test('arguments are taken as they are when they are told', async () => {
    const { talk } = await remote()
    const list = ['as it was']
    const reply = talk.ask.echo(list)
    list[0] = 'changed'
    expect(await reply).toEqual(['as it was'])
  })

  test('a refusal is that of the handler, with its data', async () => {
    const { talk } = await remote()
    const error = await talk.ask.say('much too loud for this room').catch((error: unknown) => error)
    expect(error).toMatchObject({ code: 'too-loud', data: { limit: 20 }, ran: 'yes', status: 409 })
    expect(TooLoud.is(error) && refusal<{ limit: number }>('too-loud').is(error)).toBe(true)
    expect(String(error)).toBe('Refusal: no more than 20 letters')
  })

  test('wrong arguments are named', async () => {
    const { talk } = await remote()
    const error = await talk.ask.say(5 as never).catch((error: unknown) => error)
    expect(error).toBeInstanceOf(TroupeError)
    expect(error).toMatchObject({
      code: 'invalid-arguments',
      ran: 'no',
      issues: [{ path: expect.any(String) as string }],
    })
  })

  test('a reply that is a stream', async () => {
    const { talk } = await remote()
    const rows: Date[] = []
    for await (const row of await talk.ask.rows()) rows.push(row)
    expect(rows).toEqual([new Date(1), new Date(2), new Date(3)])
  })

  test('a call ends with its deadline, or its signal', async () => {
    const { talk } = await remote()
    expect(await talk.with({ deadline: Infinity }).ask.slow()).toBeDefined()
    await expect(talk.with({ deadline: 50 }).ask.slow()).rejects.toMatchObject({ code: 'expired' })
    const over = new AbortController()
    const call = talk.with({ signal: over.signal }).ask.slow()
    setTimeout(() => over.abort(), 50)
    await expect(call).rejects.toMatchObject({ code: 'aborted', ran: 'unknown' })
    await expect(talk.with({ signal: over.signal }).ask.slow()).rejects.toMatchObject({ code: 'aborted', ran: 'no' })
  })

  test('each request has fresh headers; one that is refused asks for them once more', async () => {
    const tokens = ['Bearer ann', 'Bearer nobody', 'Bearer bob', '', '']
    const { inner } = await remote({ headers: () => ({ Authorization: tokens.shift()! }) })
    expect([await inner.ask.who(), await inner.ask.who()]).toEqual([callers['Bearer ann'], callers['Bearer bob']])
    await expect(inner.ask.who()).rejects.toMatchObject({ code: 'unauthorized', status: 401 })
  })

  test('who is turned away by a response of the program learns what that says', async () => {
    const { talk } = await remote({ headers: () => ({ authorization: 'Bearer mallory' }) })
    const error = await talk.ask.count().catch((error: unknown) => error)
    expect(error).toMatchObject({ code: 'forbidden', message: 'not you', status: 403, ran: 'no' })
  })

  test('a tell that does not arrive is a problem of the client, or of the actor where that has one', async () => {
    const problems = hearing<Error>()
    const own = hearing<Error>()
    const { talk } = await remote({ problem: problems.hear })
    talk.tell.say(5 as never)
    talk.with({ problem: own.hear }).tell.say(6 as never)
    await Promise.all([problems, own].map(each => each.until(all => all.length === 1)))
    expect([...problems.heard, ...own.heard]).toMatchObject(Array(2).fill({ code: 'invalid-arguments', ran: 'no' }))
    talk.tell.say('fine')
    expect(await talk.ask.lines()).toEqual(['fine'])
  })
})

test('more than the gateway takes at once arrives all the same, in order', async () => {
  const { api, room } = await open()
  const { talk } = clientOf(await served(api))
  const lines = Array.from({ length: 260 }, (_, n) => `line ${n}`)
  for (const line of lines) talk.tell.say(line)
  await talk.with({ deadline: 30_000 }).ask.count()
  expect(await room.ask.lines()).toEqual(lines)
})

test('a key that a URL would lose is refused', () => {
  const { room } = client<{ '~doors': any }>('http://localhost') as any
  expect(() => room.at('😀'.slice(0, 1))).toThrow('cannot be part of a URL')
})

test('awaiting a client, or printing it, calls nothing', async () => {
  const { api } = await open()
  const remote = await Promise.resolve(client(api))
  expect([JSON.stringify(remote), String(Object.keys(remote))]).toEqual(['{}', ''])
})

test.for(['lose', 'bad-gateway'] as const)('a call whose answer is lost runs once all the same: %s', async how => {
  const { api, room } = await open()
  const server = await served(api)
  const { url } = await proxyTo(server.url, (_, count) => (count < 3 ? how : undefined))
  const { talk } = client<Api>(url)
  expect(await talk.ask.say('once')).toBe(1)
  expect(await room.ask.lines()).toEqual(['once'])
})

test('one that another gateway may have run is not run again, and the caller learns that nobody knows', async () => {
  const one = await open()
  const other = await open()
  const [first, second] = [await served(one.api), await served(other.api)]
  const { url: before } = await proxyTo(first.url, () => 'lose')
  const { talk } = client<Api>('http://localhost/api', {
    fetch: (url, init) => {
      const isRepeat = new Headers(init.headers).has('troupe-again') || new URL(url).pathname === '/api/'
      return fetch(url.replace('http://localhost/api', isRepeat ? `${second.url}/api` : before), init)
    },
  })
  await expect(talk.ask.say('once')).rejects.toMatchObject({ ran: 'unknown' })
  expect([await one.room.ask.lines(), await other.room.ask.lines()]).toEqual([['once'], []])
})

test('what was never a gateway is said at once', async () => {
  const strange = createServer((_, response) => response.end('<h1>a page</h1>'))
  await new Promise<void>(done => strange.listen(0, '127.0.0.1', done))
  onTestFinished(() => void strange.close())
  const { talk } = client<Api>(`http://127.0.0.1:${(strange.address() as AddressInfo).port}/api`)
  await expect(talk.ask.count()).rejects.toMatchObject({ code: 'not-troupe', ran: 'no' })
})

test('where nobody answers, a call ends with its deadline', async () => {
  const { api } = await open()
  const server = await served(api)
  const { talk } = clientOf(server)
  await talk.ask.count()
  await server.close()
  await expect(talk.with({ deadline: 300 }).ask.say('hello')).rejects.toMatchObject({ code: 'unreachable' })
})
