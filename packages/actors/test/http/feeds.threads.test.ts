// Feeds by plain HTTP: events, live answers, and who is here.
import { expect, onTestFinished, test, vi } from 'vitest'
import { json, open } from './open.ts'

const the = open()
const ann = { authorization: 'ann' }

/** What comes in a stream, until the test has finished. */
async function follow(path: string, headers: Record<string, string> = ann, init: RequestInit = {}) {
  const gone = new AbortController()
  onTestFinished(() => gone.abort())
  const response = await fetch(the().url + path, { headers, signal: gone.signal, ...init })
  let text = ''
  const read = async (): Promise<void> => {
    for await (const piece of response.body!) text += new TextDecoder().decode(piece)
    text += '(end)'
  }
  read().catch(() => {})
  return { response, stop: () => gone.abort(), text: () => text, clear: () => (text = '') }
}
const say = (text: string, name = 'ann') => fetch(`${the().url}/talk/say`, json(text, { authorization: name }))
const until = (check: () => void) => vi.waitFor(check, 30_000)

test('events come with ids, and go on behind the last one that was heard', async () => {
  const feed = await follow('/talk/said')
  await until(() => expect(feed.text()).toMatch(/^id: \w+\.\d+\n\n$/))
  await say('one')
  await until(() => expect(feed.text()).toMatch(/id: \S+\ndata: \{"from":"ann","text":"one"\}\n\n$/))
  const last = /id: (\S+)\ndata/.exec(feed.text())![1]!
  feed.stop()
  await say('two')
  const next = await follow('/talk/said', { ...ann, 'last-event-id': last })
  await until(() => expect(next.text()).toMatch(/^id: \S+\n\nid: \S+\ndata: \{"from":"ann","text":"two"\}\n\n$/))
  const past = await follow('/talk/said?past=1')
  await until(() => expect(past.text()).toMatch(/"two"/))
  expect(past.text()).not.toMatch(/"one"/)
  const strange = await follow('/talk/said', { ...ann, 'last-event-id': 'x.5' })
  await until(() => expect(strange.text()).toMatch(/^event: missed\nid: \S+\ndata: true\n\n$/))
})

test('a live answer comes now, and each time that it is another one', async () => {
  const live = { ...ann, accept: 'text/event-stream' }
  const feed = await follow('/talk/mine', live)
  const other = await follow('/talk/mine', { ...live, authorization: 'bob' })
  await until(() => expect(feed.text() + other.text()).toMatch(/^data: "ann: \d+"\n\ndata: "bob: \d+"\n\n$/))
  feed.clear()
  other.clear()
  await say('three')
  await until(() => expect(feed.text() + other.text()).toMatch(/^data: "ann: \d+"\n\ndata: "bob: \d+"\n\n$/))
})

test('who follows is here, and who is shown out cannot come back', async () => {
  const here = await follow('/talk/here', { ...ann, accept: 'text/event-stream' })
  const bob = await follow('/talk/said', { authorization: 'bob' })
  await until(() => expect(here.text()).toMatch(/data: \[[^\]]*"bob"[^\]]*\]\n\n$/))
  await fetch(`${the().url}/owner/ban`, json('bob', ann))
  await until(() => expect(bob.text()).toMatch(/event: again\ndata: 0\n\n\(end\)$/))
  const again = await follow('/talk/said', { authorization: 'bob' })
  expect(again.response.status).toBe(410)
  await until(() => expect(here.text()).toMatch(/data: \["ann"[^b]*\]\n\n$/))
})

test('several feeds share a stream, and each is refused by itself', async () => {
  const wishes = [
    { of: 1, path: '/talk/said' },
    { of: 2, path: '/shop/left' },
    { of: 3, path: '/shop/make' },
    { of: 4, path: '/nobody/there' },
  ]
  const feed = await follow('/all.feeds', {}, json(wishes, ann))
  await until(() => expect(feed.text().split('\n\n').length).toBeGreaterThan(4))
  const messages = feed
    .text()
    .match(/(?<=^data: ).*/gm)!
    .map(line => JSON.parse(line) as Record<string, unknown>)
  expect(messages.find(({ of }) => of === 1)).toEqual({ of: 1, id: expect.any(String) })
  expect(messages.find(({ of }) => of === 2)).toEqual({ of: 2, data: expect.any(Number) })
  expect(messages.find(({ of }) => of === 3)).toMatchObject({ event: 'problem', data: { status: 405 } })
  expect(messages.find(({ of }) => of === 4)).toMatchObject({ event: 'problem', data: { status: 404 } })
  await say('four')
  await until(() => expect(feed.text()).toMatch(/\{"of":1,"id":"\S+","data":\{"from":"ann","text":"four"\}\}/))
})
