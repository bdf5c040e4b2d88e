// A gateway at /api in Express, Fastify and Hono, each with its own kind of middleware on some paths.
import { createServer, type Server } from 'node:http'
import { createAdaptorServer } from '@hono/node-server'
import type { Gateway } from '@troupe/actors/http'
import express from 'express'
import Fastify from 'fastify'
import { Hono } from 'hono'

/** Makes a server whose middleware answers 401 below `paths`, unless the request has this cookie. */
type Mount = (api: Gateway<unknown>, paths: string[], cookie: string) => Server | Promise<Server>

export const frameworks: Record<string, Mount> = {
  Express(api, paths, cookie) {
    const app = express()
    app.use(paths, ({ headers }, response, next) => (headers.cookie === cookie ? next() : response.sendStatus(401)))
    return createServer(app.use('/api', api.node))
  },
  async Fastify(api, paths, cookie) {
    const fastify = Fastify()
    fastify.addHook('onRequest', async ({ url, headers }, reply) => {
      if (paths.some(path => url.startsWith(`${path}/`)) && headers.cookie !== cookie) await reply.code(401).send()
    })
    fastify.removeAllContentTypeParsers()
    fastify.addContentTypeParser('*', (_request, _body, done) => done(null))
    fastify.all('/api/*', (request, reply) => api.node(request.raw, reply.hijack().raw))
    await fastify.ready()
    return fastify.server
  },
  Hono(api, paths, cookie) {
    const app = new Hono()
    // Hono matches the decoded path
    for (const path of paths)
      app.use(`${decodeURI(path)}/*`, async (c, next) => (c.req.header('cookie') === cookie ? next() : c.text('', 401)))
    app.all('/api/*', c => api.fetch(c.req.raw, c.env))
    return createAdaptorServer({ fetch: app.fetch, overrideGlobalObjects: false }) as Server
  },
}
