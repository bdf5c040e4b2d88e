// A server that goes, and comes back: behind a balancer nobody loses a call.
import { once } from 'node:events'
import { connect } from 'node:net'
import { behavior, createSystem, event } from '@troupe/actors'
import { anyone, door, gateway, serve } from '@troupe/actors/http'
import { expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { json } from './open.ts'

const [begun, end] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
const rung = event('rung')
const slow = behavior(import.meta, {
  name: 'slow',
  state: () => ({}),
  handlers: {
    async call() {
      begun.resolve()
      await end.promise
      return 'done'
    },
  },
})

test('calls that run get their reply, those that come are told to ask again, and so are feeds', async () => {
  const system = await createSystem({ threads: 0 })
  onTestFinished(() => system.close())
  const one = await system.spawn(slow)
  const api = gateway(system, { slow: door(one, { calls: ['call'], events: { rung }, allow: anyone }) })
  const server = await serve(api, 0)
  const feed = await fetch(`${server.url}/slow/rung`)
  const running = fetch(`${server.url}/slow/call`, json([]))
  await begun.promise
  const line = connect(Number(new URL(server.url).port), '127.0.0.1')
  const say = async (path: string): Promise<string> => {
    line.write(`POST ${path} HTTP/1.1\r\nhost: localhost\r\ncontent-length: 0\r\n\r\n`)
    return String((await once(line, 'data'))[0])
  }
  expect(await say('/nothing')).toMatch('404 Not Found')
  const socket = new WebSocket(`${server.url.replace('http', 'ws')}/all.feeds`, 'troupe')
  const heard: unknown[] = []
  socket.on('message', data => heard.push(JSON.parse((data as Buffer).toString())))
  const cut = once(socket, 'close')
  await once(socket, 'open')
  socket.send('{"of":1,"path":"/slow/call","args":[]}')
  socket.send('{"of":2,"path":"/nothing","args":[]}')
  await expect.poll(() => heard).toContainEqual(expect.objectContaining({ of: 2 })) // so the first one is there, too
  const closed = server.close()
  expect(await say('/slow/call')).toMatch(/503 Service(.|\r\n)*"ran":"no"/)
  expect(await feed.text()).toMatch(/event: again\ndata: 1000\n\n$/)
  end.resolve()
  expect(await (await running).json()).toBe('done')
  await closed
  expect([heard.at(-1), (await cut)[0]]).toEqual([{ of: 1, event: 'reply', data: 'done' }, 1001])
  await expect(fetch(server.url)).rejects.toThrow('fetch failed')
  const next = await serve(api, 0)
  expect(await (await fetch(`${next.url}/slow/call`, json([]))).json()).toBe('done')
  await next.close()
})
