// Feeds of a client while servers come and go: what is heard, in which order, and what the page is told of it.
import { client } from '@troupe/actors/client'
import { describe, expect, test } from 'vitest'
import { type Api, clientOf, doorsTo, hearing, open, portOf, proxyTo, served } from './open.ts'

/** A socket is taken once it is known that there is one: from the second request on. */
const ways = ['an event stream', 'a WebSocket'] as const
const wayOf = (way: (typeof ways)[number]) =>
  way === 'a WebSocket' ? {} : { fetch: (url: string, init: RequestInit) => fetch(url, init) }

describe.each(ways)('over %s', way => {
  test('events arrive in order, past ones first, and go on behind the last one when the server is back', async () => {
    const { api, room, system } = await open()
    let server = await served(api)
    const states = hearing<string>()
    const { talk } = clientOf(server, { ...wayOf(way), state: states.hear })
    await talk.ask.say('before')
    const lines = hearing<string>()
    const stop = talk.on('said', lines.hear, { past: 5, missed: () => lines.hear('missed') })
    await lines.until(all => all.length === 1)
    await talk.ask.say('here')
    await lines.until(all => all.length === 2)
    await server.close()
    await states.until(all => all.at(-1) === 'waiting')
    for (const line of ['while', 'it was', 'away']) await room.ask.say(line)
    server = await served(doorsTo(system, room), portOf(server))
    expect(await lines.until(all => all.length === 5)).toEqual(['before', 'here', 'while', 'it was', 'away'])
    expect(states.heard).toEqual(['open', 'waiting', 'open'])
    stop()
  })

  test('more than is kept was said meanwhile: it is told that something is missing', async () => {
    const { api, room, system } = await open()
    const server = await served(api)
    const { talk } = clientOf(server, wayOf(way))
    await talk.ask.count()
    const lines = hearing<string>()
    const stop = talk.on('said', lines.hear, { missed: () => lines.hear('missed') })
    while (lines.heard.length === 0) await talk.ask.say('here')
    await server.close()
    for (let n = 0; n < 300; n++) room.tell.say(`line ${n}`)
    await room.ask.count()
    await served(doorsTo(system, room), portOf(server))
    await lines.until(all => all.includes('missed'))
    await talk.ask.say('after')
    expect(await lines.until(all => all.at(-1) === 'after')).toContain('missed')
    stop()
  })

  test('a live answer comes now, and each time that it is another one', async () => {
    const { api } = await open()
    const { talk } = clientOf(await served(api), wayOf(way))
    await talk.ask.say('one')
    const counts = hearing<number>()
    const stop = talk.live('count', counts.hear)
    await counts.until(all => all.at(-1) === 1)
    await talk.ask.say('two')
    expect(await counts.until(all => all.at(-1) === 2)).toEqual([1, 2])
    stop()
    await talk.ask.say('three')
    const others = hearing<number>()
    talk.with({ signal: AbortSignal.timeout(5_000) }).live('count', others.hear)
    expect(await others.until(all => all.length === 1)).toEqual([3])
    expect(counts.heard).toEqual([1, 2])
  })

  test('thirty feeds take one connection, and come and go without meeting the limit', async () => {
    const { api } = await open()
    const server = await served(api)
    const states = hearing<string>()
    const { talk } = clientOf(server, { ...wayOf(way), state: states.hear })
    await talk.ask.say('one')
    const all = Array.from({ length: 30 }, () => hearing<string>())
    const stops = all.map(({ hear }) => talk.on('said', hear, { past: 1 }))
    await Promise.all(all.map(each => each.until(heard => heard.length > 0)))
    for (let n = 0; n < 3; n++) {
      stops.pop()!()
      const more = hearing<string>()
      stops.unshift(talk.on('said', more.hear, { past: 1 }))
      await more.until(heard => heard.length > 0)
      all.push(more)
    }
    await talk.ask.say('two')
    await Promise.all([...all.slice(0, 27), ...all.slice(30)].map(each => each.until(heard => heard.includes('two'))))
    const [both, first] = [['one', 'two'], ['one']]
    expect(all.map(({ heard }) => heard)).toEqual([
      ...Array(27).fill(both),
      ...Array(3).fill(first),
      ...Array(3).fill(both),
    ])
    expect(states.heard).toEqual(['open'])
    for (const stop of stops) stop()
  })

  test('one that is refused ends, and says why; the others go on', async () => {
    const { api } = await open()
    const states = hearing<string>()
    const { talk, inner } = clientOf(await served(api), { ...wayOf(way), state: states.hear })
    await talk.ask.count()
    const lines = hearing<string>()
    const problems = hearing<Error>()
    const stop = talk.on('said', lines.hear, { past: 9 })
    inner.with({ problem: problems.hear }).on('said', () => {})
    expect(await problems.until(all => all.length > 0)).toMatchObject([{ code: 'unauthorized', status: 401 }])
    expect(states.heard.at(-1)).toBe('refused')
    await talk.ask.say('hello')
    await lines.until(all => all.length === 1)
    stop()
  })

  test('each time that it is asked for, the headers are fresh', async () => {
    const { api, system, room } = await open()
    const server = await served(api)
    let token = 'Bearer ann'
    const { inner } = clientOf(server, { ...wayOf(way), headers: () => ({ authorization: token }) })
    await inner.ask.who()
    const names = hearing<string | undefined>()
    const stop = inner.live('who', names.hear)
    await names.until(all => all.at(-1) === 'ann')
    token = 'Bearer bob'
    await server.close()
    await served(doorsTo(system, room), portOf(server))
    expect(await names.until(all => all.at(-1) === 'bob')).toEqual(['ann', 'bob'])
    stop()
  })

  test('headers that cannot be had are a problem, and asked for again', async () => {
    const { api } = await open()
    let isBroken = false
    const headers = () => {
      if (isBroken) throw new RangeError('no token')
      return {}
    }
    const problems = hearing<Error>()
    const { talk } = clientOf(await served(api), { ...wayOf(way), headers, problem: problems.hear })
    await talk.ask.say('one')
    isBroken = true
    const lines = hearing<string>()
    const stop = talk.on('said', lines.hear, { past: 1 })
    await problems.until(all => all.length > 1)
    isBroken = false
    expect(await lines.until(all => all.length === 1)).toEqual(['one'])
    expect(problems.heard[0]).toBeInstanceOf(RangeError)
    stop()
  })

  test('what a listener throws is a problem, and the feed goes on', async () => {
    const { api } = await open()
    const problems = hearing<Error>()
    const { talk } = clientOf(await served(api), { ...wayOf(way), problem: problems.hear })
    await talk.ask.say('bad')
    const lines = hearing<string>()
    const listen = (line: string): void => {
      if (line === 'bad') throw new RangeError(line)
      lines.hear(line)
    }
    const stop = talk.on('said', listen, { past: 1 })
    await problems.until(all => all.length === 1)
    await talk.ask.say('good')
    expect(await lines.until(all => all.length === 1)).toEqual(['good'])
    stop()
  })
})

