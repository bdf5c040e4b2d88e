// A real system's store under faults: of threads, of PostgreSQL, and of a cluster's configuration.
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { sites } from '../../src/hosting/index.ts'
import { copyDataDirs } from '../../src/internal.ts'
import { createSystem, type System, type SystemOptions } from '../../src/index.ts'
import { prometheus } from '../../src/metrics/index.ts'
import { postgres, sqlite } from '../../src/persistent.ts'
import { storeOf } from '../../src/persistent/store-of.ts'
import { hasPostgres, PostgresServer, sql } from '../fixtures/postgres-server.ts'
import { increment, storeUser } from '../fixtures/store-user.ts'

let folder: string
const systems: System[] = []
beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'troupe-store-'))))
afterEach(async () => {
  await Promise.allSettled(systems.splice(0).map(system => system.close()))
  rmSync(folder, { recursive: true, force: true })
})
async function start(options: SystemOptions): Promise<System> {
  const system = await createSystem({ threads: 0, askDeadline: 30_000, ...options })
  systems.push(system)
  for (const event of ['storeChanged', 'threadLost', 'threadBlocked', 'nodeChanged', 'minority'] as const)
    system.on(event, () => {})
  return system
}
const becomes = (system: System, state: string): Promise<string | undefined> =>
  new Promise(done => system.on('storeChanged', ({ to, error }) => to === state && done(error)))

describe('threads', () => {
  test('a thread makes its first commit while the main thread is blocked', async () => {
    const system = await start({ threads: 1, store: sqlite(join(folder, 'store.db')) })
    const [signal, done] = [join(folder, 'start'), join(folder, 'done')]
    const user = await system.spawn(storeUser)
    const finished = user.ask.incrementOnSignal('a', signal, done)
    await new Promise(resolve => setImmediate(resolve))
    writeFileSync(signal, '')
    const cell = new Int32Array(new SharedArrayBuffer(4))
    for (let ms = 0; ms < 20_000 && !existsSync(done); ms += 5) Atomics.wait(cell, 0, 0, 5)
    expect(existsSync(done)).toBe(true)
    await finished
    expect(readFileSync(done, 'utf8')).toBe('1')
  })

  test('the replacement of a lost thread reaches the store', async () => {
    const system = await start({ threads: 1, dataDir: folder })
    const user = await system.spawn(storeUser)
    await user.ask.increment('a')
    await expect(user.ask.exit()).rejects.toMatchObject({ code: 'thread-lost' })
    expect(await (await system.spawn(storeUser)).ask.increment('a')).toBe(2)
  })
})

describe('nodes', () => {
  let clusters = 0
  beforeEach(() => void clusters++)
  async function node(name: string, options: SystemOptions): Promise<System> {
    const cluster = `stores-${process.pid}-${clusters}`
    const system = await start({ ...options, node: { name, cluster, join: name === 'a' ? [] : ['a'] } })
    await expect.poll(() => sites(systems[0]!).find(site => site.name === name)?.state, { timeout: 10_000 }).toBe('up')
    return system
  }

  test('that each have their own dataDir are refused, and the others get no file', async () => {
    const a = await node('a', { dataDir: join(folder, 'a') })
    await node('b', { dataDir: join(folder, 'b') })
    await expect(storeOf(a).ready()).rejects.toMatchObject({
      code: 'store-unusable',
      message: expect.stringMatching(/must share one store.*node b has another one.*postgres\(url\)/),
    })
    expect(existsSync(join(folder, 'b', 'store.sqlite'))).toBe(false)
  })

  test('that join with another store are refused, and those with the same one go on', async () => {
    const a = await node('a', { dataDir: join(folder, 'a') })
    await increment(a, 'k')
    const b = await node('b', { dataDir: join(folder, 'b') })
    await expect(storeOf(b).ready()).rejects.toThrow(/node a has another one/)
    await expect(node('c', { store: sqlite(join(folder, 'c.db')) })).rejects.toThrow(/node a has another one/)
    const d = await node('d', { store: sqlite(join(folder, 'a', 'store.sqlite')) })
    expect([await increment(d, 'k'), await increment(a, 'k')]).toEqual([2, 3])
  })

  test('can get a store one by one, and a backup of their folders names it', async () => {
    const file = join(folder, 'b', 'shared.db')
    const a = await node('a', { dataDir: join(folder, 'a') })
    const b = await node('b', { dataDir: join(folder, 'b'), store: sqlite(file) })
    expect(await increment(b, 'k')).toBe(1)
    const { omitted } = await copyDataDirs(a, join(folder, 'backup'))
    expect(omitted).toEqual([{ path: file, why: expect.stringContaining('system.backup') }])
  })
})

