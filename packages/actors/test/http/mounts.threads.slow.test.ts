// Each framework in docs/web/mounts.md, with the real framework and its usual middleware. Next.js is tried in
// test/outside.
import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { buffer } from 'node:stream/consumers'
import fastifyCompress from '@fastify/compress'
import { serve as serveHono } from '@hono/node-server'
import { serve } from '@troupe/actors/http'
import compression from 'compression'
import express from 'express'
import Fastify from 'fastify'
import { Hono } from 'hono'
import { compress } from 'hono/compress'
import { secureHeaders } from 'hono/secure-headers'
import { expect, test } from 'vitest'
import { callOverWebSocket, createApi, expectItWorks, type MountedApi } from './mounted.ts'
import { json } from './open.ts'

interface Mounted {
  readonly url: string
  close(): Promise<unknown>
}
const urlOf = (server: Server): string => `http://127.0.0.1:${(server.address() as AddressInfo).port}`
async function listening(server: Server): Promise<Mounted> {
  if (!server.listening) await once(server, 'listening')
  return { url: urlOf(server), close: () => once(server.close(), 'close') }
}
const listen = (server: Server): Promise<Mounted> => listening(server.listen(0, '127.0.0.1'))

const withExpress =
  (...middleware: express.RequestHandler[]) =>
  (api: MountedApi): Promise<Mounted> => {
    const app = express()
    app.use(...middleware)
    app.use('/api', api.node)
    app.get('/', (_, response) => void response.send('page'))
    return listen(createServer(app).on('upgrade', api.upgrade))
  }

const mounts: Record<string, (api: MountedApi) => Promise<Mounted>> = {
  'serve with pages': api => serve({ gateway: api, fetch: () => new Response('page') }, 0),
  'node:http': api =>
    listen(
      createServer((request, response) =>
        request.url === '/' ? response.end('page') : api.node(request, response),
      ).on('upgrade', api.upgrade),
    ),
  Express: withExpress(compression({ threshold: 0 }), express.json(), express.urlencoded()),
  'Express with express.raw': withExpress(express.raw({ type: '*/*', limit: '1mb' })),
  async Fastify(api) {
    const fastify = Fastify()
    await fastify.register(fastifyCompress)
    await fastify.register(async scope => {
      scope.removeAllContentTypeParsers()
      scope.addContentTypeParser('*', (_request, _body, done) => done(null))
      scope.all('/api/*', (request, reply) => api.node(request.raw, reply.hijack().raw))
    })
    fastify.get('/', async () => 'page')
    fastify.server.on('upgrade', api.upgrade)
    return { url: await fastify.listen({ port: 0, host: '127.0.0.1' }), close: () => fastify.close() }
  },
  Hono(api) {
    const app = new Hono()
    app.use(compress({ threshold: 0 }), secureHeaders())
    app.all('/api/*', c => api.fetch(c.req.raw, c.env))
    app.get('/', c => c.text('page'))
    const server = serveHono({
      fetch: app.fetch,
      port: 0,
      hostname: '127.0.0.1',
      overrideGlobalObjects: false,
    }) as Server
    return listening(server.on('upgrade', api.upgrade))
  },
}

test.each(Object.entries(mounts))(
  '%s: calls, files and feeds work, and the server closes with feeds open',
  async (_, mount) => {
    const { api } = await createApi()
    const server = await mount(api)
    expect(await (await fetch(server.url)).text()).toBe('page')
    await expectItWorks(`${server.url}/api`)
    expect(await callOverWebSocket(`${server.url}/api`)).toBe(3)
    await server.close()
  },
)

const FILE_PART = '--b\r\nContent-Disposition: form-data; name="file"; filename="a"\r\n\r\n'
test.each(Object.entries(mounts).filter(([name]) => !name.includes('raw')))(
  '%s: an answer that comes before the end of the body ends the connection, without a reset',
  async (_, mount) => {
    const server = await mount((await createApi()).api)
    const { host, port } = new URL(server.url)
    for (const [handler, status] of Object.entries({ put: 413, titledStream: 422, peek: 204, missing: 404 })) {
      const socket = connect(Number(port), '127.0.0.1')
      const head = `Host: ${host}\r\nContent-Type: multipart/form-data; boundary=b\r\nContent-Length: 900000`
      socket.write(`POST /api/archive/${handler} HTTP/1.1\r\n${head}\r\n\r\n${FILE_PART}${'x'.repeat(300_000)}`)
      const answer = String(await buffer(socket))
      expect(answer).toMatch(`HTTP/1.1 ${status}`)
      expect(answer).toMatch(/^connection: close/im)
    }
    const short = await fetch(`${server.url}/api/archive/missing`, json([1]))
    expect([short.status, short.headers.get('connection')]).toEqual([404, 'keep-alive'])
    await short.text()
    await server.close()
  },
)

test('a server that is known only by its Request is told not to reuse a connection with half a body', async () => {
  const { api } = await createApi()
  const post = (body: string) => api.fetch(new Request('http://localhost/api/archive/put', { method: 'POST', body }))
  expect((await post('x'.repeat(2_000))).headers.get('connection')).toBe('close')
  expect((await post('x')).headers.get('connection')).toBe(null)
})

test('close() lets a running call finish, and takes no new one', async () => {
  const { api } = await createApi()
  const call = (): Promise<Response> => api.fetch(new Request('http://localhost/api/shop/slow', json([])))
  let isAnswered = false
  const running = call().finally(() => (isAnswered = true))
  await new Promise(resolve => setImmediate(resolve))
  const closed = api.close()
  expect(await (await call()).json()).toMatchObject({ status: 503, ran: 'no' })
  await closed
  expect([isAnswered, await (await running).json()]).toEqual([true, 'slow'])
})

test('a body that other code has read and not kept fails at once, and the log says why', async () => {
  const { system, api } = await createApi()
  const logged: unknown[] = []
  system.on('log', ({ data }) => logged.push((data as Error).message))
  const server = await listen(
    createServer((request, response) => void buffer(request).then(() => api.node(request, response))),
  )
  for (const path of ['shop/take', 'archive/stream']) {
    expect(await fetch(`${server.url}/api/${path}`, json(['lamp']))).toMatchObject({ status: 500 })
    const request = new Request(`http://localhost/api/${path}`, json(['lamp']))
    await request.text()
    expect(await api.fetch(request)).toMatchObject({ status: 500 })
  }
  expect(logged).toEqual(Array.from({ length: 4 }, () => expect.stringContaining('before the body parsers')))
  await server.close()
})
