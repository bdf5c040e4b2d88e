// Earlier releases write to an indexed store: one that knows no index, and one that defines it differently.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { behavior, createSystem } from '@troupe/actors'
import { copyStore, findKeys, persistent, postgres, sqlite, type StoreDescription } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { hasPostgres, PostgresServer } from '../../packages/actors/test/fixtures/postgres-server.ts'
import { node, type Said } from '../harness/run.ts'
import { checkOut, missing, PREVIOUS, programs, V0_2_0, V0_4_0 } from './releases.ts'

const root = mkdtempSync(join(tmpdir(), 'troupe-index-'))
afterAll(() => rmSync(root, { recursive: true, force: true }))
let released: Promise<string> | undefined

const order = behavior(import.meta, {
  name: 'order',
  state: () => ({ customer: '' }),
  index: ({ customer }) => ({ customer }),
  handlers: { give: (ctx, customer: string) => void (ctx.state.customer = customer) },
})

/** Gives these orders to Ann, and returns the first complete answer, behind what was logged. */
async function ordersIn(store: StoreDescription, keys: readonly string[] = []): Promise<string[]> {
  await using system = await createSystem({ threads: 0, store })
  const logs: string[] = []
  system.on('log', ({ text }) => text.includes('index') && logs.push(text))
  const orders = await system.spawn(sharded(persistent(order), { shards: 1 }))
  for (const key of keys) await orders.at(key).with({ deadline: 60_000 }).ask.give('ann')
  for (;;) {
    const { items, incomplete } = await findKeys(orders, { orderBy: 'customer' })
    if (!incomplete) return [...logs, ...items.map(({ key, fields }) => `${fields.customer} ${key}`)]
  }
}

test.for(['PostgreSQL', 'SQLite'])('a rollback and a copy keep the index right on %s', async (kind, { skip }) => {
  const why = kind === 'PostgreSQL' && !hasPostgres ? 'PostgreSQL is not installed' : await missing()
  if (why !== undefined) skip(why)
  const server = kind === 'PostgreSQL' ? await PostgresServer.start() : undefined
  onTestFinished(() => server?.close())
  const location = server?.url ?? join(root, 'store.sqlite')
  const store = server ? postgres(location) : sqlite(location)
  await ordersIn(store, ['changed', 'forgotten', 'kept'])

  const cwd = await (released ??= checkOut(join(root, 'released'), V0_2_0))
  await node(['write-orders.ts', location], { cwd, timeout: 120_000 })
  const expected = ['ann kept', 'bob changed', 'bob created']
  expect(await ordersIn(store)).toEqual(expected)

  const copy = sqlite(join(root, `copy-of-${kind}.sqlite`))
  await copyStore(store, copy)
  expect(await ordersIn(copy)).toEqual(expected)
})

test('answers stay complete after the previous release has taken the index over', async ({ skip }) => {
  const why = hasPostgres ? await missing() : 'PostgreSQL is not installed'
  if (why !== undefined) skip(why)
  const server = await PostgresServer.start()
  onTestFinished(() => server.close())
  const cwd = await checkOut(join(root, 'previous'), PREVIOUS)
  await ordersIn(postgres(server.url), ['changed', 'forgotten', 'kept'])
  await using system = await createSystem({ threads: 0, store: postgres(server.url) })
  system.on('log', () => {})
  const orders = await system.spawn(sharded(persistent(order), { shards: 1 }))
  await node(['write-orders.ts', server.url, 'indexed'], { cwd, timeout: 120_000 })
  const { items, incomplete } = await findKeys(orders, { orderBy: 'customer' })
  expect([items.map(({ key }) => key), incomplete]).toEqual([['kept', 'changed', 'created'], undefined])
})

test('random defaults that 0.4.0 has only indexed are stored, and survive a rollback', async ({ skip }) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const old = await checkOut(join(root, 'tokens'), V0_4_0)
  const tokens = (cwd: string, step: string): Promise<Said> =>
    node(['index-tokens.ts', join(root, 'tokens.sqlite'), step], { cwd })
  await tokens(old, 'fill')
  await tokens(old, 'query')
  const shown = await tokens(programs, 'query')
  expect(shown).toEqual({ stdout: expect.stringMatching(/^([\da-f-]{36}\n){2}$/), stderr: '' })
  const later = [await tokens(old, 'query'), await tokens(programs, 'query'), await tokens(programs, 'ask')]
  expect(later).toEqual([shown, shown, shown])
})
