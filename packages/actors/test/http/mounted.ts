// A gateway below /api, and what must hold of it wherever it is mounted and whatever stands in front of it.
import { createSystem, type System } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway, type GatewayOptions } from '@troupe/actors/http'
import { expect, onTestFinished } from 'vitest'
import { room, said, shop, user } from '../fixtures/doors.ts'
import { archive } from '../fixtures/uploads.ts'
import { json } from './open.ts'

export async function createApi(options: GatewayOptions = {}) {
  const system: System = await createSystem({ threads: 0 })
  onTestFinished(() => system.close())
  const doors = {
    shop: door(await system.spawn(shop), {
      reads: ['left', 'rows'],
      calls: ['take', 'put', 'make', 'slow'],
      allow: anyone,
    }),
    talk: door(await system.spawn(room), { calls: ['say'], events: { said }, allow: user }),
    archive: door(await system.spawn(archive), {
      calls: ['put', 'stream', 'titledStream', 'peek'],
      reads: ['files'],
      allow: anyone,
    }),
  }
  // each caller is called by its address
  const api = gateway(system, doors, {
    base: '/api',
    identify: (_, { address }) => user({ name: address ?? '' }),
    ...options,
  })
  return { system, api }
}
export type MountedApi = Awaited<ReturnType<typeof createApi>>['api']

/** `url` ends in /api. Leaves a feed open, which must not keep the server from closing. */
export async function expectItWorks(url: string): Promise<void> {
  const text = async (path: string, init?: RequestInit): Promise<string> => await (await fetch(url + path, init)).text()
  const page = client<MountedApi>(url, { problem: () => {} })
  expect(await page.shop.ask.take('lamp', 2)).toEqual({ name: 'lamp', left: 3 })
  const article = { name: 'lämp', count: 1, due: new Date(5) }
  expect(await page.shop.ask.put(article)).toEqual(article)
  expect(await text('/shop/make', { ...json(0), body: '' })).toBe('1')
  expect(await text('/shop/left', { headers: { origin: new URL(url).origin } })).toBe('3')
  expect(await text('/shop/rows')).toBe('data: 1\n\ndata: 2\n\ndata: 3\n\nevent: end\ndata: true\n\n')

  const large = 'x'.repeat(500_000)
  const form = new FormData()
  form.append('file', new File(['from a form'], 'a.txt'))
  await page.archive.ask.put(Buffer.from('bytes'))
  await page.archive.ask.stream(new Blob([large]))
  await text('/archive/stream', { method: 'POST', body: form })
  expect((await page.archive.ask.files()).map(file => (file === large ? 'large' : file))).toEqual([
    'bytes',
    'large',
    'from a form',
  ])

  // events arrive one by one: by the client's own choice of connection, and as a plain event stream
  const ended = new AbortController()
  onTestFinished(() => ended.abort())
  const heard = new Promise(resolve => page.talk.with({ signal: ended.signal }).on('said', resolve, { past: 1 }))
  const stream = await fetch(`${url}/talk/said`, { signal: ended.signal })
  await page.talk.ask.say('hi')
  expect(await heard).toEqual({ from: '127.0.0.1', text: 'hi' })
  let events = ''
  for await (const piece of stream.body!.values({ preventCancel: true }))
    if ((events += Buffer.from(piece).toString()).includes('"hi"')) break
  expect(events).toContain('"hi"')
}

/** Opens a WebSocket, and gives the reply to one call over it. */
export function callOverWebSocket(url: string): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const socket = new WebSocket(`${url.replace('http', 'ws')}/all.feeds`, 'troupe')
    socket.addEventListener('error', () => reject(new Error('the WebSocket has failed')))
    socket.addEventListener('open', () => socket.send(JSON.stringify({ of: 1, path: '/shop/left', args: [] })))
    socket.addEventListener('message', ({ data }) => {
      const message = JSON.parse(data as string) as { of?: number; data?: unknown }
      if (message.of === 1) resolve(message.data)
    })
  })
}
