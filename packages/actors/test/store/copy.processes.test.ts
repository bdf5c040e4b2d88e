import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import type { StateStore } from '../../src/store/contract.ts'
import { postgres, sqlite, type StoreDescription } from '../../src/store/description.ts'
import { backupStore } from '../../src/store/sql/backup.ts'
import { copyStore } from '../../src/store/sql/copy.ts'
import { openStore } from '../../src/store/sql/open.ts'
import { hasPostgres, PostgresServer, viaPort } from '../fixtures/postgres-server.ts'
import { TcpProxy } from '../fixtures/tcp-proxy.ts'
import { Writer } from './client.ts'
import { expectSample, writeSample } from './sample.ts'

const SAMPLE = { keys: 1, rows: 2, receipts: 1, messages: 5 }
const other = { group: 'other', key: 'a' }

async function using<T>(description: StoreDescription, work: (store: StateStore) => Promise<T>): Promise<T> {
  const store = await openStore(description)
  try {
    return await work(store)
  } finally {
    await store.close()
  }
}

describe.skipIf(!hasPostgres)('copyStore', () => {
  let server: PostgresServer
  let folder: string
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'troupe-copy-'))
    server = await PostgresServer.start()
  })
  afterAll(async () => {
    await server.close()
    rmSync(folder, { recursive: true })
  })
  let stores = 0
  const newStore = {
    sqlite: () => sqlite(join(folder, `${++stores}.sqlite`)),
    postgres: () => postgres(server.url, { schema: `s${++stores}` }),
  }

  test('takes everything to PostgreSQL and back, over several pages, and leaves the source as it is', async () => {
    const [first, second, third] = [newStore.sqlite(), newStore.postgres(), newStore.sqlite()]
    const rows = Array.from({ length: 2_500 }, (_, n) => [`${1_000 + n}`, `{"z":${n},"a":"\\\\é"}`] as const)
    await using(first, store => writeSample(store).then(() => new Writer(store).commit(other, 0, { rows })))
    const expected = { ...SAMPLE, rows: SAMPLE.rows + rows.length }
    expect([await copyStore(first, second), await copyStore(second, third)]).toEqual([expected, expected])
    for (const description of [first, second, third]) {
      await using(description, async store => {
        await expectSample(store)
        expect((await store.rows({ ...other, limit: 9_999 })).items).toEqual(rows)
      })
    }
  })

  test('restores a backup of PostgreSQL, which shows one moment of a store that is being written', async () => {
    const [live, saved, restored] = [newStore.postgres(), newStore.sqlite(), newStore.postgres()]
    const filler = Array.from({ length: 4_500 }, (_, n) => [`filler ${n}`, '0'] as const)
    let count = 0
    await using(live, async store => {
      await writeSample(store)
      const writer = new Writer(store)
      const epoch = await writer.commit(other, 0, { state: '0', rows: [...filler, ['last', '0']] })
      const backup = { isDone: false }
      const written = backupStore(live, saved.path).finally(() => (backup.isDone = true))
      while (!backup.isDone) await writer.commit(other, epoch, { state: `${++count}`, rows: [['last', `${count}`]] })
      await written
    })
    expect(await copyStore(saved, restored)).toEqual({ ...SAMPLE, keys: 2, rows: SAMPLE.rows + filler.length + 1 })
    await using(restored, async store => {
      const { state } = (await store.peek(other))!
      expect((await store.rows({ ...other, prefix: 'last', limit: 1 })).items).toEqual([['last', state]])
      expect(Number(state)).toBeLessThan(count)
    })
  })

  test.each([
    ['sqlite', 'postgres'],
    ['postgres', 'sqlite'],
  ] as const)('from %s to %s refuses what would lose data', async (fromKind, toKind) => {
    const [from, to] = [newStore[fromKind](), newStore[toKind]()]
    await expect(copyStore(from, to)).rejects.toThrow('there is no store')
    expect([from, to].some(store => store.kind === 'sqlite' && existsSync(store.path))).toBe(false)
    await using(from, writeSample)
    await expect(copyStore(from, from)).rejects.toThrow('the source itself')
    for (const open of [from, to]) {
      await using(open, store => expect(copyStore(from, to)).rejects.toThrow(`${store.info.location} is in use`))
    }
    expect([await copyStore(from, to), await copyStore(from, to)]).toEqual([SAMPLE, SAMPLE])
    await using(from, store => new Writer(store).commit(other, 0, { state: '1' }))
    await expect(copyStore(from, to)).rejects.toThrow('not empty')
  })

  test.each([
    ['half-way', /insert into \S+receipt/, 0],
    ['behind its commit', /^Q....commit/s, 1],
  ])('can be repeated after an interruption %s', async (_, request, keysBetween) => {
    const proxy = await TcpProxy.start(server.port)
    onTestFinished(() => proxy.close())
    const [from, to] = [newStore.sqlite(), newStore.postgres()]
    await using(from, writeSample)
    proxy.loseAnswer(request)
    await expect(copyStore(from, { ...to, url: viaPort(to.url, proxy.port) })).rejects.toMatchObject({
      code: 'store-unavailable',
    })
    expect(await using(to, store => store.counts())).toHaveLength(keysBetween)
    expect(await copyStore(from, to)).toEqual(SAMPLE)
    await using(to, expectSample)
  })
})
