// The inspector with a real PostgreSQL as the store: while it works, while it is down, and while it hangs.
import { randomUUID } from 'node:crypto'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createSystem, type System } from '@troupe/actors'
import { inspect, type Inspector, type ViewName, type ViewResult } from '@troupe/actors/dashboard'
import { persistent, postgres } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { hasPostgres, PostgresServer, sql, viaPort } from '../../packages/actors/test/fixtures/postgres-server.ts'
import { TcpProxy } from '../../packages/actors/test/fixtures/tcp-proxy.ts'
import { order, subscription } from '../fixtures/shop.ts'

type LinkRow = ViewResult<'nodes'>['nodes'][number]['links'][number]

const patient = { timeout: 30_000, interval: 200 }
/** What `connect` gives a view. */
const VIEW_TIMEOUT_MS = 15_000
const PASSWORD = 'hunter2'
const RUN = { group: 'order', key: '1042' }

describe.skipIf(!hasPostgres)('with PostgreSQL', () => {
  const folder = mkdtempSync(join(tmpdir(), 'troupe-inspect-'))
  const systems: System[] = []
  /** The way of each node to the server. */
  const proxies: TcpProxy[] = []
  let server: PostgresServer
  let inspector: Inspector

  async function start(name: string, cluster: string): Promise<System> {
    const proxy = await TcpProxy.start(server.port)
    const store = postgres(viaPort(server.url.replace('@', `:${PASSWORD}@`), proxy.port))
    const node = { name, cluster, join: ['a'], within: 60_000 }
    const system = await createSystem({ threads: name === 'a' ? 1 : 0, dataDir: join(folder, name), store, node })
    for (const event of ['fault', 'log', 'storeChanged', 'nodeChanged', 'threadBlocked'] as const)
      system.on(event, () => {})
    proxies.push(proxy)
    systems.push(system)
    return system
  }
  beforeAll(async () => {
    server = await PostgresServer.start()
    const cluster = randomUUID()
    const a = await start('a', cluster)
    await start('b', cluster)
    inspector = await inspect(a, { actions: true, state: true })
    const subscriptions = await a.spawn(sharded(persistent(subscription), { shards: 2 }))
    await Promise.all([
      subscriptions.at('ann').ask.subscribe('valid'),
      subscriptions.at('bob').ask.subscribe('expired'),
    ])
    await (await a.spawn(sharded(order, { shards: 2 }))).at(RUN.key).ask.start({ item: 'pan', price: 8_900 })
  }, 120_000)
  afterAll(async () => {
    await Promise.allSettled(systems.map(system => system.close({ deadline: 1_000 })))
    await Promise.all([server.close(), ...proxies.map(proxy => proxy.close())])
    rmSync(folder, { recursive: true, force: true })
  })

  const links = async (): Promise<LinkRow[]> => (await inspector.view('nodes')).nodes.flatMap(node => node.links)
  const problems = async (): Promise<string[]> => (await inspector.view('problems')).problems.map(({ kind }) => kind)
  const storeViews = (): Promise<ViewResult<ViewName>[]> =>
    Promise.all([
      inspector.view('problems'),
      inspector.view('stored'),
      inspector.view('keys', { group: 'subscription' }),
      inspector.view('messages', { group: 'subscription' }),
      inspector.view('runs'),
      inspector.view('run', RUN),
      inspector.view('actor', { actor: 'subscription/ann' }),
    ])
  const silences = async (): Promise<string[]> =>
    (await storeViews()).map(({ unanswered }) => unanswered.map(({ why }) => why).join())
  const all = (why: string): string[] => Array.from({ length: 7 }, () => why)
  function hang(some: readonly TcpProxy[]): void {
    for (const proxy of some) Object.assign(proxy, { isBlackHole: true }).silence()
    onTestFinished(async () => {
      for (const proxy of some) Object.assign(proxy, { isBlackHole: false }).cut()
      await expect.poll(links, patient).toMatchObject([{ up: true }, { up: true }])
    })
  }

  test('each view has what is stored', async () => {
    await expect.poll(problems, patient).toEqual(['stuck-run', 'failing-message'])
    expect(await storeViews()).toMatchObject([
      { unanswered: [] },
      {
        store: { kind: 'postgres' },
        groups: [
          { group: 'order', workflow: true, keys: 1 },
          { group: 'subscription', keys: 2, failing: 1 },
        ],
      },
      { keys: [{ key: 'ann' }, { key: 'bob' }] },
      { messages: [{ rule: 'every 30 d' }, { key: 'bob', error: expect.stringContaining('expired') }] },
      { counts: [{ status: 'stuck', count: 1 }], runs: [RUN] },
      { run: { status: 'stuck', steps: [{ name: 'charge card' }, { name: 'reserve item' }] } },
      { stored: { state: { text: '{ card: "valid", renewals: 0 }' } } },
    ])
    expect(await links()).toMatchObject([1, 2].map(() => ({ kind: 'store', up: true, lastError: null })))
  })

  test("an operator's backup includes the database's contents, as a SQLite file", async () => {
    const { message } = await inspector.act('backup', { folder: join(folder, 'backup') })
    expect(message).not.toContain('lacks')
    expect(existsSync(join(folder, 'backup', 'store.sqlite'))).toBe(true)
  })

  test('a server that is down is named by each view, and its error stays with its time', async () => {
    await server.crash()
    await expect.poll(silences, patient).toEqual(all('store'))
    const down = { up: false, lastError: { message: expect.stringContaining('the store at postgres://') } }
    await expect.poll(links, patient).toMatchObject([down, down])
    await expect.poll(problems, patient).toEqual(['link-down', 'link-down'])
    await expect(inspector.act('resume', RUN)).rejects.toThrow('the store at postgres://')
    expect(JSON.stringify([await links(), await storeViews()])).not.toContain(PASSWORD)

    await server.restart()
    await expect.poll(links, patient).toMatchObject([{ up: true }, { up: true }])
    await expect.poll(silences, patient).toEqual(all(''))
    const [{ lastError }] = (await links()) as [LinkRow]
    const { at } = await inspector.view('nodes')
    await expect.poll(async () => (await inspector.view('nodes')).at, patient).toBeGreaterThan(at)
    expect((await links())[0]!.lastError).toEqual({ at: lastError!.at, message: expect.any(String) })
  })

  test('another node reads the store, if the one that answers cannot', async () => {
    hang(proxies.slice(0, 1))
    await expect.poll(links, patient).toMatchObject([{ up: false }, { up: true }])
    await expect.poll(silences, patient).toEqual(all(''))
  })

  test('a server that hangs is named by each view, and gets no action', async () => {
    hang(proxies)
    await expect.poll(links, patient).toMatchObject([{ up: false }, { up: false }])
    await expect.poll(silences, patient).toEqual(all('store'))
    // A known silence is no timeout, after which the message might still be deleted.
    const discarding = inspector.act('discard', { group: 'subscription', key: 'bob', name: 'renew' })
    await expect(discarding).rejects.toMatchObject({ code: 'failed' })
  })

  test('a view of many slow queries ends in its time', async () => {
    await sql(
      server.url,
      `alter table troupe.actor rename to fast_actor;
       create view troupe.actor as select * from troupe.fast_actor
         where (select pg_sleep(case when current_query() like '%order by key%' then 3 else 0 end)) is not null`,
    )
    const startedAt = performance.now()
    expect((await inspector.view('runs', { limit: 7 })).unanswered).toMatchObject([{ why: 'store' }])
    expect(performance.now() - startedAt).toBeLessThan(VIEW_TIMEOUT_MS)
  })
})

test.skipIf(!hasPostgres)('a server that no actor uses is checked too', async () => {
  const server = await PostgresServer.start()
  onTestFinished(() => server.close())
  await using system = await createSystem({ threads: 0, store: postgres(server.url) })
  system.on('storeChanged', () => {})
  const inspector = await inspect(system)
  await server.crash()
  expect((await inspector.view('nodes')).nodes[0]!.links).toMatchObject([
    { up: false, lastError: { message: expect.stringContaining('ECONNREFUSED') } },
  ])
})
