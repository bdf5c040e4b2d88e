// The two arguments of `identify`.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, connect, type Socket } from 'node:net'
import { behavior } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import { describe, expect, onTestFinished, test } from 'vitest'
import { createTestSystem } from '../../../../test/harness/system.ts'
import { json, open } from './open.ts'

const pinged = behavior(import.meta, { name: 'pinged', state: () => ({}), handlers: { ping() {} } })

let inspect: (request: Request, caller: object) => unknown
const the = open({ identify: async (request, caller) => void (await inspect(request, caller)) })

test("a spread copy of identify's second argument keeps the caller's address", async () => {
  let copy: object | undefined
  inspect = (_, caller) => (copy = { ...caller })
  await fetch(`${the().url}/shop/nothing`, json([]))
  expect(copy).toEqual({ address: '127.0.0.1' })
})

test("identify's first argument is a Request that can be cloned and passed to fetch", async () => {
  const seen = Promise.withResolvers<Request>()
  inspect = request => seen.resolve(request)
  await fetch(`${the().url}/shop/nothing`, json([], { authorization: 'ann' }))
  const request = await seen.promise
  expect(Object.getPrototypeOf(request)).toBe(Request.prototype)
  for (const copy of [request.clone(), new Request(request), new Request(request.url, request)])
    expect([copy.method, copy.url, copy.headers.get('authorization')]).toEqual(['POST', request.url, 'ann'])
  expect((await fetch(request)).status).toBe(204)
  expect(request.signal.aborted).toBe(false)
})

test("the signal of identify's Request is aborted when the caller disconnects", async () => {
  const caller = new AbortController()
  const aborted = Promise.withResolvers<boolean>()
  inspect = request => {
    const { signal } = request
    signal.addEventListener('abort', () => aborted.resolve(request.signal === signal))
    caller.abort()
    return aborted.promise
  }
  await expect(fetch(`${the().url}/shop/nothing`, { ...json([]), signal: caller.signal })).rejects.toThrow('aborted')
  expect(await aborted.promise).toBe(true)
})

describe.each(['node', 'fetch'] as const)('a gateway whose `%s` is called after slow middleware', mount => {
  test.each(['end', 'resetAndDestroy'] as const)(
    'has an address for its rate limits, although the caller has left with %s',
    async hangUp => {
      const system = await createTestSystem({ threads: 0 })
      onTestFinished(() => system.close())
      const seen = Promise.withResolvers<unknown>()
      const doors = { pings: door(await system.spawn(pinged), { calls: ['ping'], allow: anyone }) }
      const api = gateway(system, doors, {
        identify(_, { address }) {
          seen.resolve(address)
        },
      })
      const server = createServer((incoming, response) => {
        incoming.socket.once('close', () => {
          if (mount === 'node') api.node(incoming, response)
          else void api.fetch(new Request('http://localhost/pings/ping', { method: 'POST' }), { incoming })
        })
        caller[hangUp]()
      }).listen(0, '127.0.0.1')
      onTestFinished(() => void server.close())
      await once(server, 'listening')
      const caller: Socket = connect((server.address() as AddressInfo).port, '127.0.0.1').resume()
      caller.write('POST /pings/ping HTTP/1.1\r\nhost: localhost\r\nx-forwarded-for: 203.0.113.7\r\n\r\n')
      expect(await seen.promise).toBe('0.0.0.0')
    },
  )
})
