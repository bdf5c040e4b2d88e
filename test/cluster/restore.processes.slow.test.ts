// A restore gives out no fencing token and no event id again.
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { behavior, createSystem, event, type System } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import { backupStore, copyStore, fencingToken, persistent, postgres, sqlite } from '@troupe/actors/persistent'
import { lockServer, mutex } from '@troupe/lock'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, onTestFinished, test, vi } from 'vitest'
import { hasPostgres, PostgresServer, sql } from '../../packages/actors/test/fixtures/postgres-server.ts'

/** Without statx, Node.js reports the time of a file's last change as its birthtime. */
const kernel = vi.hoisted(() => {
  const state = { hasStatx: true }
  const fs = process.getBuiltinModule('node:fs')
  const { statSync } = fs
  vi.spyOn(fs, 'statSync').mockImplementation((path, options) => {
    const stats = statSync(path, options)
    if (!state.hasStatx && stats !== undefined && 'ctimeNs' in stats) stats.birthtimeNs = stats.ctimeNs
    return stats
  })
  return state
})

const said = event<number>('said')
const room = behavior(import.meta, { name: 'room', state: () => ({}), handlers: { say: ctx => said.emit(ctx, 0) } })
const owner = behavior(import.meta, {
  name: 'owner',
  state: () => ({ count: 0 }),
  handlers: { add: ctx => ++ctx.state.count, token: ctx => fencingToken(ctx) },
})

