// A caller that leaves an HTTP/2 server: by resetting its stream, or with its whole connection.
import { once } from 'node:events'
import { connect, constants, createServer, type Http2Server } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { createAdaptorServer } from '@hono/node-server'
import { behavior, bytes, chunks, createSystem, goroutine, type Sender, takes } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import { describe, expect, onTestFinished, test, vi } from 'vitest'

const seen: string[] = []
export const write = goroutine(import.meta, 'http2-write', async (ctx, out: Sender<string>) => {
  await out
    .send('word')
    .then(() => sleep(60_000, undefined, { signal: ctx.signal }))
    .catch(() => {})
  seen.push('stream ended')
})
export const desk = behavior(import.meta, {
  name: 'http2-desk',
  state: () => ({}),
  handlers: {
    async search(ctx) {
      seen.push('searching')
      await once(ctx.signal, 'abort')
      seen.push('search ended')
    },
    answer: ctx => ctx.produce(write),
    async lateAnswer(ctx) {
      seen.push('thinking')
      await sleep(200)
      return ctx.produce(write)
    },
    put: takes(bytes(100), (_ctx, _file) => seen.push('whole file')),
    add: takes(chunks(100), async (_ctx, parts) => {
      seen.push('reading')
      seen.push(
        await Array.fromAsync(parts).then(
          () => 'whole file',
          () => 'cut file',
        ),
      )
    }),
    read: () => 1,
  },
  options: { search: { cancellable: true }, read: { readonly: true } },
})

describe.each([
  ['node', 'stream'],
  ['node', 'connection'],
  ['fetch', 'stream'],
])('with api.%s, an HTTP/2 client that aborts its %s', (mount, what) => {
  async function open() {
    seen.length = 0
    // Hono prints a line for each stream that its reader leaves
    const printing = vi.spyOn(console, 'error').mockImplementation(() => {})
    onTestFinished(() => printing.mockRestore())
    const system = await createSystem({ threads: 0 })
    onTestFinished(() => system.close())
    system.on('log', ({ text }) => seen.push(text))
    const calls = ['search', 'answer', 'lateAnswer', 'put', 'add'] as const
    const identify = async ({ headers }: Request): Promise<undefined> => {
      if (headers.has('x-slow')) await sleep(200, seen.push('identifying')).then(() => seen.push('identified'))
    }
    const api = gateway(
      system,
      { desk: door(await system.spawn(desk), { calls, reads: ['read'], allow: anyone }) },
      { identify },
    )
    const server =
      mount === 'node'
        ? createServer(api.node as never)
        : (createAdaptorServer({ fetch: api.fetch, createServer, overrideGlobalObjects: false }) as Http2Server)
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void server.close())
    /** Leaves once the server has seen `step`, or has responded. A `body` is sent without its end. */
    async function leave(method: string, name: string, step?: string, headers = {}, body?: string): Promise<void> {
      const session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
      onTestFinished(() => session.destroy())
      const request = session.request({ ':method': method, ':path': `/desk/${name}`, ...headers }).on('error', () => {})
      if (body === undefined) request.end()
      else request.write(body)
      if (step === undefined) await once(request, 'response')
      else await expect.poll(() => seen, { interval: 5 }).toContain(step)
      if (what === 'connection') session.destroy()
      else if (body === undefined) request.close(constants.NGHTTP2_CANCEL)
      else request.destroy() // `close` would end the body first
    }
    return { leave, feeds: () => Reflect.get(api, 'followed') as string[] }
  }

  test('cancels the cancellable handler that it has called', async () => {
    await (await open()).leave('POST', 'search', 'searching', { prefer: 'wait=30' })
    await expect.poll(() => seen).toEqual(['searching', 'search ended'])
  })
  test.each([['answer'], ['lateAnswer', 'thinking']])('ends the streamed reply of %s', async (name, step?: string) => {
    await (await open()).leave('POST', name, step)
    await expect.poll(() => seen).toContain('stream ended')
  })
  test('ends its subscriptions to live results, also one that has yet to start', async () => {
    const { leave, feeds } = await open()
    await leave('GET', 'read', undefined, { accept: 'text/event-stream' })
    await leave('GET', 'read', 'identifying', { accept: 'text/event-stream', 'x-slow': '1' })
    await expect.poll(() => seen).toContain('identified')
    await sleep(50)
    await expect.poll(feeds).toEqual([])
  })
  test('never delivers a partial upload as complete, and logs no error', async () => {
    const { leave } = await open()
    const headers = { 'content-type': 'application/octet-stream' }
    await leave('POST', 'put', 'identified', { ...headers, 'x-slow': '1' }, 'half')
    seen.splice(0, 2)
    await leave('POST', 'put', 'identifying', { ...headers, 'x-slow': '1' }, 'half')
    await expect.poll(() => seen).toContain('identified')
    await leave('POST', 'add', 'reading', headers, 'half')
    await expect.poll(() => seen).toEqual(['identifying', 'identified', 'reading', 'cut file'])
  })
})
