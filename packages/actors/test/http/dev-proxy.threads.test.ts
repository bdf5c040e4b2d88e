// Feeds behind a proxy such as Vite's, which by default answers no upgrade to a WebSocket, and keeps a response open
// when the server has died.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { behavior, createSystem, event } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway } from '@troupe/actors/http'
import { expect, onTestFinished, test, vi } from 'vitest'

const counted = event<number>('counted')
export const counter = behavior(import.meta, {
  name: 'counter',
  state: () => ({ count: 0 }),
  handlers: { count: ctx => counted.emit(ctx, ++ctx.state.count) },
})

test('events arrive before the WebSocket opens, and continue on it without a gap or a repeat', async () => {
  await using system = await createSystem({ threads: 0 })
  const ref = await system.spawn(counter)
  const api = gateway(system, { counter: door(ref, { events: { counted }, allow: anyone }) })
  const { upgrade } = api
  const held = Promise.withResolvers<Parameters<typeof upgrade>>()
  const streamClosed = Promise.withResolvers<void>()
  const server = createServer(api.node)
    .on('upgrade', (...request) => held.resolve(request))
    .on('request', ({ method }, response) => void (method === 'POST' && response.on('close', streamClosed.resolve)))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())

  // The client's timeout that closes a WebSocket does nothing, so it cannot end the handshake on a busy machine.
  const { setTimeout } = globalThis
  vi.stubGlobal('setTimeout', (run: () => void, ms?: number, ...args: []) =>
    setTimeout(run.name === 'close' ? () => {} : run, ms, ...args),
  )
  onTestFinished(() => void vi.unstubAllGlobals())

  const heard: number[] = []
  const page = client<typeof api>(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  await ref.ask.count()
  onTestFinished(page.counter.on('counted', count => heard.push(count), { past: 10 }))
  await expect.poll(() => heard).toEqual([1])

  upgrade(...(await held.promise))
  await ref.ask.count()
  await streamClosed.promise
  await ref.ask.count()
  await expect.poll(() => heard).toEqual([1, 2, 3])
})

test.for([
  ['http://localhost:5173', 2],
  ['https://shop.example', 1],
] as const)('a page from %s has opened %i streams after 5 s of silence', async ([origin, expected]) => {
  await using system = await createSystem({ threads: 0 })
  const doors = { counter: door(await system.spawn(counter), { events: { counted }, allow: anyone }) }
  const api = gateway(system, doors, { origins: [origin] })
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance'] })
  using cleanup = new DisposableStack()
  cleanup.defer(() => void vi.useRealTimers())

  let [streams, isSilent] = [0, false]
  async function proxy(url: string, init: RequestInit): Promise<Response> {
    const response = await api.fetch(new Request(url, init), { fetch: api.fetch })
    const pipe = new TransformStream({ transform: (chunk, out) => void (isSilent || out.enqueue(chunk)) })
    streams++
    isSilent = false
    return new Response(response.body!.pipeThrough(pipe), response)
  }
  const page = client<typeof api>(origin, { fetch: proxy, headers: () => ({ origin }) })
  cleanup.defer(page.counter.on('counted', () => {}))
  await vi.advanceTimersByTimeAsync(10_000)
  expect(streams).toBe(1)
  isSilent = true
  await vi.advanceTimersByTimeAsync(5_000)
  expect(streams).toBe(expected)
})
