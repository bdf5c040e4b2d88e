// Sessions over HTTP: what a caller has seen goes with each answer, and comes back with the next request, whatever
// gateway that reaches.
import { createSystem, identity, type System } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway, serve } from '@troupe/actors/http'
import { simulateNodes } from '@troupe/actors/testing'
import { available, Behind, session, sharded } from '@troupe/ring'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { post } from './fixtures/posts.ts'

const systems: System[] = []
afterEach(async () => void (await Promise.all(systems.splice(0).map(system => system.close()))))

const user = identity<string>('user')
async function open(name: string, onRequest?: (request: Request) => void) {
  const cluster = `sessions-${process.pid}`
  const node = { name, cluster, join: name === 'a' ? [] : ['a'], within: 60_000 }
  const system = await createSystem({ threads: 0, node })
  systems.push(system)
  const options = { durable: false, copies: 'all', write: 1 } as const
  const posts = await system.spawn(sharded(available(post, options), { shards: 1 }))
  const doors = {
    posts: door(posts, { reads: ['read'], calls: ['view', 'like'], unchecked: true, allow: anyone }),
  }
  const identify = (request: Request) => {
    onRequest?.(request)
    return user('ann')
  }
  return gateway(system, doors, { identify, limits: { rate: 100_000 } })
}

test('whoever comes in at another gateway sees what was done at the last one', async () => {
  const a = await open('a')
  const gateways = [a, await open('b')]
  const sent: (string | null)[] = []
  let told = ''
  let turn = 0
  const page = client<typeof a>('http://localhost', {
    fetch(url, init) {
      const request = new Request(url, init)
      const { headers } = request
      if (told !== '' && sent.at(-1) !== told) headers.set('troupe-session', told)
      sent.push(headers.get('troupe-session'))
      return gateways[turn++ % 2]!.fetch(request)
    },
  })
  const one = page.posts.at('p1')
  const views: number[] = []
  for (let n = 1; n <= 10; n++) {
    await one.ask.view()
    views.push((await one.ask.read()).views)
  }
  expect(views).toEqual(Array.from({ length: 10 }, (_, n) => n + 1))
  expect([sent[0], sent[1]]).toEqual([null, expect.any(String)])

  // what nobody has: the gateway says so, and a page goes on with what there is
  told = btoa(JSON.stringify([0, ['nobody', [1, 9]]]))
  expect((await one.ask.read()).views).toBe(10)
  expect(sent.slice(-2)).toEqual([told, ','])
  const behind = await a.fetch(new Request('http://localhost/posts/p1/read', { headers: { 'troupe-session': told } }))
  expect([behind.status, await behind.json()]).toMatchObject([409, { code: 'behind', ran: 'no', data: { lost: true } }])
})

test("calls: 'websocket' sends the session token of the last reply", async () => {
  let last = new Headers()
  const api = await open('a', ({ method, headers }) => void (method === 'POST' && (last = headers)))
  const server = await serve(api, 0)
  onTestFinished(() => server.close())
  const { posts } = client<typeof api>(server.url, { calls: 'websocket' })
  const stop = posts.at('p1').live('read', () => {})
  const view = (key: string) => posts.at(key).ask.view()
  await vi.waitUntil(() => view('p1').then(() => last.has('upgrade')), 20_000)
  await view('p2')
  await view('p2')
  stop()
  expect([last.get('upgrade'), last.get('troupe-session')]).toEqual(['websocket', expect.any(String)])
})

test('an answer that was overtaken takes nothing back', async () => {
  const a = await open('a')
  const sent: string[] = []
  const late = Promise.withResolvers<void>()
  const page = client<typeof a>('http://localhost', {
    async fetch(url, init) {
      const request = new Request(url, init)
      sent.push(request.headers.get('troupe-session') ?? '')
      const answer = await a.fetch(request)
      if (url.endsWith('/read')) await late.promise
      return answer
    },
  })
  const one = page.posts.at('p2')
  const seen = (tokens: string): unknown[] =>
    tokens.split(',').flatMap(one => (one === '' ? [] : (JSON.parse(atob(one)) as unknown[]).flat(2).slice(-1)))
  await one.ask.view()
  const read = one.ask.read()
  await one.ask.view()
  late.resolve()
  expect((await read).views).toBe(1)
  await one.ask.view()
  await one.ask.view()
  // what both have seen goes along, until an answer has all of it
  expect([seen(sent[3]!), seen(sent[4]!)]).toEqual([[1, 2], [3]])
})

test('a session that has to wait holds up nobody else', async () => {
  await simulateNodes(
    1,
    async cluster => {
      const open = (name: string) => cluster.system(name).spawn(available(post, { durable: false }))
      const [here, , there] = await Promise.all(cluster.names.map(open))
      const own = session(here!)
      for (const [from, to] of [['a', 'c'], ['b', 'c'], ['c', 'a'], ['c', 'b']] as const) cluster.cut(from, to) // prettier-ignore
      await cluster.system('a').sleep(1_000)
      await own.ask.view()
      let isOver = false
      const late = session(there!, own.seen)
        .ask.read()
        .catch((error: unknown) => Behind.is(error))
        .finally(() => (isOver = true))
      expect(await there!.ask.view()).toBe(1)
      expect(isOver).toBe(false)
      expect(await late).toBe(true)
    },
    { nodes: 3, threads: 1, steps: 2_000_000, askDeadline: 5_000, latency: 4 },
  )
})
