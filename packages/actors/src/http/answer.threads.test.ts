import { once } from 'node:events'
import { createServer, get, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, expect, test, vi } from 'vitest'
import { writeAnswer } from './answer.ts'
import { EventSink, HEARTBEAT } from './feeds/event-sink.ts'

afterEach(() => void vi.useRealTimers())

test.each(['the server', 'the client'])(
  'no timer keeps a streamed response in memory once %s has ended it',
  async who => {
    const body = new EventSink(HEARTBEAT)
    const closed = Promise.withResolvers()
    await using server = createServer((_, response) => {
      vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
      writeAnswer({ status: 200, headers: {}, body }, response)
      response.once('close', () => setImmediate(closed.resolve))
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const request = get({ host: '127.0.0.1', port: (server.address() as AddressInfo).port, agent: false })
    const [response] = (await once(request, 'response')) as [IncomingMessage]
    response.on('error', () => {}).resume()
    if (who === 'the server') body.end()
    else request.destroy()
    await closed.promise
    expect(vi.getTimerCount()).toBe(0)
  },
)