test('a backup of a process without a node names its store', async () => {
  const system = await start({ dataDir: folder })
  expect((await copyDataDirs(system, join(folder, 'backup'))).omitted).toEqual([])
  await increment(system, 'a')
  expect((await copyDataDirs(system, join(folder, 'backup'))).omitted).toMatchObject([
    { path: join(folder, 'store.sqlite') },
  ])
})

test('metrics show commits, the oldest due message and failing messages, once the store is used', async () => {
  const system = await start({ dataDir: folder })
  await using metrics = await prometheus(system)
  expect(await metrics.text()).not.toContain('troupe_store')
  const store = storeOf(system)
  const due = Date.now() - 60_000
  const messages = [
    { kind: 'remind', name: 'late', body: '0', due },
    { kind: 'remind', name: 'bad', body: '0', due },
    { kind: 'fail', name: 'bad', tries: 1, error: 'no', retryAt: Date.now() + 60_000 },
  ] as const
  await store.send({ kind: 'commit', group: 'g', key: 'k', epoch: 0, messages })
  await store.send({ kind: 'commit', group: 'g', key: 'k', epoch: 0 })
  await store.sweep(['g'], Date.now(), 10)
  const text = await metrics.text()
  const value = (name: string): number => Number(new RegExp(`^troupe_store_${name}\\S* (.*)`, 'm').exec(text)?.[1])
  expect(['up', 'commits', 'fenced', 'transactions', 'failing'].map(value)).toEqual([1, 1, 1, 2, 1])
  expect(value('due_age')).toBeGreaterThanOrEqual(60)
  expect(value('commit_time')).toBeGreaterThan(0)
})

describe.skipIf(!hasPostgres)('PostgreSQL', () => {
  let server: PostgresServer
  let schemas = 0
  const store = () => postgres(server.url.replace('postgres@', 'postgres:s3cret@'), { schema: `s${++schemas}` })
  beforeAll(async () => void (server = await PostgresServer.start()))
  afterAll(() => server.close())

  test('the start waits for the server; an outage is reported without the password, and loses nothing', async () => {
    await server.stop()
    const [system] = await Promise.all([start({ threads: 1, store: store() }), server.restart()])
    const user = await system.spawn(storeUser)
    await user.ask.increment('a')
    await server.crash()
    const second = user.ask.increment('a')
    expect(await becomes(system, 'down')).toContain(`127.0.0.1:${server.port}`)
    expect(JSON.stringify(system.health())).not.toContain('s3cret')
    const up = becomes(system, 'up')
    await server.restart()
    expect(await second).toBe(2)
    await up
  })

  test('a read-only database is down, and the close keeps its deadline', async () => {
    const system = await start({ store: store() })
    await increment(system, 'a')
    await server.restart({ default_transaction_read_only: 'on' })
    try {
      const outcome = storeOf(system).send({ kind: 'commit', group: 'g', key: 'k', epoch: 0, state: '1' })
      expect(await becomes(system, 'down')).toContain('read-only')
      await expect(system.close({ deadline: 300 })).rejects.toThrow('has not confirmed 1 commit')
      expect(await outcome).toMatchObject({ kind: 'failed', why: 'unknown' })
    } finally {
      await server.restart({ default_transaction_read_only: 'off' })
    }
  })

  test('a restored backup is reported, and a close leaves no session', async () => {
    const description = store()
    const system = await start({ threads: 1, store: { ...description, lanes: 1 } })
    const reported = new Promise(done => system.on('storeRewound', done))
    const user = await system.spawn(storeUser)
    await user.ask.listen()
    await increment(system, 'a')
    const restore = await server.backup()
    await increment(system, 'a')
    await restore()
    expect(await increment(system, 'a')).toBe('rewound')
    await reported
    await user.ask.ready()
    expect(await user.ask.rewinds()).toBe(1)
    await system.close()
    expect(await sql(server.url, `select from ${description.schema}.session`)).toEqual([])
  })
})
