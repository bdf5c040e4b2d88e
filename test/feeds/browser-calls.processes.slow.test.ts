// The client's option `calls: 'websocket'` in Chromium, with real cookies and real connections.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Duplex } from 'node:stream'
import { createSystem } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import { expect, onTestFinished, test, vi } from 'vitest'
import { said, talk, user } from '../../packages/actors/test/fixtures/talk.ts'
import { openBrowser } from '../harness/browser.ts'

const PAGE = `<script type="module">
  import { client } from '/api/client.js'
  Object.assign(window, { heard: [], problems: [] })
  window.api = client('/api', { calls: 'websocket', problem: error => problems.push(error.code) })
  api.lobby.on('said', text => heard.push(text))
</script>`

async function open() {
  const system = await createSystem({ threads: 0 })
  onTestFinished(() => system.close())
  const room = await system.spawn(talk)
  const sessions = new Set(['ann=1'])
  /** How each call has reached `identify`. */
  const ways: string[] = []
  const identify = ({ method, url, headers }: Request) => {
    if (method === 'POST' && !url.endsWith('all.feeds')) ways.push(headers.get('upgrade') ?? 'http')
    const cookie = headers.get('cookie') ?? ''
    return sessions.has(cookie) ? user({ name: cookie.split('=')[0]! }) : undefined
  }
  const doors = {
    lobby: door(room, { reads: ['who'], events: { said }, allow: anyone }),
    members: door(room, { calls: ['say'], allow: user }),
  }
  const api = gateway(system, doors, { base: '/api', identify })
  const sockets: Duplex[] = []
  const server = createServer((request, response) =>
    request.url === '/' ? response.setHeader('content-type', 'text/html').end(PAGE) : api.node(request, response),
  )
  server.on('upgrade', api.upgrade).on('upgrade', (_, socket) => sockets.push(socket))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const browser = await openBrowser()
  onTestFinished(() => browser.close())
  const page = await browser.newPage()
  const logIn = (name: string, value: string) => page.context().addCookies([{ name, value, url }])
  const who = () => page.evaluate('api.lobby.ask.who()')
  const untilSocket = () => vi.waitUntil(() => who().then(() => ways.splice(0).at(-1) === 'websocket'), 20_000)
  await logIn('ann', '1')
  await page.goto(url)
  await untilSocket()
  return { room, api, sessions, sockets, ways, page, logIn, who, untilSocket }
}

test("calls: 'websocket' keeps tells in order through a reconnect, and follows a renewal and a logout", async () => {
  const { room, api, sessions, sockets, ways, page, logIn, who, untilSocket } = await open()

  // The gateway's writes stay in the corked socket, so the first tell runs and is never confirmed.
  sockets[0]!.cork()
  await page.evaluate(`for (const text of 'abcdef') api.members.tell.say(text)`)
  await expect.poll(() => room.ask.count()).toBe(1)
  sockets[0]!.destroy()
  await expect.poll(() => page.evaluate(`heard.join('')`)).toBe('abcdef')
  expect(ways.slice(0, 2)).toEqual(['websocket', 'http'])
  await untilSocket()

  // The WebSocket's cookie expires after the page has renewed it. The call must not run as an anonymous caller's.
  sessions.add('ann=2').delete('ann=1')
  await logIn('ann', '2')
  expect(await who()).toBe('ann')
  await untilSocket()

  // A logout that revokes the session.
  const say = () => page.evaluate(`api.members.ask.say('g').catch(error => error.status)`)
  sessions.clear()
  await page.context().clearCookies()
  expect(await say()).toBe(401)
  await untilSocket()

  // A login, and a logout that only deletes the cookie.
  sessions.add('bob=1')
  await logIn('bob', '1')
  expect(await say()).toBe(7)
  await untilSocket()
  await expect.poll(() => page.evaluate('heard.length')).toBe(7)
  await page.context().clearCookies()
  expect(await who()).toBe('bob')
  void api.dismiss(user, ({ name }) => name === 'bob')
  await expect.poll(who).toBeUndefined()
  expect([await say(), await page.evaluate('problems')]).toEqual([401, []])
})
