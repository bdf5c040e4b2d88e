// A system with a room, its gateway, and a client of it, for one test; all of it ends with the test.
import { createServer, request as forward } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout } from 'node:timers/promises'
import { createSystem, type Ref, thread } from '@troupe/actors'
import { type ClientOptions, client } from '@troupe/actors/client'
import { anyone, door, gateway, serve, type Server } from '@troupe/actors/http'
import { onTestFinished } from 'vitest'
import { said, talk, user } from '../fixtures/talk.ts'

export const callers = { '': undefined, 'Bearer ann': 'ann', 'Bearer bob': 'bob' } as Record<string, string | undefined>

export async function open() {
  const system = await createSystem({ threads: 0 })
  onTestFinished(() => system.close())
  const room: Ref<typeof talk> = await system.spawn(talk, undefined, { on: thread(0) })
  return { system, room, api: doorsTo(system, room) }
}
export function doorsTo(system: Awaited<ReturnType<typeof createSystem>>, room: Ref<typeof talk>) {
  const reads = ['lines', 'count', 'who', 'rows'] as const
  return gateway(
    system,
    {
      talk: door(room, { reads, calls: ['say', 'echo', 'slow'], events: { said }, allow: anyone }),
      inner: door(room, { reads: ['who'], calls: ['say'], events: { said }, allow: user }),
    },
    {
      base: '/api',
      identify(request) {
        const token = request.headers.get('authorization') ?? ''
        if (token === 'Bearer mallory') return new Response('not you', { status: 403 })
        const name = callers[token]
        return name === undefined ? undefined : user({ name })
      },
    },
  )
}
export type Api = Awaited<ReturnType<typeof open>>['api']

/** A server that the test may close before it ends; it takes WebSockets by now. */
export async function served(api: Api, port = 0): Promise<Server> {
  const server = await serve(api, port)
  onTestFinished(() => server.close())
  const isReady = async (): Promise<boolean> => {
    const answer = await fetch(`${server.url}/api/`).catch(() => undefined) // by a connection to the one before, if it has the same port
    return answer?.headers.get('troupe-feeds') === 'websocket'
  }
  while (!(await isReady())) await setTimeout(5)
  return server
}
export const portOf = (server: Server): number => Number(new URL(server.url).port)

/** A proxy that does with an answer what the test wants, and lets no WebSocket through. */
export async function proxyTo(url: string, spoil: (path: string, count: number) => 'lose' | 'bad-gateway' | undefined) {
  const seen: string[] = []
  let count = 0
  const proxy = createServer((request, response) => {
    const { method, headers, url: path = '' } = request
    seen.push(path)
    const inner = forward(url + path, { method, headers }, answer => {
      const how = path === '/api/' ? undefined : spoil(path, ++count)
      if (how === 'lose') return void answer.resume().on('end', () => response.destroy())
      if (how === 'bad-gateway') return response.writeHead(502).end('<h1>502</h1>')
      response.writeHead(answer.statusCode!, answer.headers)
      answer.pipe(response)
    })
    inner.on('error', () => response.destroy()) // also when it is ended below before it has an answer
    response.on('close', () => inner.destroy())
    request.pipe(inner)
  })
  proxy.on('upgrade', (_, socket) => {
    seen.push('upgrade')
    socket.destroy()
  })
  await new Promise<void>(done => proxy.listen(0, '127.0.0.1', done))
  onTestFinished(() => {
    proxy.close()
    proxy.closeAllConnections()
  })
  return { url: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}/api`, seen }
}

/** What is heard, and promises of it. */
export function hearing<T>() {
  const heard: T[] = []
  let wake = (): void => {}
  return {
    heard,
    hear: (what: T): void => {
      heard.push(what)
      wake()
    },
    async until(test: (heard: readonly T[]) => boolean): Promise<T[]> {
      while (!test(heard)) await new Promise<void>(done => (wake = done))
      return heard
    },
  }
}
export const clientOf = (server: Server, options: ClientOptions = {}) => client<Api>(`${server.url}/api`, options)
