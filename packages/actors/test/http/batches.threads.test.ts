// `serve` starts the requests of one turn of the event loop together. No caller may notice that.
import { AsyncLocalStorage } from 'node:async_hooks'
import { execFileSync } from 'node:child_process'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { connect, type Socket } from 'node:net'
import { behavior, createSystem, takes } from '@troupe/actors'
import { anyone, door, gateway, type GatewayOptions, serve } from '@troupe/actors/http'
import { expect, onTestFinished, test } from 'vitest'
import { z } from 'zod'

const list = behavior(import.meta, {
  name: 'list',
  state: () => ({ items: [] as string[] }),
  handlers: {
    add: takes(z.string(), (ctx, item) => void ctx.state.items.push(item)),
    items: ctx => ctx.state.items,
  },
  options: { items: { readonly: true } },
})

async function connected(options: GatewayOptions = {}): Promise<{ socket: Socket; items: () => Promise<string[]> }> {
  const system = await createSystem({ threads: 0 })
  const ref = await system.spawn(list)
  const doors = { list: door(ref, { calls: ['add'], reads: ['items'], allow: anyone }) }
  const { url } = await serve(gateway(system, doors, options), 0)
  const socket = connect(Number(new URL(url).port), '127.0.0.1')
  onTestFinished(async () => {
    socket.destroy()
    await system.close()
  })
  await once(socket, 'connect')
  return { socket, items: () => ref.ask.items() }
}
const add = (item: string): string =>
  `POST /list/add?${item} HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\n` +
  `content-length: ${item.length + 2}\r\n\r\n"${item}"`

test('a read that is pipelined behind calls sees them in their order', async () => {
  const { socket } = await connected()
  let text = ''
  socket.on('data', chunk => (text += String(chunk)))
  socket.write(`${add('a')}${add('b')}GET /list/items HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n`)
  await once(socket, 'close')
  expect(text).toMatch(/\["a","b"\]$/)
})

test('a call runs even if its caller closes the connection right after sending it', async () => {
  const { socket, items } = await connected()
  socket.write(add('a'))
  socket.destroy()
  await expect.poll(items).toEqual(['a'])
})

test('a call has the address of its caller, also if invalid bytes behind it close the connection', async () => {
  const addresses: unknown[] = []
  const { socket } = await connected({ identify: (_, { address }) => void addresses.push(address) })
  socket.write(`${add('a')}???\r\n`)
  await expect.poll(() => addresses).toEqual(['127.0.0.1'])
})

test('no call runs without an address when its connection is reset before the server accepts it', async () => {
  const addresses: unknown[] = []
  const { socket, items } = await connected({ identify: (_, { address }) => void addresses.push(address) })
  const caller = `const socket = net.connect(${socket.remotePort}, '127.0.0.1')
    socket.write(${JSON.stringify(add('a'))}, () => socket.resetAndDestroy())`
  execFileSync(process.execPath, ['--eval', caller]) // blocks the server meanwhile
  connect(socket.remotePort!, '127.0.0.1').end(add('b')).resume()
  await expect.poll(items).toContain('b')
  expect(addresses).not.toContain(undefined)
})

test('each request keeps the async context that instrumentation has given it', async () => {
  const storage = new AsyncLocalStorage<string | undefined>()
  const enter = (message: unknown): void => storage.enterWith((message as { request: IncomingMessage }).request.url)
  subscribe('http.server.request.start', enter)
  onTestFinished(() => void unsubscribe('http.server.request.start', enter))
  const seen: unknown[] = []
  const { socket } = await connected({ identify: () => void seen.push(storage.getStore()) })
  socket.write(add('a') + add('b'))
  await expect.poll(() => seen).toEqual(['/list/add?a', '/list/add?b'])
})
