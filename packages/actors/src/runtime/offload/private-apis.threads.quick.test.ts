// Each function falls back to a neutral value, so only these tests show that Node.js has dropped a private API.
import { once } from 'node:events'
import { createServer, get, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, test } from 'vitest'
import { activeHandles, hasOpenResponse, isUnreferenced } from './private-apis.ts'

async function listen(): Promise<Server> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  return server
}

test('activeHandles lists a server while it keeps the thread alive', async () => {
  await using server = await listen()
  expect(activeHandles()).toContain(server)
  server.unref()
  expect(activeHandles()).not.toContain(server)
})

test('isUnreferenced follows unref and ref', async () => {
  await using server = await listen()
  expect([isUnreferenced(server), isUnreferenced(server.unref()), isUnreferenced(server.ref())]).toEqual([
    false,
    true,
    false,
  ])
})

test('hasOpenResponse is true until the response has ended', async () => {
  await using server = await listen()
  get({ host: '127.0.0.1', port: (server.address() as AddressInfo).port, agent: false }, answer => answer.resume())
  const [{ socket }, response] = (await once(server, 'request')) as [IncomingMessage, ServerResponse]
  const wasOpen = hasOpenResponse(socket)
  await once(response.end(), 'close')
  expect([wasOpen, hasOpenResponse(socket)]).toEqual([true, false])
})
