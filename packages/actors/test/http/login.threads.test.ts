// A login middleware in front of a gateway also guards its WebSocket, in each framework, by a cookie or by a header.
import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { createAdaptorServer } from '@hono/node-server'
import { createSystem } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway, type GatewayOptions } from '@troupe/actors/http'
import express from 'express'
import Fastify from 'fastify'
import { Hono } from 'hono'
import { describe, expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { said, talk, user } from '../fixtures/talk.ts'

async function createApi(options: GatewayOptions = {}) {
  const system = await createSystem({ threads: 0 })
  onTestFinished(() => system.close())
  const room = await system.spawn(talk)
  const open = () => door(room, { reads: ['count', 'who', 'rows'], calls: ['say'], events: { said }, allow: anyone })
  const logged: string[] = []
  system.on('log', ({ text }) => logged.push(text))
  return { room, logged, api: gateway(system, { talk: open(), admin: open() }, { base: '/api', ...options }) }
}
type Api = Awaited<ReturnType<typeof createApi>>['api']
type Login = (header: (name: string) => unknown, path: string) => Promise<boolean>

const frameworks: Record<string, (api: Api, login: Login) => Server | Promise<Server>> = {
  Express(api, login) {
    const app = express().use(express.json(), async (request, response, next) => {
      if (await login(name => request.headers[name], request.path)) next()
      else response.sendStatus(401)
    })
    return createServer(app.use('/api', api.node))
  },
  async Fastify(api, login) {
    const fastify = Fastify()
    await fastify.register(async scope => {
      scope.addHook('preHandler', async (request, reply) => {
        if (!(await login(name => request.headers[name], request.url))) await reply.code(401).send()
      })
      scope.removeAllContentTypeParsers()
      scope.addContentTypeParser('*', (_request, _body, done) => done(null))
      scope.all('/api/*', (request, reply) => api.node(request.raw, reply.hijack().raw))
    })
    await fastify.ready()
    return fastify.server
  },
  Hono(api, login) {
    const app = new Hono()
    app.use(async (c, next) => ((await login(name => c.req.header(name), c.req.path)) ? next() : c.text('', 401)))
    app.all('/api/*', c => api.fetch(c.req.raw))
    return createAdaptorServer({ fetch: app.fetch, overrideGlobalObjects: false }) as Server
  },
}

async function listen(server: Server, api: Api): Promise<string> {
  await once(server.on('upgrade', api.upgrade).listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/api`
}
function dial(url: string, headers: Record<string, string> = {}): WebSocket {
  const socket = new WebSocket(`${url.replace('http', 'ws')}/all.feeds`, 'troupe', { headers })
  onTestFinished(() => socket.on('error', () => {}).terminate())
  return socket
}
/** Resolves with a function that sends a message, and resolves with the first answer to it. */
async function connect(url: string, headers?: Record<string, string>) {
  const socket = dial(url, headers)
  await once(socket, 'open')
  let last = 0
  const request = (message: object): Promise<unknown> =>
    new Promise(resolve => {
      const of = ++last
      socket.on('message', (data: Buffer) => {
        const answer = JSON.parse(data.toString()) as { of?: number }
        if (answer.of === of) resolve(answer)
      })
      socket.send(JSON.stringify({ of, ...message }))
    })
  return Object.assign(request, { socket })
}
const refusalOf = async (socket: WebSocket): Promise<string> => String((await once(socket, 'error'))[0])
const SAY = { path: '/talk/say', args: ['hi'] }

describe.each(Object.entries(frameworks))('%s', (_, mount) => {
  test.each(['cookie', 'authorization'])('a WebSocket opens only with the login in its %s', async name => {
    const { api } = await createApi()
    const url = await listen(await mount(api, async header => header(name) === 'staff'), api)
    expect(await refusalOf(dial(url))).toContain('401')
    expect(await refusalOf(dial(url, { [name]: 'guess', 'troupe-check': 'guess' }))).toContain('401')
    const request = await connect(url, { [name]: 'staff' })
    expect(await request(SAY)).toMatchObject({ event: 'reply' })
    expect(await request({ path: '/talk/count' })).toMatchObject({ data: 1 })
  })

  test('the client can subscribe and call through login middleware with a token, and is refused without one', async () => {
    const { api } = await createApi()
    const url = await listen(await mount(api, async header => header('authorization') === 'staff'), api)
    const page = client<Api>(url, { calls: 'websocket', headers: () => ({ authorization: 'staff' }) })
    const seen: number[] = []
    onTestFinished(page.talk.live('count', count => seen.push(count)))
    await page.talk.ask.say('hi')
    await expect.poll(() => seen.at(-1)).toBe(1)
    const refused = new Promise(problem => client<Api>(url, { problem }).talk.live('count', problem))
    expect(await refused).toMatchObject({ status: 401 })
  })

  test("a call on a WebSocket does not run if middleware guards its door's path", async () => {
    const { api, room } = await createApi()
    const url = await listen(await mount(api, async (_header, path) => !path.startsWith('/api/admin')), api)
    const request = await connect(url)
    expect(await request({ ...SAY, path: '/admin/say' })).toMatchObject({ event: 'problem', data: { status: 401 } })
    expect(await request({ ...SAY, path: '/%61dmin/say' })).toMatchObject({ event: 'problem' })
    expect(await room.ask.count()).toBe(0)
  })
})

test("identify gets a message's token only as the middleware has left it", async () => {
  const { api } = await createApi({ identify: ({ headers }) => user({ name: headers.get('x-user') ?? '' }) })
  const server = createServer((request, response) => {
    const { authorization = 'valid guest' } = request.headers
    request.headers['x-user'] = authorization.slice('valid '.length)
    if (authorization.startsWith('valid ')) api.node(request, response)
    else response.writeHead(403).end()
  })
  const request = await connect(await listen(server, api), { 'x-user': 'root' })
  const who = (headers: object): Promise<unknown> => request({ path: '/talk/who', headers })
  expect(await who({})).toMatchObject({ data: 'guest' })
  expect(await who({ authorization: 'valid ann' })).toMatchObject({ data: 'ann' })
  expect(await who({ authorization: 'false bob' })).toMatchObject({ event: 'problem', data: { status: 403 } })
})

test('a WebSocket ends within feedLifetime, so that a revoked login cannot keep it', async () => {
  const { api } = await createApi({ feedLifetime: 1_000 })
  const request = await connect(await listen(createServer(api.node), api))
  expect((await once(request.socket, 'close'))[0]).toBe(1001)
})

test('an expired WebSocket finishes its streamed reply, and refuses a feed that is requested again', async () => {
  const { api } = await createApi({ feedLifetime: 1_000 })
  const request = await connect(await listen(createServer(api.node), api))
  const seen: unknown[] = []
  request.socket.on('message', (data: Buffer) => seen.push(JSON.parse(data.toString())))
  await request({ path: '/talk/rows', args: [], credit: 1 })
  await expect.poll(() => seen, { timeout: 20_000 }).toContainEqual({ event: 'again', data: 0 })
  expect(await request({ path: '/talk/count' })).toMatchObject({ event: 'problem', data: { status: 401 } })
  request.socket.send('{"of":1,"credit":9}')
  await once(request.socket, 'close')
  expect(seen.at(-1)).toMatchObject({ of: 1, event: 'end' })
})

test('a cookie that middleware renews comes with the handshake', async () => {
  const { api } = await createApi()
  const server = createServer((request, response) => api.node(request, response.setHeader('set-cookie', 'id=2')))
  const [response] = (await once(dial(await listen(server, api)), 'upgrade')) as [IncomingMessage]
  expect(response.headers['set-cookie']).toEqual(['id=2'])
})

test.each([200, 404, 500])(
  'a server that answers upgrades with %i causes one log line that says to pass them to the gateway',
  async status => {
    const { api, logged } = await createApi()
    const server = createServer((_request, response) => response.writeHead(status).end())
    const url = await listen(server, api)
    await refusalOf(dial(url))
    await refusalOf(dial(url))
    expect(logged).toEqual([expect.stringMatching(`GET /api/all.feeds with ${status}.*api.node`)])
  },
)

test('a login that turns a WebSocket away logs nothing', async () => {
  const { api, logged } = await createApi()
  const server = createServer((request, response) => {
    if (request.headers.cookie === 'staff') api.node(request, response)
    else response.writeHead(Number(request.headers.cookie)).end()
  })
  const url = await listen(server, api)
  for (const cookie of ['302', '401', '403', '429']) await refusalOf(dial(url, { cookie }))
  await connect(url, { cookie: 'staff' })
  await refusalOf(dial(url, { cookie: '200' })) // a login page
  expect(logged).toEqual([])
})

test('a call on a WebSocket passes middleware that needs a JSON body', async () => {
  const { api } = await createApi()
  const app = express().use(express.json(), (request, response, next) => {
    if (request.method === 'POST' && request.body === undefined) response.sendStatus(400)
    else next()
  })
  const request = await connect(await listen(createServer(app.use('/api', api.node)), api))
  expect(await request(SAY)).toMatchObject({ event: 'reply' })
})