async function tokenOfOwner(system: System): Promise<number> {
  const key = (await system.spawn(sharded(persistent(owner), { shards: 1 }))).at('key')
  await key.ask.add()
  return await key.ask.token()
}
/** Emits an event, and returns its id as a page gets it. */
async function idOfEvent(system: System, replicas: number): Promise<string> {
  const lobby = await system.spawn(replicated(room, { replicas }))
  await lobby.with({ deadline: 30_000 }).ask.say()
  const api = gateway(system, { lobby: door(lobby, { events: { said }, allow: anyone }) })
  const response = await api.fetch(new Request('http://localhost/lobby/said?past=1'))
  let text = ''
  for await (const chunk of response.body!.pipeThrough(new TextDecoderStream())) {
    const id = /^id: ?(.+)$/m.exec((text += chunk))?.[1]
    if (id !== undefined) return id
  }
  throw new Error(`no event has come: ${text}`)
}
async function tokenIn(store: ReturnType<typeof sqlite> | ReturnType<typeof postgres>): Promise<number> {
  await using system = await createSystem({ threads: 0, store })
  return await tokenOfOwner(system)
}
function temporaryFolder(): string {
  const root = mkdtempSync(join(tmpdir(), 'restore-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  return root
}
function expectToGrow(tokens: readonly (number | bigint)[]): void {
  expect(tokens).toEqual([...new Set(tokens)].toSorted((a, b) => (a < b ? -1 : 1)))
}

test.each([[['a']], [['a', 'b', 'c']]])('of the nodes %j', { timeout: 120_000 }, async names => {
  const root = temporaryFolder()
  const [locked, owned, ids]: [bigint[], number[], string[]] = [[], [], []]
  const replicas = names.length
  const run = async (folder: string, backup?: string): Promise<void> => {
    const node = { cluster: `restore-${process.pid}-${replicas}`, expect: replicas, join: names }
    const start = (name: string) =>
      createSystem({ threads: 0, dataDir: join(root, folder, name), node: { ...node, name } })
    const systems = await Promise.all(names.map(start))
    try {
      for (const system of systems) system.on('log', () => {})
      const [a] = systems as [System]
      const locks = await a.spawn(replicated(lockServer, { replicas }), { longest: 1_000 })
      const [lock, other] = [mutex(locks, 'one'), mutex(locks, 'other', { renew: false })]
      locked.push(await lock.using(held => held.token, { lease: 1_000 }))
      if (replicas === 1) owned.push(await tokenOfOwner(a))
      ids.push(await idOfEvent(a, replicas))
      if (backup === undefined) return
      // With a lease in it, the log could continue from the time of the backup.
      await other.acquire({ lease: 1_000 })
      await a.backup(join(root, backup))
    } finally {
      await Promise.all(systems.map(system => system.close()))
    }
  }
  await run('data', 'backup')
  await run('data')
  cpSync(join(root, 'backup'), join(root, 'again'), { recursive: true })
  for (const folder of ['backup', 'again', 'again']) await run(folder)
  expectToGrow(locked)
  expectToGrow(owned)
  // A restart keeps the prefix of the ids, and each restore has a new one.
  const prefixes = ids.map(id => id.slice(0, id.lastIndexOf('.')))
  expect(prefixes.map(prefix => prefixes.indexOf(prefix))).toEqual([0, 0, 2, 3, 3])
})

test.skipIf(!hasPostgres)('of PostgreSQL', { timeout: 120_000 }, async () => {
  const server = await PostgresServer.start()
  onTestFinished(() => server.close())
  const token = (): Promise<number> => tokenIn(postgres(server.url))
  const tokens = [await token()]
  const restore = await server.backup()
  tokens.push(await token(), await token())
  await restore()
  expectToGrow([...tokens, await token()])
})

test('a lock server in a copied data folder logs once for how long it grants nothing', async () => {
  const root = temporaryFolder()
  const warningsIn = async (folder: string): Promise<string[]> => {
    const node = { name: 'a', cluster: `copied-${process.pid}` }
    await using system = await createSystem({ threads: 0, dataDir: join(root, folder), node })
    const warnings: string[] = []
    system.on('log', ({ text }) => text.includes('grants no lock') && warnings.push(text))
    const locks = await system.spawn(replicated(lockServer, { replicas: 1 }), { longest: 900_000 })
    for (const name of ['one', 'two']) await (await mutex(locks, name).tryAcquire())?.release()
    return warnings
  }
  expect(await warningsIn('data')).toEqual([])
  cpSync(join(root, 'data'), join(root, 'copy'), { recursive: true })
  expect(await warningsIn('copy')).toEqual([expect.stringMatching(/copied data folder.* for (8\d\d|900) s/)])
})

test('a restored lock server does not start while the clock is behind its backup', { timeout: 60_000 }, async () => {
  const root = temporaryFolder()
  const token = async (folder: string, backup?: string): Promise<bigint> => {
    const node = { name: 'a', cluster: `behind-${process.pid}` }
    await using system = await createSystem({ threads: 0, dataDir: join(root, folder, 'a'), node })
    system.on('log', () => {})
    const locks = await system.spawn(replicated(lockServer, { replicas: 1 }), { longest: 200 })
    if (backup !== undefined) await system.backup(join(root, backup))
    return await mutex(locks, 'one').using(held => held.token, { lease: 200 })
  }
  const first = await token('data', 'backup')
  const realNow = Date.now
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => realNow() - 3_600_000)
  onTestFinished(() => clock.mockRestore())
  await expect(token('backup')).rejects.toThrow(/its backup is 3\d+ s ahead of this node's clock.*set the clock/)
  const afterRestart = await token('data')
  clock.mockRestore()
  expectToGrow([first, afterRestart, await token('backup')])
})

/** Makes a store look as if only a release before 0.5.0 had used it. */
const AS_OF_OLD_RELEASE = (s: string): string => `update ${s}actor set epoch = 1; update ${s}store set origin = null`

test.for(['backup', 'copy', 'copyStore', 'copyStore without statx'])(
  'an older SQLite store has small tokens until it is restored: %s',
  async kind => {
    kernel.hasStatx = !kind.endsWith('without statx')
    onTestFinished(() => void (kernel.hasStatx = true))
    const root = temporaryFolder()
    const [path, saved] = [join(root, 'store.sqlite'), join(root, 'saved.sqlite')]
    const token = (): Promise<number> => tokenIn(sqlite(path))
    await token()
    const database = new DatabaseSync(path)
    database.exec(`${AS_OF_OLD_RELEASE('')}, counter = 1`)
    database.close()
    const tokens = [await token()]
    if (kind === 'copy') cpSync(path, saved)
    else await backupStore(sqlite(path), saved)
    tokens.push(await token(), await token())
    expect(tokens.at(-1)).toBeLessThan(100)
    for (let count = 0; count < 2; count++) {
      if (kind !== 'backup') rmSync(path)
      if (kind.startsWith('copyStore')) await copyStore(sqlite(saved), sqlite(path))
      else writeFileSync(path, readFileSync(saved))
      tokens.push(await token())
    }
    expectToGrow(tokens)
  },
)

test.skipIf(!hasPostgres)(
  'an older PostgreSQL store has small tokens until it is copied, or a standby takes over',
  { timeout: 120_000 },
  async () => {
    const server = await PostgresServer.start()
    onTestFinished(() => server.close())
    const url = await server.createDatabase()
    await tokenIn(postgres(url))
    await sql(url, `${AS_OF_OLD_RELEASE('troupe.')}; select setval('troupe.counter', 1)`)
    const tokens = [await tokenIn(postgres(url))]
    const copy = await server.createDatabase(`template ${new URL(url).pathname.slice(1)}`)
    await server.crash()
    await server.restart()
    const standby = await server.startStandby()
    onTestFinished(() => standby.close())
    tokens.push(await tokenIn(postgres(url)))
    expect(tokens.at(-1)).toBeLessThan(100)
    tokens.push(await tokenIn(postgres(copy)))
    await standby.promote()
    expectToGrow([...tokens, await tokenIn(postgres(url.replace(`:${server.port}`, `:${standby.port}`)))])
  },
)

test.skipIf(!hasPostgres)(
  'a server that refuses pg_current_wal_lsn() gets a warning, and a copy is still detected',
  async () => {
    const server = await PostgresServer.start()
    onTestFinished(() => server.close())
    const url = await server.createDatabase()
    await tokenIn(postgres(url))
    await sql(url, `${AS_OF_OLD_RELEASE('troupe.')}; select setval('troupe.counter', 1)`)
    await sql(url, 'alter function pg_current_wal_lsn rename to refused')
    using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
    const tokens = [await tokenIn(postgres(url))]
    const copy = await server.createDatabase(`template ${new URL(url).pathname.slice(1)}`)
    tokens.push(await tokenIn(postgres(url)))
    expect(tokens.at(-1)).toBeLessThan(100)
    expectToGrow([...tokens, await tokenIn(postgres(copy))])

    await sql(url, /run once: (.*)/.exec(String(warn.mock.lastCall![0]))![1]!)
    warn.mockClear()
    expect(await tokenIn(postgres(url))).toBeGreaterThan(2 ** 32)
    expect(warn).not.toHaveBeenCalled()
  },
)

test('an older SQLite store keeps its small tokens when statx comes or goes', async () => {
  onTestFinished(() => void (kernel.hasStatx = true))
  const path = join(temporaryFolder(), 'store.sqlite')
  await tokenIn(sqlite(path))
  const file = new DatabaseSync(path)
  file.exec(`${AS_OF_OLD_RELEASE('')}, counter = 1`)
  file.close()
  for (const hasStatx of [true, false, true]) {
    kernel.hasStatx = hasStatx
    expect(await tokenIn(sqlite(path))).toBeLessThan(100)
  }
})
