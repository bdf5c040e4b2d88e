// The server that http.ts asks: `troupe` has actors behind a door, `hono` the same handlers by hand, on one thread.
// Both are set as for production, but that one caller may ask as much as it can.
import { serve as listen } from '@hono/node-server'
import { createSystem, identity } from '@troupe/actors'
import { anyone, door, gateway, serve } from '@troupe/actors/http'
import { type Context, Hono } from 'hono'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { computed, count, counter, counters } from './http-server.actors.ts'

const [, , kind, threads, identified] = process.argv
/** True if each request has a login and an Idempotency-Key. */
const isIdentified = identified === 'true'
const user = identity<string>('user')
const sessions = new Map([['ann', user('ann')]])
/** As many as a gateway keeps. */
const MAX_REPLIES = 10_000
const port = kind === 'troupe' ? await ours(Number(threads)) : await byHand()
process.on('disconnect', () => process.exit())
process.send!(port)

async function ours(threads: number): Promise<number> {
  const system = await createSystem({ threads })
  const each = await Promise.all([system.spawn(counter), system.spawn(counter)])
  const all = door(await system.spawn(counters, each), {
    calls: ['add', 'compute'],
    allow: isIdentified ? user : anyone,
  })
  const identify = (request: Request) => sessions.get(request.headers.get('authorization') ?? '')
  const options = { limits: { rate: Infinity }, ...(isIdentified && { identify }) }
  const server = await serve(gateway(system, { counter: all }, options), 0)
  return Number(new URL(server.url).port)
}
async function byHand(): Promise<number> {
  const app = new Hono()
  const replies = new Map<string, number>()
  const addOnce = async (c: Context): Promise<Response> => {
    const caller = sessions.get(c.req.header('authorization') ?? '')
    if (caller === undefined) return c.body(null, 401)
    const key = `${String(caller.who)} ${c.req.header('idempotency-key')}`
    const reply = replies.get(key) ?? count.parse(await c.req.json()) + 1
    if (replies.size === MAX_REPLIES) replies.clear()
    replies.set(key, reply)
    return c.json(reply)
  }
  app.post('/counter/add', isIdentified ? addOnce : async c => c.json(count.parse(await c.req.json()) + 1))
  app.post('/counter/compute', async c => c.json(computed(count.parse(await c.req.json()))))
  const server = listen({ fetch: app.fetch, port: 0, hostname: '127.0.0.1' })
  await once(server, 'listening')
  return (server.address() as AddressInfo).port
}
