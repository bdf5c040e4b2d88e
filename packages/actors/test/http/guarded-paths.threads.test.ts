// Middleware on the canonical path of a door, a key or a handler guards it: in each framework, for each spelling of the
// path, and on each transport.
import { once } from 'node:events'
import { createServer, type IncomingMessage, request as httpRequest, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { createAdaptorServer, getRequestListener } from '@hono/node-server'
import { behavior, createSystem, event, takes } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway, type GatewayOptions } from '@troupe/actors/http'
import express from 'express'
import Fastify from 'fastify'
import { Hono } from 'hono'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { WebSocket } from 'ws'
import { z } from 'zod'
import { routed } from '../fixtures/routers.ts'
import { user } from '../fixtures/talk.ts'

const changed = event<string>('changed')
export const note = behavior(import.meta, {
  name: 'guarded-note',
  state: () => ({}),
  handlers: {
    read: ctx => `key ${String(ctx.key)}`,
    secret: ctx => `key ${String(ctx.key)}`,
    who: ctx => user.maybe(ctx)?.name ?? 'nobody',
    put: takes(z.instanceof(Uint8Array), (ctx, _file) => `key ${String(ctx.key)}`),
  },
  options: { read: { readonly: true }, secret: { readonly: true }, who: { readonly: true } },
})

async function createApi(options: GatewayOptions) {
  const system = await createSystem({ threads: 0 })
  onTestFinished(() => system.close())
  const logged: string[] = []
  system.on('log', ({ text }) => logged.push(text))
  const notes = await system.spawn(routed(note, 'notes', [0]))
  const open = () =>
    door(notes, { reads: ['read', 'secret', 'who'], calls: ['put'], events: { changed }, allow: anyone })
  return { logged, api: gateway(system, { notes: open(), admin: open() }, { limits: { rate: 100_000 }, ...options }) }
}
type Api = Awaited<ReturnType<typeof createApi>>['api']

/** The paths on which the middleware is mounted: a door, three keys, and a handler. */
const GUARDED = ['/api/admin', '/api/notes/ann', '/api/notes/b%C3%B6%40x', '/api/notes/a/b', '/api/notes/open/secret']
const isGuarded = (url: string): boolean => GUARDED.some(path => `${url.split('?')[0]}/`.startsWith(`${path}/`))
const STAFF = { cookie: 'staff' }

function hono(): Hono {
  const app = new Hono()
  for (const path of GUARDED)
    app.use(`${decodeURI(path)}/*`, async (c, next) => (c.req.header('cookie') === 'staff' ? next() : c.text('', 401)))
  return app
}
const serveHono = (app: Hono): Server =>
  createAdaptorServer({ fetch: app.fetch, overrideGlobalObjects: false }) as Server
const guardedBy = (next: Api['node']): Server =>
  createServer((request, response) => {
    if (isGuarded(request.url!) && request.headers.cookie !== 'staff') response.writeHead(401).end()
    else next(request, response)
  })

/** Each framework with the gateway's `base`, which is empty if the framework strips the prefix. */
const frameworks: [name: string, base: string, mount: (api: Api) => Server | Promise<Server>][] = [
  [
    'Express',
    '/api',
    api => {
      const app = express().use(express.json())
      app.use(GUARDED, (request, response, next) =>
        request.headers.cookie === 'staff' ? next() : response.sendStatus(401),
      )
      return createServer(app.use('/api', api.node))
    },
  ],
  [
    'Fastify',
    '/api',
    async api => {
      const fastify = Fastify()
      fastify.addHook('onRequest', async ({ url, headers }, reply) => {
        if (isGuarded(url) && headers.cookie !== 'staff') await reply.code(401).send()
      })
      fastify.removeAllContentTypeParsers()
      fastify.addContentTypeParser('*', (_request, _body, done) => done(null))
      fastify.all('/api/*', (request, reply) => api.node(request.raw, reply.hijack().raw))
      await fastify.ready()
      return fastify.server
    },
  ],
  ['Hono', '/api', api => serveHono(hono().all('/api/*', c => api.fetch(c.req.raw, c.env)))],
  [
    'Hono that strips the prefix',
    '',
    api => serveHono(hono().all('/api/*', ({ req }) => api.fetch(new Request(req.url.replace('/api', ''), req.raw)))),
  ],
  [
    'node:http that strips the prefix',
    '',
    api => guardedBy((request, response) => api.node(Object.assign(request, { url: request.url!.slice(4) }), response)),
  ],
  [
    'a handler that gets only a Request with a resolved URL, as in Next.js',
    '/api',
    api => {
      const listener = getRequestListener(request => api.fetch(request), { overrideGlobalObjects: false })
      return guardedBy((request, response) => void listener(request, response))
    },
  ],
]

