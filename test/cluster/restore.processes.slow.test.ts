// A restore gives out no fencing token and no event id again.
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { behavior, createSystem, event, type System } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import { fencingToken, persistent, postgres } from '@troupe/actors/persistent'
import { lockServer, mutex } from '@troupe/lock'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, onTestFinished, test } from 'vitest'
import { hasPostgres, PostgresServer } from '../../packages/actors/test/fixtures/postgres-server.ts'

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
function expectToGrow(tokens: readonly (number | bigint)[]): void {
  expect(tokens).toEqual([...new Set(tokens)].toSorted((a, b) => (a < b ? -1 : 1)))
}

test.each([[['a']], [['a', 'b', 'c']]])('of the nodes %j', { timeout: 120_000 }, async names => {
  const root = mkdtempSync(join(tmpdir(), 'restore-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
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
  // Two restores in the first minute of a lock server skip to the same token, so each is compared with the original.
  expectToGrow(locked.slice(0, 3))
  expectToGrow(locked.toSpliced(2, 1))
  expectToGrow(owned)
  // A restart keeps the prefix of the ids, and each restore has a new one.
  const prefixes = ids.map(id => id.slice(0, id.lastIndexOf('.')))
  expect(prefixes.map(prefix => prefixes.indexOf(prefix))).toEqual([0, 0, 2, 3, 3])
})

test.skipIf(!hasPostgres)('of PostgreSQL', { timeout: 120_000 }, async () => {
  const server = await PostgresServer.start()
  onTestFinished(() => server.close())
  const token = async (): Promise<number> => {
    await using system = await createSystem({ threads: 0, store: postgres(server.url) })
    return await tokenOfOwner(system)
  }
  const tokens = [await token()]
  const restore = await server.backup()
  tokens.push(await token(), await token())
  await restore()
  expectToGrow([...tokens, await token()])
})