test('in the same process it follows as well', async () => {
  const { api, room } = await open()
  const { talk } = client(api)
  const lines = hearing<string>()
  const counts = hearing<number>()
  const stops = [talk.on('said', lines.hear, { past: 9 }), talk.live('count', counts.hear)]
  await counts.until(all => all.length === 1)
  await room.ask.say('hello')
  await lines.until(all => all.length === 1)
  expect(await counts.until(all => all.at(-1) === 1)).toEqual([0, 1])
  for (const stop of stops) stop()
})

test('a server that offers other things by now is a changed one', async () => {
  const { api, system, room } = await open()
  const server = await served(api)
  const changes = hearing<string>()
  const { talk } = clientOf(server, { changed: () => changes.hear('changed') })
  await talk.ask.count()
  await talk.ask.count()
  expect(changes.heard).toEqual([])
  await server.close()
  const { anyone, door, gateway } = await import('@troupe/actors/http')
  const newer = gateway(system, { talk: door(room, { reads: ['count'], allow: anyone }) }, { base: '/api' })
  await served(newer as unknown as Api, portOf(server))
  await talk.ask.count()
  expect(changes.heard).toEqual(['changed'])
})

test('where WebSockets do not come through, feeds do without them', async () => {
  const { api } = await open()
  const { url, seen } = await proxyTo((await served(api)).url, () => undefined)
  const { talk } = client<Api>(url)
  await talk.ask.say('one')
  const lines = hearing<string>()
  const stop = talk.on('said', lines.hear, { past: 1 })
  await lines.until(all => all.length === 1)
  expect(seen).toEqual(expect.arrayContaining(['upgrade', '/api/all.feeds']))
  stop()
})
