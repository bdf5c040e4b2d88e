// The extreme values of each limit, on each transport.
import { behavior, bytes, createSystem, event, goroutine, type Sender, takes } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway, type GatewayOptions, serve } from '@troupe/actors/http'
import { describe, expect, onTestFinished, test } from 'vitest'
import { z } from 'zod'
import { routed } from '../fixtures/routers.ts'

const said = event<string>('said')
export const words = goroutine(import.meta, 'limits-words', (_ctx, out: Sender<string>) => out.send('word'))
export const room = behavior(import.meta, {
  name: 'limits-room',
  state: () => ({}),
  handlers: {
    say: takes(z.string(), (ctx, text) => (said.emit(ctx, text), text.length)),
    put: takes(bytes(Infinity), (_ctx, file) => file.length),
    words: ctx => ctx.produce(words),
    read: () => 'answer',
  },
  options: { read: { readonly: true } },
})

const ALL = [Infinity, Infinity] as const
const UNLIMITED = {
  body: Infinity,
  rate: Infinity,
  keys: Infinity,
  actors: Infinity,
  feeds: ALL,
  streams: ALL,
  waiting: Infinity,
  idempotencyKeys: Infinity,
}

describe.each(['local', 'http', 'websocket'])('over %s', transport => {
  async function open(options: GatewayOptions) {
    const system = await createSystem({ threads: 0 })
    onTestFinished(() => system.close())
    const rooms = await system.spawn(routed(room, 'rooms', [0]))
    const doors = {
      room: door(rooms, { calls: ['say', 'put', 'words'], reads: ['read'], events: { said }, allow: anyone }),
    }
    const api = gateway(system, doors, options)
    const server = await serve(api, 0)
    onTestFinished(() => server.close())
    const page =
      transport === 'local'
        ? client(api)
        : client<typeof api>(server.url, transport === 'http' ? { fetch } : { calls: 'websocket' })
    const leave = new AbortController()
    onTestFinished(() => leave.abort())
    return page.room.at('a').with({ signal: leave.signal })
  }

  test.each<GatewayOptions>([
    { limits: UNLIMITED, feedLifetime: Infinity },
    { limits: { body: 2 ** 32 + 5, rate: Number.MAX_VALUE }, feedLifetime: 2 ** 32 },
    { limits: { body: 10.5, keys: 1, actors: 1, feeds: [2, 2], streams: [1, 1], waiting: 1 } },
  ])('HTTP calls, uploads, streams and feeds work with the gateway limits %o', async options => {
    const lobby = await open(options)
    expect(await lobby.ask.say('early')).toBe(5)
    expect(await new Promise(done => lobby.on('said', done, { past: Infinity }))).toBe('early')
    expect(await new Promise(done => lobby.live('read', done))).toBe('answer')
    expect(await lobby.with({ deadline: Infinity }).ask.say('late')).toBe(4)
    expect(await lobby.ask.put(new Uint8Array(20))).toBe(20)
    expect(await Array.fromAsync(await lobby.ask.words())).toEqual(['word'])
    const long = await lobby.ask.say('x'.repeat(20)).catch((error: { status: number }) => error.status)
    expect(long).toBe(options.limits!.body! < 20 ? 413 : 20)
  })

  test('a rate limit below one call in two seconds still allows a call', async () => {
    const lobby = await open({ limits: { rate: 0.01 } })
    expect(await lobby.ask.say('a')).toBe(1)
    if (transport !== 'local') await expect(lobby.ask.say('b')).rejects.toMatchObject({ status: 429, retryAfter: 100 })
  })

  test("a client may open over 1,000 feeds if the gateway's limit allows them", async () => {
    const lobby = await open({ limits: UNLIMITED })
    const unsignalled = lobby.with({ signal: undefined as never })
    const answers = Array.from(
      { length: 1_001 },
      () => new Promise(done => onTestFinished(unsignalled.live('read', done))),
    )
    expect(new Set(await Promise.all(answers))).toEqual(new Set(['answer']))
  })
})
