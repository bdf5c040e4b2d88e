// `moved` and `shared` bytes under each host. Hosts copy, store and resend values, but take moved bytes only once.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { moved, pool, shared } from '@troupe/actors'
import { persistent, sqlite } from '@troupe/actors/persistent'
import { replicated } from '@troupe/paxos'
import { sharded, singleton } from '@troupe/ring'
import { afterAll, describe, expect, test } from 'vitest'
import { shelf } from '../fixtures/shelf.ts'
import { createTestSystem } from '../harness/system.ts'

const folder = mkdtempSync(join(tmpdir(), 'troupe-bytes-'))
const system = await createTestSystem({ threads: 3, store: sqlite(join(folder, 'store.db')) })
afterAll(async () => {
  await system.close()
  rmSync(folder, { recursive: true })
})

const HOSTS = {
  pool: (init: Uint8Array) => system.spawn(pool(shelf, { size: 1 }), init),
  sharded: async (init: Uint8Array, name: string) =>
    (await system.spawn(sharded(shelf, { name, init, shards: 2 }))).at('a'),
  persistent: async (init: Uint8Array, name: string) =>
    (await system.spawn(sharded(persistent(shelf), { name, init, shards: 2 }))).at('a'),
  singleton: (init: Uint8Array, name: string) => system.spawn(singleton(shelf, { name, init })),
  replicated: (init: Uint8Array, name: string) => system.spawn(replicated(shelf, { durable: false }), init, { name }),
}

describe.each(Object.entries(HOSTS))('%s', (host, spawn) => {
  test.each(Object.entries({ moved, shared }))(
    'takes %s bytes',
    { timeout: 60_000 },
    async (how, wrap: (bytes: Uint8Array) => Uint8Array) => {
      const all = [1, 2, 3, 4].map(first => Uint8Array.of(first))
      const isStored = host === 'persistent' || host === 'replicated'
      const takesInit = how === 'shared' || host === 'pool' || host === 'replicated'
      if (!takesInit) await expect(spawn(wrap(all[0]!), 'refused')).rejects.toThrow('use shared(…)')
      const ref = await spawn(takesInit ? wrap(all[0]!) : all.shift()!, `${host}-${how}`)
      expect(await ref.ask.isShared()).toBe(how === 'shared' && !isStored)
      expect(await ref.ask.swap(wrap(all.at(-3)!))).toEqual(Uint8Array.of(1))
      ref.tell.swap(wrap(all.at(-2)!))
      const once = isStored ? ref.with({ idempotencyKey: 'k' }) : ref
      expect(await once.ask.swap(wrap(all.at(-1)!))).toEqual(Uint8Array.of(3))
      if (isStored) expect(await once.ask.swap(wrap(Uint8Array.of(4)))).toEqual(Uint8Array.of(3))
      for (const bytes of all) expect(bytes.length).toBe(how === 'moved' ? 0 : 1)
    },
  )
})

test('the keys of all threads read the memory of a shared init', { timeout: 60_000 }, async () => {
  const group = await system.spawn(sharded(shelf, { name: 'many', init: shared(Uint8Array.of(1)), shards: 8 }))
  for (let key = 0; key < 30; key++) expect(await group.at(`${key}`).ask.isShared()).toBe(true)
})
