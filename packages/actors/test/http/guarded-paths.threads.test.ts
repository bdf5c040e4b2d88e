// Middleware on the canonical path of a door, a key or a handler guards it: in each framework, for each spelling of the
// path, and on each transport.
import { once } from 'node:events'
import { createServer, type IncomingMessage, request as httpRequest, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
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

  test('only staff reach a guarded door, key or handler, by any spelling and transport', async () => {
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

  test("a shared stream's own path cannot lead its feeds around the middleware", async () => {
    const port = await start()
    const feeds = JSON.stringify([{ of: 1, path: '/admin/x/read' }])
    const targets = ['/api/x/../all.feeds', '/api//all.feeds', '/%61pi/all.feeds', 'http://127.0.0.1/api/all.feeds']
    for (const target of [...targets, '/api/all.feeds'])
      expect(reached(await send(port, target, { ...JSON_TYPE, 'troupe-carrier': 'a' }, feeds)), target).toBeUndefined()
  })

  test('a page keeps its open feeds when a guarded one is refused', async () => {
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

test('a key with doubled slashes is reached, and guarded, in a server that redirects them as Next.js does', async () => {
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

test("identify gets the user from the middleware of a door's path, on each transport", async () => {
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

  test('passes feeds and other spellings through the handler that it names', async () => {
    const { api } = await createApi({ base: '/api' })
    const app: Hono = hono().all('/api/*', c => api.fetch(c.req.raw, { ...info, fetch: app.fetch }))
    expect(await firstAnswer(await app.fetch(feed('/notes/x/read')))).toBe('x')
    expect(await firstAnswer(await app.fetch(feed('/admin/x/read')))).toBeUndefined()
    expect((await app.request('/api/notes/a%2Fb/read')).status).toBe(401)
    expect(await firstAnswer(await app.request('/api/notes/a%2Fb/read', { headers: STAFF }))).toBe('a/b')
  })

  test('that names no handler refuses shared streams, logs what to write, and redirects other spellings', async () => {
    const { api, logged } = await createApi({ base: '/api' })
    expect((await api.fetch(feed('/admin/x/read'), info)).status).toBe(503)
    await expect.poll(() => logged).toEqual([expect.stringContaining('fetch: handler')])
    const url = 'http://localhost/api/%61dmin/a%2fb/c/read?args=[]'
    const { status, headers } = await api.fetch(new Request(url), info)
    expect([status, new URL(headers.get('location')!, url).href]).toEqual([
      308,
      'http://localhost/api/admin/a/b/c/read?args=[]',
    ])
  })
})
