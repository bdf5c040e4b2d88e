// A gateway with a base leaves the requests for the application's other routes as they are. The test has a file of its
// own, as a gateway without a base in the same thread could own any path.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { createSystem } from '@troupe/actors'
import { gateway } from '@troupe/actors/http'
import { expect, onTestFinished, test } from 'vitest'

test('only requests whose path may belong to the gateway get the header troupe-carrier', async () => {
  const system = await createSystem({ threads: 0 })
  onTestFinished(() => system.close())
  gateway(system, {}, { base: '/api' })
  const server = createServer(({ headers }, response) => response.end(String('troupe-carrier' in headers)))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  const isMarked = async (path: string): Promise<unknown> =>
    await (await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`)).json()
  expect([await isMarked('/shop/a%20b'), await isMarked('/%61pi/notes/x/read')]).toEqual([false, true])
})