async function listen(server: Server, api: Api): Promise<number> {
  await once(server.on('upgrade', api.upgrade).listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return (server.address() as AddressInfo).port
}

type Headers = Record<string, string>
/** Sends `target` exactly as it is written. Resolves with the first part of a successful response. */
async function send(port: number, target: string, headers: Headers, body?: string): Promise<string | undefined> {
  const method = body === undefined ? 'GET' : 'POST'
  const request = httpRequest({ host: '127.0.0.1', port, path: target, method, headers, agent: false }).end(body)
  const [response] = (await once(request, 'response')) as [IncomingMessage]
  if (response.statusCode !== 200) return void request.destroy()
  for await (const chunk of response) if (/[^:\s]/.test(String(chunk))) return String(chunk)
  return undefined
}
async function overSocket(port: number, message: object, headers: Headers): Promise<string | undefined> {
  const socket = new WebSocket(`ws://127.0.0.1:${port}/api/all.feeds`, 'troupe', { headers })
  await once(socket, 'message')
  socket.send(JSON.stringify({ of: 1, ...message }))
  const [answer] = (await once(socket, 'message')) as [Buffer]
  socket.terminate()
  return String(answer)
}
const JSON_TYPE = { 'content-type': 'application/json' }

/** Each transport gets a target that ends in `read` or `secret`, and resolves with the first answer. */
type Transport = (port: number, target: string, headers: Headers) => Promise<string | undefined>
const below = (target: string): string => target.replace(/^\/api/, '').replace(/^(?!\/)/, '/')
const renamed = (target: string, name: string): string => target.replace(/read$/, name)
const inStream: Transport = (port, target, headers) =>
  send(port, '/api/all.feeds', { ...headers, ...JSON_TYPE }, JSON.stringify([{ of: 1, path: below(target) }]))
const overHttp: Record<string, Transport> = {
  POST: (port, target, headers) => send(port, target, { ...headers, ...JSON_TYPE }, '[]'),
  GET: (port, target, headers) => send(port, target, headers),
  upload: (port, target, headers) =>
    target.endsWith('read')
      ? send(port, renamed(target, 'put'), { ...headers, 'content-type': 'application/octet-stream' }, 'bytes')
      : send(port, target, headers),
  'live answer': (port, target, headers) => send(port, target, { ...headers, accept: 'text/event-stream' }),
  events: (port, target, headers) => send(port, renamed(target, 'changed'), headers),
  'live answer in a shared stream': inStream,
  'events in a shared stream': (port, target, headers) => inStream(port, renamed(target, 'changed'), headers),
}
const overWebSockets: Record<string, Transport> = {
  'WebSocket call': (port, target, headers) => overSocket(port, { path: below(target), args: [] }, headers),
  'WebSocket live answer': (port, target, headers) => overSocket(port, { path: below(target) }, headers),
  'WebSocket events': (port, target, headers) => overSocket(port, { path: below(renamed(target, 'changed')) }, headers),
}
/** Returns the key of the actor that has answered, `true` for a feed of events, or undefined for a refusal. */
const reached = (answer = ''): string | true | undefined =>
  /"key (.*?)"/.exec(answer)?.[1] ?? (/^id: |"id":/.test(answer) || undefined)

/** Spellings of guarded paths that must work for staff, with the key that they name. */
const VALID: [target: string, key: string][] = [
  ['/api/admin/x/read', 'x'],
  ['/api/%61dmin/x/read', 'x'],
  ['/api/notes/ann/read', 'ann'],
  ['/api/notes/a%6en/read', 'ann'],
  ['/api/notes/b%C3%B6%40x/read', 'bö@x'],
  ['/api/notes/b%c3%b6%40x/read', 'bö@x'],
  ['/api/notes/b%C3%B6@x/read', 'bö@x'],
  ['/api/notes/a%2Fb/read', 'a/b'],
  ['/api/notes/ann%2fx%2F..%2Fy/read', 'ann/x/../y'],
  ['/api/notes/open/%73ecret', 'open'],
]
/** Spellings that some framework or URL parser takes for the door `admin`. */
const DOUBTFUL = [
  '/api//admin/x/read',
  '//api/admin/x/read',
  '/api/admin/x/read/',
  '/api/./admin/x/read',
  '/api/notes/../admin/x/read',
  '/api/notes/%2e%2E/admin/x/read',
  '/api/notes\\..\\admin/x/read',
  '/api\\admin/x/read',
  '/api/admin%2Fx/read',
  '/api/admin;a/x/read',
  '/api/ADMIN/x/read',
  '/%61pi/admin/x/read',
  '/api/%2561dmin/x/read',
  'http://127.0.0.1/api/admin/x/read',
]

describe.each(frameworks)('%s', (_, base, mount) => {
  const start = async (): Promise<number> => {
    const { api } = await createApi({ base })
    return await listen(await mount(api), api)
  }
  // an upgrade does not pass the code that strips the prefix
  const transports = Object.entries({ ...overHttp, ...(base !== '' && overWebSockets) })

  test('only authorized users reach an actor, key or handler that middleware guards, by any spelling of the path and any transport', async () => {
    // Hono prints a line for each stream that its reader leaves
    const printing = vi.spyOn(console, 'error').mockImplementation(() => {})
    onTestFinished(() => printing.mockRestore())
    const port = await start()
    const wrong: string[] = []
    for (const [name, transport] of transports) {
      for (const target of [...VALID.map(([valid]) => valid), ...DOUBTFUL])
        if (reached(await transport(port, target, {}))) wrong.push(`${name}: a visitor reaches ${target}`)
      for (const [target, key] of VALID) {
        const found = reached(await transport(port, target, STAFF))
        if (found !== key && found !== true) wrong.push(`${name}: staff reach ${found} at ${target}`)
      }
      if (!reached(await transport(port, '/api/notes/%61nna:1/read', {}))) wrong.push(`${name}: an open key is refused`)
    }
    expect(wrong).toEqual([])
  })

  test('feeds that share one event stream cannot bypass the middleware of their own paths', async () => {
    const port = await start()
    const feeds = JSON.stringify([{ of: 1, path: '/admin/x/read' }])
    const targets = ['/api/x/../all.feeds', '/api//all.feeds', '/%61pi/all.feeds', 'http://127.0.0.1/api/all.feeds']
    for (const target of [...targets, '/api/all.feeds'])
      expect(reached(await send(port, target, { ...JSON_TYPE, 'troupe-carrier': 'a' }, feeds)), target).toBeUndefined()
  })

  test('a browser client keeps its open feeds when middleware refuses another of its feeds', async () => {
    const page = client<Api>(`http://127.0.0.1:${await start()}/api`, { problem: () => {} })
    const keys = Array.from({ length: 30 }, (_unused, n) => `ä/${n}@`)
    const seen = new Set<string>()
    for (const key of keys) onTestFinished(page.notes.at(key).live('read', answer => seen.add(answer)))
    const refusal = await new Promise(problem => page.admin.at('x').with({ problem }).live('read', problem))
    expect(refusal).toMatchObject({ status: 401 })
    await expect.poll(() => seen).toEqual(new Set(keys.map(key => `key ${key}`)))
  })
})

test("the client's calls pass the middleware once, whatever their keys", async () => {
  const { api } = await createApi({ base: '/api' })
  let count = 0
  const server = createServer((request, response) => (count++, api.node(request, response)))
  const page = client<Api>(`http://127.0.0.1:${await listen(server, api)}/api`)
  const keys = ['ann', 'bö@x', '/a//b/', "a b;c\\d:!'()*~", '%61', '.a/...', '😀?#']
  for (const key of keys) expect(await page.notes.at(key).ask.read()).toBe(`key ${key}`)
  expect(count).toBe(keys.length)
})

test('an actor key with double slashes is reached, and checked by middleware, on a server that redirects such paths as Next.js does', async () => {
  const { api } = await createApi({ base: '/api' })
  const server = createServer((request, response) => {
    if (request.url!.includes('//')) response.writeHead(308).end()
    else if (isGuarded(request.url!)) response.writeHead(401).end()
    else api.node(request, response)
  })
  const port = await listen(server, api)
  for (const key of ['/x', 'x/', '/', 'https://x///y'])
    expect(reached(await inStream(port, `/api/notes/${key}/read`, {}))).toBe(key)
  expect(reached(await send(port, '/api/notes/x%2F%2Fy/read', {}))).toBe('x//y')
  expect(reached(await inStream(port, '/api/notes/ann//x/read', {}))).toBeUndefined()
})

test('the identify hook gets the user that middleware sets for the called path, on each transport', async () => {
  const identify = ({ headers }: Request) => user({ name: headers.get('x-user') ?? 'guest' })
  const { api } = await createApi({ base: '/api', identify })
  const app = express().use('/api/admin', ({ headers }, _response, next) => ((headers['x-user'] = 'ann'), next()))
  const port = await listen(createServer(app.use('/api', api.node)), api)
  for (const transport of Object.values({ ...overHttp, ...overWebSockets }))
    expect(await transport(port, '/api/%61dmin/x/who', { 'x-user': 'root' })).toContain('"ann"')

  const socket = new WebSocket(`ws://127.0.0.1:${port}/api/all.feeds`, 'troupe', { headers: STAFF })
  onTestFinished(() => socket.terminate())
  await once(socket, 'message')
  for (const [of, [name, who]] of [
    ['admin', 'ann'],
    ['notes', 'guest'],
    ['admin', 'ann'],
  ].entries()) {
    socket.send(JSON.stringify({ of, path: `/${name}/x/who` }))
    expect(JSON.parse(String((await once(socket, 'message'))[0]))).toEqual({ of, data: who })
  }
})

describe('a server that is not node:http', () => {
  const feed = (path: string): Request =>
    new Request('http://localhost/api/all.feeds', { method: 'POST', body: JSON.stringify([{ of: 1, path }]) })
  async function firstAnswer(response: Response): Promise<string | true | undefined> {
    for await (const chunk of response.body ?? []) {
      const text = Buffer.from(chunk as Uint8Array).toString()
      if (/[^:\s]/.test(text)) return reached(text)
    }
    return undefined
  }
  const info = { remoteAddr: { hostname: '192.0.2.1' } }

  test('passes feeds and non-canonical paths through the request handler that it provides', async () => {
    const { api } = await createApi({ base: '/api' })
    const app: Hono = hono().all('/api/*', c => api.fetch(c.req.raw, { ...info, fetch: app.fetch }))
    expect(await firstAnswer(await app.fetch(feed('/notes/x/read')))).toBe('x')
    expect(await firstAnswer(await app.fetch(feed('/admin/x/read')))).toBeUndefined()
    expect((await app.request('/api/notes/a%2Fb/read')).status).toBe(401)
    expect(await firstAnswer(await app.request('/api/notes/a%2Fb/read', { headers: STAFF }))).toBe('a/b')
  })

  test('that provides no request handler refuses shared event streams, logs the fix, and redirects non-canonical paths', async () => {
    const { api, logged } = await createApi({ base: '/api' })
    for (const context of [info, undefined]) expect((await api.fetch(feed('/admin/x/read'), context)).status).toBe(503)
    await expect.poll(() => logged).toEqual([expect.stringContaining('fetch: handler')])
    const url = 'http://localhost/api/%61dmin/a%2fb/c/read?args=[]'
    const { status, headers } = await api.fetch(new Request(url), info)
    expect([status, new URL(headers.get('location')!, url).href]).toEqual([
      308,
      'http://localhost/api/admin/a/b/c/read?args=[]&troupe-redirected',
    ])
  })

  test('behind a proxy that decodes paths redirects once, and then logs the fix', async () => {
    const { api, logged } = await createApi({ base: '/api' })
    const proxied = (url: string | URL, context = {}): Promise<Response> =>
      api.fetch(new Request(String(url).replace('%40', '@')), context)
    const url = 'http://localhost/api/notes/a%40b/read'
    const next = new URL((await proxied(url)).headers.get('location')!, url)
    expect((await proxied(next)).status).toBe(400)
    await expect.poll(() => logged).toEqual([expect.stringContaining('fetch: handler')])
    expect(await (await proxied(url, { fetch: api.fetch })).json()).toBe('key a@b')
  })
})

describe('the request that the gateway replays through the middleware to check access', () => {
  const feedsOf = (paths: string[]): string => JSON.stringify(paths.map((path, of) => ({ of, path })))
  const post = (port: number, path: string, body: string, headers: Headers = {}): Promise<Response> =>
    fetch(`http://127.0.0.1:${port}${path}`, { method: 'POST', body, headers: { ...JSON_TYPE, ...headers } })
  const times = <T>(length: number, make: (n: number) => T): T[] => Array.from({ length }, (_, n) => make(n))
  /** Sends the messages at once, and resolves when each has an answer. */
  async function exchange(socket: WebSocket, messages: object[]): Promise<void> {
    let left = messages.length
    const { promise, resolve } = Promise.withResolvers<void>()
    socket.removeAllListeners('message').on('message', (data: Buffer) => {
      left -= String(data).split('"of"').length - 1
      if (left === 0) resolve()
    })
    for (const [of, message] of messages.entries()) socket.send(JSON.stringify({ of, ...message }))
    await promise
  }
  async function dial(port: number): Promise<WebSocket> {
    const socket = new WebSocket(`ws://127.0.0.1:${port}/api/all.feeds`, 'troupe')
    onTestFinished(() => socket.terminate())
    await once(socket, 'message')
    return socket
  }

  test('does not run if middleware drops its header, in node:http or in a new Request', async () => {
    let runs = 0
    const { api } = await createApi({ base: '/api', identify: () => void runs++ })
    const server = createServer((request, response) => {
      delete request.headers['troupe-check']
      api.node(request, response)
    })
    expect((await post(await listen(server, api), '/api/notes/a@b/read', '[]')).status).toBe(200)
    const handler = ({ url, method }: Request): Promise<Response> =>
      api.fetch(new Request(url, { method }), { fetch: handler })
    expect((await handler(new Request('http://localhost/api/notes/a@b/read'))).status).toBe(200)
    expect(runs).toBe(2)
  })

  test('does not run if middleware rewrites it to the path of another actor in a new Request', async () => {
    let runs = 0
    const { api } = await createApi({ base: '/api', identify: () => void runs++ })
    const app = new Hono().all('*', ({ req, env }) =>
      api.fetch(new Request(req.url.replace('/notes/', '/admin/'), { method: req.method }), env),
    )
    const port = await listen(serveHono(app), api)
    expect(reached(await overSocket(port, { path: '/notes/x/read', args: [] }, {}))).toBeUndefined()
    expect(runs).toBe(0)
  })

  test('is not confused with a read that middleware makes of another actor', async () => {
    const { api } = await createApi({ base: '/api' })
    const answers: unknown[] = []
    const handler = async (request: Request): Promise<Response> => {
      answers.push(await (await api.fetch(new Request('http://localhost/api/admin/x/read'))).json())
      return await api.fetch(request, { fetch: handler })
    }
    expect((await handler(new Request('http://localhost/api/notes/a@b/read'))).status).toBe(200)
    expect(answers).toEqual(['key x', 'key x'])
  })

  test('is not cached for a feed that the gateway refuses, and only a few are cached for calls with long keys', async () => {
    setFlagsFromString('--expose-gc')
    const { api } = await createApi({ base: '/api', identify: () => new Response(null, { status: 401 }) })
    const copies: WeakRef<IncomingMessage>[] = []
    const server = createServer((request, response) => (copies.push(new WeakRef(request)), api.node(request, response)))
    const socket = await dial(await listen(server, api))
    const kept = (): number => (runInNewContext('gc()'), copies.filter(copy => copy.deref()).length)
    const feeds = times(60, n => ({ path: `/notes/${'k'.repeat(15_000)}${n}/read` }))
    await exchange(socket, feeds)
    await expect.poll(kept).toBeLessThan(4)
    const calls = feeds.map(feed => ({ ...feed, args: [] }))
    await exchange(socket, calls)
    await expect.poll(kept).toBeLessThan(22)
  })

  test('is made once for all unknown handlers of an actor, and no more often than the limits allow', async () => {
    const { api } = await createApi({ base: '/api', limits: { rate: 20, feeds: [8, 100] } })
    let count = 0
    const server = guardedBy(api.node).prependListener('request', () => count++)
    const port = await listen(server, api)
    const statuses = async (path: (n: number) => string): Promise<string[]> => {
      count = 0
      const text = await (await post(port, '/api/all.feeds', feedsOf(times(100, path)))).text()
      return [...new Set(text.match(/(?<="status":)\d+/g))].sort()
    }
    expect([await statuses(n => `/notes/${n}/nope`), count]).toEqual([['404', '429'], 2])
    expect([await statuses(n => `/admin/${n}/nope`), count]).toEqual([['401', '429'], 2])
    expect([await statuses(n => `/admin/${n}/read`), count]).toEqual([['401', '429'], 9])
    const feeds = times(500, n => ({ path: `/admin/${n}/read` }))
    await exchange(await dial(port), feeds)
    expect(count).toBeLessThan(150)
  })

  test("passes the Retry-After of the middleware's 429 on to the feed", async () => {
    const { api } = await createApi({ base: '/api' })
    const app = express().use('/api/notes', (_request, response) => response.set('retry-after', '42').sendStatus(429))
    const port = await listen(createServer(app.use('/api', api.node)), api)
    expect(await inStream(port, '/api/notes/x/read', {})).toContain('"retryAfter":42')
  })

  test('cannot be made for an injected request, so a non-canonical path is redirected', async () => {
    const { api } = await createApi({ base: '/api' })
    const app = hono().all('/api/*', c => api.fetch(c.req.raw, c.env))
    const fastify = Fastify().all('/api/*', (request, reply) => api.node(request.raw, reply.hijack().raw))
    const others = ['/api/%6Eotes/x/read', '/api/notes/%78/read', '/api/notes/x/%72ead', '/api/notes/bö@x/read'].map(
      url => [encodeURI(url).replaceAll('%25', '%'), 308] as const,
    )
    for (const [url, status] of [['/api/notes/order%3A17/read', 200] as const, ...others])
      expect([(await app.request(url)).status, (await fastify.inject({ url })).statusCode]).toEqual([status, status])
  })

  test("is not made for a Request that one of the application's routes forwards", async () => {
    const { api } = await createApi({ base: '/api' })
    const url = 'http://localhost/api/notes/ann%40x/read'
    const port = await listen(
      serveHono(
        new Hono().get('*', c => (c.req.path.startsWith('/api') ? c.notFound() : api.fetch(new Request(url), c.env))),
      ),
      api,
    )
    for (const target of ['/me', '/notes/ann@x']) expect(reached(await send(port, target, {}))).toBe('ann@x')
  })

  test('that would wait for its original request is replaced by a redirect, and the log names isCheck', async () => {
    const { api, logged } = await createApi({ base: '/api' })
    let unlocked: Promise<unknown> = Promise.resolve()
    const server = createServer((request, response) => {
      void unlocked.then(() => api.node(request, response))
      unlocked = once(response, 'close')
    })
    const response = await post(await listen(server, api), '/api/notes/order:17/read', '[]')
    expect(await response.json()).toBe('key order:17')
    await expect.poll(() => logged).toEqual([expect.stringContaining('api.isCheck')])
  })

  test.each(['node:http', 'Hono'])('is recognized by isCheck in %s, unlike a forgery or an upgrade', async name => {
    const { api } = await createApi({ base: '/api' })
    const seen: string[] = []
    const see = (request: IncomingMessage | Request): unknown =>
      api.isCheck(request) || seen.push(`${request.method} ${request.url!.replace(/.*\/api/, '')}`)
    const server =
      name === 'Hono'
        ? serveHono(new Hono().all('*', c => (see(c.req.raw), api.fetch(c.req.raw, c.env))))
        : createServer((request, response) => (see(request), api.node(request, response)))
    const port = await listen(server, api)
    expect(reached(await overSocket(port, { path: '/notes/x/read' }, {}))).toBe('x')
    expect(reached(await send(port, '/api/notes/a@b/read', {}))).toBe('a@b')
    expect(await send(port, '/api/notes/x/read', { 'troupe-check': 'forged' })).toBeUndefined()
    expect(seen).toEqual(['GET /all.feeds', 'GET /notes/a@b/read', 'GET /notes/x/read'])
  })
})

test('an actor key in the query appears in the path that identify gets, or is redirected there if middleware cannot check it', async () => {
  const paths: string[] = []
  const { api } = await createApi({ base: '/api', identify: ({ url }) => void paths.push(new URL(url).pathname) })
  for (const key of ['a/../b', '..']) expect(await client(api).notes.at(key).ask.read()).toBe(`key ${key}`)
  expect(paths).toEqual(['/api/notes/a%2F..%2Fb/read', '/api/notes/@../read'])

  for (const key of ['ann', '']) {
    const url = `http://localhost/api/notes/read?troupe-key=${key}`
    const next = new URL((await api.fetch(new Request(url))).headers.get('location')!, url)
    expect(next.pathname).toBe(`/api/notes/${key || '@'}/read`)
    expect(await (await api.fetch(new Request(next))).json()).toBe(`key ${key}`)
  }
  expect((await api.fetch(new Request('http://localhost/api/notes//read'))).status).toBe(404)
})
