// A client and its gateway while things go wrong around them: logins change, proxies refuse, `identify` fails.
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { createSystem } from '@troupe/actors'
import { client, type ClientOptions } from '@troupe/actors/client'
import { anyone, door, gateway } from '@troupe/actors/http'
import { describe, expect, onTestFinished, test } from 'vitest'
import { club, member, said } from '../fixtures/club.ts'
import { hearing } from './open.ts'

/** What stands between the page and the gateway. Each request has the cookie of its moment, as in a browser. */
interface Between {
  cookie: string
  /** Returns true if it has answered the request itself. */
  proxy?: ((request: IncomingMessage, response: ServerResponse) => boolean) | undefined
  beforeIdentify?: () => void
  streams: number
  sockets: number
}
async function open(options: ClientOptions = {}) {
  const system = await createSystem({ threads: 0 })
  const log: string[] = []
  system.on('log', ({ data }) => void log.push(String(data)))
  const ref = await system.spawn(club)
  const between: Between = { cookie: 'ann', streams: 0, sockets: 0 }
  const doors = {
    open: door(ref, { reads: ['count'], calls: ['add'], events: { said }, allow: anyone }),
    trap: door(ref, { reads: ['count'], events: { said }, enter: 'enterAndGetBanned', allow: member }),
    swept: door(ref, { reads: ['name'], enter: 'sweep', allow: member }),
    own: door(ref, { reads: ['name'], events: { said }, enter: 'enter', allow: member }),
  }
  const identify = ({ headers }: Request) => {
    between.beforeIdentify?.()
    return headers.get('cookie') ? member(headers.get('cookie')!) : undefined
  }
  const api = gateway(system, doors, { base: '/api', identify })
  const server = createServer((request, response) => {
    request.headers.cookie = between.cookie
    if (request.method === 'POST' && request.url === '/api/all.feeds') between.streams++
    if (between.proxy?.(request, response) !== true) api.node(request, response)
  })
  const { upgrade } = api
  server.on('upgrade', (request, socket, head) => {
    request.headers.cookie = between.cookie
    between.sockets++
    upgrade(request, socket, head)
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const closed = new AbortController()
  onTestFinished(async () => {
    closed.abort()
    server.close().closeAllConnections()
    await system.close()
  })
  const problems = hearing<Error>()
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/api`
  const page = client<typeof api>(url, { problem: problems.hear, ...options })
  const { signal } = closed
  const [anybody, own, swept] = [page.open.with({ signal }), page.own.with({ signal }), page.swept.with({ signal })]
  return { ref, between, problems, log, open: anybody, own, swept, trap: page.trap.with({ signal }) }
}
const count = (length: number) => (all: readonly unknown[]) => all.length >= length

test('a page that begins with a feed takes one WebSocket, and keeps it for further feeds', async () => {
  const page = await open()
  const answers = hearing<unknown>()
  page.open.live('count', answers.hear)
  await answers.until(count(1))
  page.own.live('name', answers.hear)
  expect(await answers.until(count(2))).toEqual([0, 'ann'])
  expect(page.between).toMatchObject({ streams: 0, sockets: 1 })
})

describe.each(['a WebSocket', 'an event stream'])('over %s', way => {
  const options: ClientOptions = way === 'a WebSocket' ? {} : { fetch: (url, init) => fetch(url, init) }

  test.for(['', 'ann'])("after a login, a new feed is the new user's: '%s' before", async before => {
    const page = await open(options)
    page.between.cookie = before
    await page.open.ask.count()
    const answers = hearing<unknown>()
    page.open.live('count', answers.hear)
    await answers.until(count(1))
    page.between.cookie = 'bob'
    page.own.live('name', answers.hear)
    expect(await answers.until(count(2))).toEqual([0, 'bob'])
  })

  test('open feeds change with the first call after a login, and end with the first one after a logout', async () => {
    const page = await open(options)
    const names = hearing<string>()
    page.own.live('name', names.hear)
    await names.until(count(1))
    page.between.cookie = 'bob'
    await page.open.ask.count()
    expect(await names.until(count(2))).toEqual(['ann', 'bob'])
    page.between.cookie = ''
    await page.open.ask.count()
    expect(await page.problems.until(count(1))).toMatchObject([{ status: 401 }])
  })

  test('a feed outlasts an `identify` that throws', async () => {
    const page = await open(options)
    const states = hearing<string>()
    page.between.beforeIdentify = () => {
      if (states.heard.length < 2) throw new Error('the database is away')
    }
    page.own.with({ state: states.hear }).live('name', () => {})
    expect(await states.until(count(3))).toEqual(['waiting', 'waiting', 'open'])
  })

  test('many and large past events arrive, and all events of one turn', async () => {
    const page = await open(options)
    await page.ref.ask.say(...Array.from({ length: 60 }, () => 'x'.repeat(20_000)))
    const events = hearing<unknown>()
    for (let n = 0; n < 5; n++) page.open.on('said', events.hear, { past: 60 })
    await events.until(count(300))
    await page.ref.ask.say(...Array.from({ length: 400 }, (_, n) => n))
    await events.until(count(2_300))
    expect(page.problems.heard).toEqual([])
  })
})

test('an event without a form in JSON is missed alone, and the log says why', async () => {
  const page = await open()
  await page.ref.ask.say('before')
  const events = hearing<unknown>()
  page.open.on('said', events.hear, { past: 1, missed: () => events.hear('missed') })
  await events.until(count(1))
  await page.ref.ask.say(new Error('no JSON'), 'same turn')
  expect(await events.until(count(3))).toEqual(['before', 'missed', 'same turn'])
  expect(page.log).toEqual([expect.stringMatching(/'said'.*cannot be sent as JSON/)])
})

test('events of other names do not make a page miss any when it reconnects', async () => {
  const page = await open({ fetch: (url, init) => fetch(url, init) })
  const heard = hearing<unknown>()
  page.open.on('said', heard.hear, { missed: () => heard.hear('missed') })
  page.open.live('count', heard.hear)
  await heard.until(count(1))
  await page.ref.ask.makeNoise(150)
  await page.ref.ask.add()
  await heard.until(count(2))
  page.own.live('name', heard.hear) // opens another stream
  await heard.until(count(3))
  await page.ref.ask.say('hello')
  expect(await heard.until(all => all.includes('hello'))).toEqual([0, 1, 'ann', 'hello'])
})

test.for(['an event', 'a live answer'])('who is banned just after `enter` cannot go on following %s', async what => {
  const page = await open()
  if (what === 'an event') page.trap.on('said', () => {})
  else page.trap.live('count', () => {})
  expect(await page.problems.until(count(1))).toMatchObject([{ code: 'forbidden' }])
})

test('an `enter` that dismisses others lets its caller in', async () => {
  const page = await open()
  const names = hearing<string>()
  page.swept.live('name', names.hear)
  expect(await names.until(count(1))).toEqual(['ann'])
})

test('after a lost answer the client goes on, also where only paths below the base lead to the gateway', async () => {
  const page = await open()
  let requests = 0
  page.between.proxy = (request, response) => {
    if (++requests === 2) return Boolean(request.socket.destroy())
    return request.url === '/api/' && Boolean(response.writeHead(404).end())
  }
  expect([await page.open.ask.count(), await page.open.ask.count()]).toEqual([0, 0])
})

test.for([
  [413, 'content-too-large'],
  [403, 'forbidden'],
  [431, 'bad-request'],
] as const)("a proxy's %i fails the call at once, and it has not run", async ([status, code]) => {
  const page = await open()
  await page.open.ask.count()
  let requests = 0
  page.between.proxy = (_, response) => Boolean(++requests && response.writeHead(status).end())
  await expect(page.open.ask.add()).rejects.toMatchObject({ code, status, ran: 'no' })
  expect(requests).toBe(1)
})

test("a proxy's refusal of a repeat does not say that the call has not run", async () => {
  const page = await open()
  let requests = 0
  page.between.proxy = (_, response) => Boolean(response.writeHead(++requests === 1 ? 502 : 403).end())
  await expect(page.open.ask.add()).rejects.toMatchObject({ status: 403, ran: 'unknown' })
})
