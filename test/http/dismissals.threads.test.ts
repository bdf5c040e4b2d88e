// What `api.dismiss` does to the tells and streamed replies of a revoked session, and of a valid one of the same user.
import { AsyncLocalStorage } from 'node:async_hooks'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { behavior, createSystem, node, pool, type Ref, type System, takes, thread } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { door, gateway } from '@troupe/actors/http'
import { simulateNodes } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { describe, expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { z } from 'zod'
import { room, said, textOf, user, vault } from './network-actors.ts'

/**
 * Where a revocation shows. The middleware removes the token, so that `identify` sees only its verdict: in a header, or
 * with `'async context'` in an AsyncLocalStorage.
 */
type Login = 'identify' | 'async identify' | 'middleware' | 'async context' | 'rule'
const TRANSPORTS = ['http', 'websocket', 'local'] as const

const hosts: Record<string, (system: System) => Promise<Ref<typeof vault>>> = {
  'this thread': system => system.spawn(vault, undefined, { on: thread(0) }),
  'another thread': system => system.spawn(vault, undefined, { on: thread(1) }),
  'a pool': system => system.spawn(pool(vault, { size: 1 }), undefined, { on: thread(0) }),
  'a shard': async system => (await system.spawn(sharded(vault))).at('a'),
}

/** All sessions are Ann's. */
async function open(login: Login, transport: (typeof TRANSPORTS)[number], host = 'this thread') {
  const dataDir = mkdtempSync(join(tmpdir(), 'troupe-dismissals-'))
  const system = await createSystem({ threads: host === 'this thread' ? 0 : 1, dataDir })
  onTestFinished(() => system.close().then(() => rmSync(dataDir, { recursive: true })))
  const seen = { deadLetters: 0, log: [] as string[], checks: 0 }
  system.on('deadLetter', ({ count }) => (seen.deadLetters += count))
  system.on('log', ({ text }) => seen.log.push(text))
  const ref = await hosts[host]!(system)
  const revoked = new Set<unknown>()
  const loggedIn = new AsyncLocalStorage<string>()
  /** The status with which the middleware, or else `identify`, answers everyone. */
  const outage = { status: 0 }
  const hasMiddleware = login === 'middleware' || login === 'async context'
  const find = ({ headers }: Request) => {
    seen.checks++
    if (login === 'async context') return loggedIn.getStore() === undefined ? undefined : user('ann')
    if (login === 'middleware') return user(headers.get('x-user')!)
    if (outage.status !== 0) return new Response(null, outage)
    return login !== 'rule' && revoked.has(headers.get('authorization')) ? undefined : user('ann')
  }
  const allow = login === 'rule' ? () => revoked.size === 0 : user
  const doors = {
    vault: door(ref, { calls: ['note', 'values'], allow }),
    room: door(await system.spawn(room, 1), { events: { said }, allow: user }),
  }
  const api = gateway(system, doors, {
    identify: login === 'async identify' ? request => sleep(5).then(() => find(request)) : find,
  })
  const server = createServer((request, response) => {
    if (!hasMiddleware) return api.node(request, response)
    if (outage.status !== 0) return void response.writeHead(outage.status).end()
    if (revoked.has(request.headers.authorization)) return void response.writeHead(401).end()
    delete request.headers.authorization
    request.headers['x-user'] = 'ann'
    loggedIn.run('ann', api.node, request, response)
  })
  await once(server.on('upgrade', api.upgrade).listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const pageOf = async (authorization: string) => {
    const calls = transport === 'websocket' ? transport : 'http'
    const options = { calls, headers: () => ({ authorization }), problem: () => {} } as const
    const page = transport === 'local' ? client(api, options) : client<typeof api>(url, options)
    if (transport === 'websocket')
      await new Promise(done =>
        onTestFinished(page.room.with({ state: state => state === 'open' && done(state) }).on('said', () => {})),
      )
    return page.vault
  }
  const revoke = (session: string): void => {
    revoked.add(session)
    void api.dismiss(user, name => name === 'ann')
  }
  const block = (): (() => void) => {
    const release = system.channel<never>()
    ref.tell.block(release.receiver)
    return () => release.close()
  }
  return { ref, api, url, seen, outage, pageOf, revoke, block }
}
type Page = Awaited<ReturnType<Awaited<ReturnType<typeof open>>['pageOf']>>

/** Resolves when the page's tells are confirmed: an ask waits for them, and this one then expires unsent. */
const confirmed = (page: Page): Promise<unknown> =>
  page
    .with({ deadline: Number.MIN_VALUE })
    .ask.note('unsent')
    .catch(() => {})
const allValues = (count: number): string[] => Array.from({ length: count }, (_, at) => `${at} ${textOf(2_000)}`)

describe.each(TRANSPORTS)('by %s', transport => {
  const logins = [
    'identify',
    'async identify',
    ...(transport === 'local' ? [] : ['middleware', 'async context']),
  ] as Login[]

  test.each([
    ...logins.map(login => [login, 'this thread'] as const),
    ...(transport === 'http'
      ? (['another thread', 'a pool', 'a shard'] as const).map(host => ['identify', host] as const)
      : []),
  ])('confirmed tells become dead letters only for the session that %s refuses, on %s', async (login, host) => {
    const { ref, seen, pageOf, revoke, block } = await open(login, transport, host)
    const pages = { phone: await pageOf('phone'), laptop: await pageOf('laptop') }
    const release = block()
    for (const [session, page] of Object.entries(pages)) {
      for (const number of [1, 2]) page.tell.note(`${session} ${number}`)
      await confirmed(page)
    }
    const before = seen.checks
    revoke('phone')
    // `identify` sees each of the four tells, and again the two that pass the server's handlers
    const checks = transport === 'local' ? 4 : 6
    if (login !== 'identify') await expect.poll(() => seen.checks).toBeGreaterThanOrEqual(before + checks)
    release()
    expect(await ref.ask.ran()).toEqual(['laptop 1', 'laptop 2'])
    await expect.poll(() => seen.deadLetters).toBe(2)
    await expect.poll(() => seen.log).toEqual(Array(2).fill(expect.stringMatching(/tell note .* session has ended/)))
  })

  test.each(logins)('a streamed reply is cut off only for the session that %s refuses', async login => {
    const { pageOf, revoke } = await open(login, transport)
    const [phone, laptop] = [await pageOf('phone'), await pageOf('laptop')]
    const [lost, kept] = [await phone.ask.values(100_000), await laptop.ask.values(300)]
    const values: string[] = []
    for await (const value of kept) if (values.push(value) % 70 === 1) revoke('phone')
    expect(values).toEqual(allValues(300))
    await expect(Array.fromAsync(lost)).rejects.toThrow('cut off')
  })
})

test.each([
  ['identify', 503],
  ['middleware', 429],
] as const)('while %s answers with %d, tells wait for its verdict', async (login, status) => {
  const { ref, seen, outage, pageOf, revoke, block } = await open(login, 'http')
  const release = block()
  for (const session of ['phone', 'laptop']) {
    const page = await pageOf(session)
    page.tell.note(session)
    await confirmed(page)
  }
  outage.status = status
  revoke('phone')
  await sleep(20)
  const before = seen.checks
  outage.status = 0
  await expect.poll(() => seen.checks, { timeout: 3_000 }).toBeGreaterThanOrEqual(before + (status === 429 ? 3 : 2))
  release()
  expect(await ref.ask.ran()).toEqual(['laptop'])
})

test.each(['middleware', 'async context'] as const)(
  'a WebSocket that has passed the %s runs nothing for a dismissed caller',
  async login => {
    const { ref, url, revoke } = await open(login, 'http')
    const connect = async () => {
      const socket = new WebSocket(`${url.replace('http', 'ws')}/all.feeds`, { headers: { authorization: 'phone' } })
      onTestFinished(() => socket.terminate())
      await once(socket, 'message')
      return async (message: object): Promise<unknown> => {
        socket.send(JSON.stringify(message))
        return JSON.parse(String((await once(socket, 'message'))[0]))
      }
    }
    const [calling, silent] = [await connect(), await connect()]
    expect(await calling({ of: 1, path: '/vault/note', args: ['early'] })).toMatchObject({ event: 'reply' })
    revoke('phone')
    expect(await calling({ of: 2, path: '/vault/note', args: ['late'] })).toEqual({ event: 'again', data: 0 })
    expect(await silent({ of: 1, path: '/room/said' })).toMatchObject({ event: 'problem', data: { status: 401 } })
    expect(await ref.ask.ran()).toEqual(['early'])
  },
)

export const thinker = behavior(import.meta, {
  name: 'dismissed-thinker',
  state: () => ({ begun: 0 }),
  handlers: {
    think: takes(z.int(), (ctx, ms) => (ctx.state.begun++, sleep(ms, 'thought', { signal: ctx.signal }))),
    begun: ctx => ctx.state.begun,
  },
  options: { think: { cancellable: true }, begun: { readonly: true, interleave: true } },
})

test.each([
  ['laptop', 'thought'],
  ['phone', 'aborted'],
])('when the phone is revoked, a running cancellable write of the %s ends with %s', async (authorization, outcome) => {
  const system = await createSystem({ threads: 0 })
  onTestFinished(() => system.close())
  const ref = await system.spawn(thinker)
  let revoked = ''
  const identify = ({ headers }: Request) => (headers.get('authorization') === revoked ? undefined : user('ann'))
  const api = gateway(system, { it: door(ref, { calls: ['think'], allow: user }) }, { identify })
  const reply = client(api, { headers: () => ({ authorization }) }).it.ask.think(
    authorization === 'phone' ? 60_000 : 300,
  )
  await expect.poll(() => ref.ask.begun(), { interval: 5 }).toBe(1)
  revoked = 'phone'
  void api.dismiss(user, () => true)
  expect(await reply.catch((error: { code: string }) => error.code)).toBe(outcome)
})

test("a door's rule that now refuses the caller ends its tell and its stream", async () => {
  const { ref, pageOf, revoke, block } = await open('rule', 'http')
  const page = await pageOf('phone')
  const values = await page.ask.values(100_000)
  const release = block()
  page.tell.note('late')
  await confirmed(page)
  revoke('phone')
  release()
  expect(await ref.ask.ran()).toEqual([])
  await expect(Array.fromAsync(values)).rejects.toThrow('cut off')
})

test('a paused stream sends nothing until its own caller resumes it', async () => {
  const system = await createSystem({ threads: 0 })
  onTestFinished(() => system.close())
  const api = gateway(
    system,
    { vault: door(await system.spawn(vault), { calls: ['values'], allow: user }) },
    { identify: ({ headers }) => user(headers.get('authorization')!) },
  )
  const send = (authorization: string, prefer: string, init?: RequestInit): Promise<Response> => {
    const headers = { authorization, prefer, 'content-type': 'application/json' }
    return api.fetch(new Request('http://localhost/vault/values', { ...init, headers }))
  }
  const reader = (await send('ann', 'resumable', { method: 'POST', body: '[1000]' })).body!.getReader()
  const read = async (): Promise<string> => Buffer.from((await reader.read()).value as Uint8Array).toString()
  void api.dismiss(user, () => true)
  let [text, count] = ['', -1]
  for (; !text.includes('pause'); count++) text = await read()
  const ticket = /"(.+)"/.exec(text)![1]
  const next = read()
  expect([(await send('bob', `resume=${ticket}`)).status, (await send('ann', 'resume=x')).status]).toEqual([403, 503])
  expect(await Promise.race([next, sleep(50, 'nothing')])).toBe('nothing')
  expect((await send('ann', `resume=${ticket}`)).status).toBe(204)
  expect(await next).toContain(`data: "${count} `)
})

test('a client that does not ask for pauses has its stream cut off', async () => {
  const { url, revoke } = await open('identify', 'http')
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '[100000]' }
  const response = await fetch(`${url}/vault/values`, init)
  revoke('phone')
  await expect(response.text()).rejects.toThrow('terminated')
})

test.each(['plain', 'sharded'])("a revoked session's tell does not run at a %s actor on another node", kind =>
  simulateNodes(1, async cluster => {
    const [here, there] = ['a', 'b'].map(name => cluster.system(name) as unknown as System) as [System, System]
    const groups = [await there.spawn(sharded(vault)), await here.spawn(sharded(vault))]
    const refs =
      kind === 'plain'
        ? [await here.spawn(vault, undefined, { on: node('b') })]
        : ['1', '2', '3', '4', '5', '6'].map(key => groups[1]!.at(key))
    let revoked = ''
    const identify = ({ headers }: Request) => (headers.get('authorization') === revoked ? undefined : user('ann'))
    for (const ref of refs) {
      const api = gateway(here, { vault: door(ref, { calls: ['note'], allow: user }) }, { identify })
      const release = here.channel<never>()
      ref.tell.block(release.receiver)
      revoked = ''
      for (const authorization of ['phone', 'laptop']) {
        const headers = { authorization, 'content-type': 'application/json' }
        const init = { method: 'POST', headers, body: `["${authorization}"]` }
        expect((await api.fetch(new Request('http://localhost/vault/note?tell', init))).status).toBe(202)
      }
      revoked = 'phone'
      void api.dismiss(user, () => true)
      release.close()
      expect(await ref.ask.ran()).toEqual(['laptop'])
    }
  }),
)
