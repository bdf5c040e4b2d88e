// Feeds and calls over one WebSocket, and the client over it.
import { expect, onTestFinished, test, vi } from 'vitest'
import { WebSocket } from 'ws'
import { as, open } from './open.ts'

const the = open()

async function connect(headers: Record<string, string> = {}, protocol = 'troupe') {
  const socket = new WebSocket(`${the().url.replace('http', 'ws')}/all.feeds`, protocol, { headers })
  onTestFinished(() => socket.terminate())
  const heard: Record<string, unknown>[] = []
  const closed = new Promise<number>(done => socket.on('close', code => done(code)))
  socket.on('message', data => heard.push(JSON.parse((data as Buffer).toString()) as Record<string, unknown>))
  socket.on('error', () => {})
  await new Promise<void>(done => {
    socket.on('open', () => done())
    socket.on('close', () => done())
  })
  const say = (message: object): void => socket.send(JSON.stringify(message))
  const until = (message: object) => expect.poll(() => heard).toContainEqual(expect.objectContaining(message))
  return { socket, heard, say, until, closed }
}
const headers = { authorization: 'ann' }

test('calls and feeds, each by its number', async () => {
  const { heard, say, until } = await connect()
  await until({ offer: expect.any(String) })
  say({ of: 1, path: '/talk/said', headers })
  await until({ of: 1, id: expect.any(String) })
  say({ of: 2, path: '/talk/say', args: ['hello'], headers })
  await until({ of: 2, event: 'reply', data: 1 })
  await until({ of: 1, data: { from: 'ann', text: 'hello' } })
  say({ of: 3, path: '/shop/nothing', args: [] })
  await until({ of: 3, event: 'reply' })
  say({ of: 4, path: '/shop/take', args: ['lamp', 100] })
  await until({ of: 4, event: 'problem', data: expect.objectContaining({ code: 'sold-out' }) })
  say({ of: 5, path: '/talk/past', args: [] })
  await until({ of: 5, event: 'problem', data: expect.objectContaining({ status: 401 }) })
  say({ of: 6, path: '/shop/rows', args: [] })
  await until({ of: 6, event: 'end' })
  expect(heard.filter(({ of }) => of === 6).map(({ data }) => data)).toEqual([1, 2, 3, true])
  say({ of: 1 })
  say({ of: 2, path: '/talk/say', args: ['again'], headers })
  await until({ of: 2, event: 'reply', data: 2 })
  expect(heard.filter(({ of, data }) => of === 1 && data !== undefined)).toHaveLength(1)
})

test('a WebSocket that takes over from an open event stream is the same page', async () => {
  const cyd = { authorization: 'cyd' }
  const stream = await fetch(`${the().url}/all.feeds`, {
    method: 'POST',
    headers: { ...cyd, 'content-type': 'application/json', accept: 'text/event-stream', 'troupe-line': 'tab' },
    body: JSON.stringify([{ of: 1, path: '/talk/said' }]),
  })
  onTestFinished(() => stream.body!.cancel())
  const pagesOfCyd = async () => (await as(the().url, 'cyd').talk.ask.here()).filter(name => name === 'cyd').length
  await expect.poll(pagesOfCyd).toBe(1)

  const [sameTab, otherTab] = [await connect(), await connect()]
  sameTab.say({ of: 1, path: '/talk/said', headers: cyd, line: 'tab' })
  await sameTab.until({ of: 1, id: expect.any(String) })
  expect(await pagesOfCyd()).toBe(1)
  otherTab.say({ of: 1, path: '/talk/said', headers: cyd, line: 'other tab' })
  await expect.poll(pagesOfCyd).toBe(2)
})

test.each([
  ['no JSON', '{'],
  ['a negative credit', '{"of":1,"credit":-1}'],
  ['no number', '{"path":"/shop/left"}'],
  ['a header that a proxy may set', '{"of":1,"path":"/shop/left","headers":{"x-user":"ann"}}'],
])('who breaks the rules is cut off: %s', async (_, text) => {
  const { socket, closed } = await connect()
  socket.send(text)
  expect(await closed).toBe(1008)
})

test('another origin gets no WebSocket', async () => {
  const { socket, closed } = await connect({ origin: 'https://evil.example' })
  await closed
  expect(socket.readyState).toBe(WebSocket.CLOSED)
})

test('the client uses it as soon as it knows of it', async () => {
  const { url } = the()
  const [ann, bob] = [as(url, 'ann'), as(url, 'bob')]
  const heard: string[] = []
  const before = await ann.talk.ask.past()
  const stop = [bob.talk.on('said', ({ text }) => heard.push(text)), bob.talk.live('here', () => {})]
  await vi.waitFor(async () => {
    await ann.talk.ask.say('hi')
    expect(heard).toContain('hi')
  }, 30_000)
  expect((await ann.talk.ask.past()).length).toBeGreaterThan(before.length)
  for (const end of stop) end()
})
