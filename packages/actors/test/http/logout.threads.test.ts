// What callers still hear after their session is revoked, and what they see while the sessions cannot be read.
import { createSystem } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { door, gateway, type GatewayOptions, serve } from '@troupe/actors/http'
import { expect, onTestFinished, test } from 'vitest'
import { hearing } from '../client/open.ts'
import { agent, club, member, said } from '../fixtures/club.ts'

async function open(options: GatewayOptions = {}) {
  const system = await createSystem({ threads: 0 })
  system.on('log', () => {})
  const rooms = [await system.spawn(club), await system.spawn(club)] as const
  const sessions = { valid: new Set(['ann', 'bob']), isDown: false, afterRead: (): void => {} }
  const identify = ({ headers }: Request) => {
    if (sessions.isDown) return new Response('later', { status: 503 })
    const name = headers.get('authorization') ?? ''
    const isValid = sessions.valid.has(name)
    sessions.afterRead()
    return isValid ? member(name) : undefined
  }
  const doors = {
    a: door(rooms[0], { reads: ['name'], events: { said }, allow: member }),
    b: door(rooms[1], { events: { said }, allow: member }),
    agent: door(await system.spawn(agent), { calls: ['subscribe'], allow: member }),
  }
  const api = gateway(system, doors, { identify, ...options })
  const server = await serve(api, 0)
  const socket = new WebSocket(`${server.url.replace('http', 'ws')}/all.feeds`, 'troupe')
  onTestFinished(async () => {
    socket.close()
    await server.close()
    await system.close()
  })
  const messages = hearing<{ of?: number; event?: string; data?: unknown }>()
  socket.addEventListener('message', ({ data }) => messages.hear(JSON.parse(data as string) as object))
  await messages.until(all => all.length > 0)
  /** Resolves when the gateway has answered. */
  const follow = async (of: number, path: string, authorization: string): Promise<void> => {
    socket.send(JSON.stringify({ of, path, headers: { authorization } }))
    await messages.until(all => all.some(message => message.of === of))
  }
  const revoke = (name: string): void => {
    sessions.valid.delete(name)
    void api.dismiss(member, who => who === name)
  }
  const ann = client<typeof api>(server.url, { headers: () => ({ authorization: 'ann' }) })
  return { rooms, sessions, messages, follow, revoke, ann }
}

test('dismiss ends the feeds and streams of one caller in all rooms', async () => {
  const { rooms, messages, follow, revoke, ann } = await open()
  await follow(1, '/a/said', 'ann')
  await follow(2, '/b/said', 'ann')
  await follow(3, '/b/said', 'bob')
  const words = await ann.agent.ask.subscribe()
  revoke('ann')
  for (const room of rooms) await room.ask.say('secret')
  const heard = await messages.until(all => all.some(({ data }) => data === 'secret'))
  expect(heard.filter(({ data }) => data === 'secret')).toMatchObject([{ of: 3 }])
  expect(heard.filter(({ event }) => event === 'again')).toMatchObject([{ of: 1 }, { of: 2 }])
  await expect(Array.fromAsync(words)).rejects.toThrow(/terminated|cut off/)
})

test('dismiss reaches a feed whose session was read just before', async () => {
  const { sessions, messages, follow, revoke } = await open()
  sessions.afterRead = () => revoke('ann')
  await follow(1, '/a/said', 'ann')
  expect(messages.heard.at(-1)).toMatchObject({ of: 1, event: 'again' })
})

test('without dismiss, a feed ends within feedLifetime', async () => {
  const { messages, follow } = await open({ feedLifetime: 1_000 })
  await follow(1, '/a/said', 'ann')
  expect(await messages.until(all => all.some(({ event }) => event === 'again'))).toContainEqual({
    of: 1,
    event: 'again',
    data: 0,
  })
})

test('a 503 from identify is no logout, for calls and on a WebSocket', async () => {
  const { sessions, messages, follow, ann } = await open()
  sessions.isDown = true
  await follow(1, '/a/said', 'ann')
  const outage = { status: 503, code: 'service-unavailable', ran: 'no' }
  expect(messages.heard.at(-1)).toMatchObject({ event: 'problem', data: outage })
  await expect(ann.a.with({ deadline: 300 }).ask.name()).rejects.toMatchObject(outage)
})
