import {
  copyFileSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { StateStore } from '../../src/store/contract.ts'
import { sqlite } from '../../src/store/description.ts'
import { INDEX_RETENTION_MS } from '../../src/store/index-contract.ts'
import { backupStore } from '../../src/store/sql/backup.ts'
import { openStore } from '../../src/store/sql/open.ts'
import { SqliteFile } from '../../src/store/sql/sqlite/file.ts'
import { reasonWithCode } from '../../src/store/sql/sqlite/result-codes.ts'
import { SQLITE_MIGRATIONS } from '../../src/store/sql/sqlite/schema.ts'
import { SqliteStore } from '../../src/store/sql/sqlite/sqlite.ts'
import { commitOf, Writer } from './client.ts'
import { storeContract } from './contract.ts'
import { expectRowsToFence, fencingContract } from './fencing.ts'
import { indexContract } from './indexes.ts'
import { jointCommitContract } from './joint-commits.ts'
import { processContract } from './processes.ts'
import { expectSample, useAsActors, useAsOperator } from './sample.ts'

const folder = mkdtempSync(join(tmpdir(), 'troupe-sqlite-'))
afterAll(() => rmSync(folder, { recursive: true }))
let files = 0
const newPath = (): string => join(folder, `${++files}.sqlite`)
const a = { group: 'g', key: 'a' }

async function openFile(path = newPath(), migrations = SQLITE_MIGRATIONS): Promise<SqliteFile> {
  const file = await SqliteFile.open(path, migrations)
  onTestFinished(() => file.close())
  return file
}

function execute(path: string, sql: string): void {
  const database = new DatabaseSync(path)
  database.exec(sql)
  database.close()
}

describe('the store in SQLite', () => {
  let store: StateStore
  beforeAll(async () => void (store = await openStore(sqlite(join(folder, 'new', 'folder', 'store.sqlite')))))
  afterAll(() => store.close())
  storeContract(() => store)
  jointCommitContract(() => store)
  fencingContract(() => store)
  processContract(() => store)
  indexContract(() => store)

  test('a node without a row writes nothing', async () => {
    const file = await openFile()
    await expectRowsToFence(new SqliteStore(file), sqlite(file.path))
  })
})

describe('its file', () => {
  test('keeps its id and its data, and another file has another id', async () => {
    const first = new SqliteStore(await openFile())
    await new Writer(first).commit(a, 0, { state: '1' })
    await first.close()
    await expect(first.peek(a)).rejects.toThrow('closed')
    const again = new SqliteStore(await openFile(first.info.location))
    expect([again.info.id, (await again.peek(a))?.state]).toEqual([first.info.id, '1'])
    expect((await openFile()).id).not.toBe(first.info.id)
  })

  test('has triggers only while it has an index, and they apply to a connection that was open before', async () => {
    const file = await openFile()
    const { index } = new SqliteStore(file)
    const hasTriggers = (): boolean => file.get(`select 1 from sqlite_schema where type = 'trigger'`) !== undefined
    const writer = new Writer(new SqliteStore(await openFile(file.path)))
    const epoch = await writer.commit(a, await writer.commit(a, 0, { state: '1' }), { state: '2' })
    expect(hasTriggers()).toBe(false)
    await index.reset({ group: 'other', definition: 'd' }, 0)
    await index.reset({ group: a.group, definition: 'd' }, 1)
    await index.expire(INDEX_RETENTION_MS, 10)
    await writer.commit(a, epoch, { state: '3' })
    expect(await index.status(a.group)).toMatchObject({ stale: 1 })
    await index.expire(INDEX_RETENTION_MS + 1, 10)
    expect(hasTriggers()).toBe(false)
  })

  test('is synced at each commit', async () => {
    expect((await openFile()).get('pragma synchronous')).toEqual({ synchronous: 2 })
  })

  test('a SQLite store works without a temporary folder', async () => {
    expect((await openFile()).get('pragma temp_store')).toEqual({ temp_store: 2 })
  })

  test('of format 1 opens whole', async () => {
    const path = newPath()
    copyFileSync(join(import.meta.dirname, 'format-1.sqlite'), path)
    await expectSample(new SqliteStore(await openFile(path)))
  })

  test('is migrated whole or not at all, and the previous release still opens it', async () => {
    const { path } = await openFile()
    const added = 'alter table store add column extra text'
    await expect(openFile(path, [...SQLITE_MIGRATIONS, `${added}; select broken`])).rejects.toThrow('broken')
    await openFile(path, [...SQLITE_MIGRATIONS, added])
    const format = SQLITE_MIGRATIONS.length + 1
    expect((await openFile(path)).get('select format, extra from store')).toEqual({ format, extra: null })
  })

  const spoil = (path: string, from: number): void => writeFileSync(path, readFileSync(path).fill(0xff, from))
  test.each<[string, (path: string) => void, RegExp]>([
    [
      'of a newer format',
      path => execute(path, 'update store set format = 99, oldest_format = 99'),
      /format 99.*upgrade/,
    ],
    [
      'of another program',
      path => execute(path, 'pragma journal_mode = delete; pragma application_id = 0'),
      /another program/,
    ],
    ['that is no database', path => writeFileSync(path, 'some notes\n'.repeat(99)), /no SQLite database/],
    ['that is damaged', path => spoil(path, 100), /damaged.*backup/],
    ['that is cut short', path => writeFileSync(path, readFileSync(path).subarray(0, 8192)), /damaged.*backup/],
    ['without one of its tables', path => execute(path, 'drop table entry'), /damaged.*entry/],
  ])('%s is refused, and left unchanged', async (_, change, message) => {
    const file = await openFile()
    file.close()
    change(file.path)
    const before = readFileSync(file.path)
    const opening = openStore(sqlite(file.path))
    await expect(opening).rejects.toThrow(message)
    await expect(opening).rejects.toMatchObject({
      code: 'store-unusable',
      message: expect.stringContaining(file.path) as string,
    })
    expect(readFileSync(file.path).equals(before)).toBe(true)
    expect(existsSync(`${file.path}-wal`)).toBe(false)
  })

  test('cannot be a folder', async () => {
    await expect(openStore(sqlite(folder))).rejects.toThrow('it must be a file')
  })
})

test('a full disk stores nothing of the batch, and the same batch works later', async () => {
  const file = await openFile()
  const store = new SqliteStore(file)
  const writer = new Writer(store)
  const epoch = await writer.commit(a, 0, { state: '1' })
  file.database.exec('pragma max_page_count = 1')
  const batch = writer.batch(commitOf(a, epoch, { state: '2', rows: [['large', `"${'x'.repeat(99_999)}"`]] }))
  await expect(store.exchange(batch)).rejects.toThrow('SQLITE_FULL')
  expect((await store.peek(a))?.state).toBe('1')
  file.database.exec('pragma max_page_count = 9999')
  expect(await writer.apply(batch)).toEqual([{ kind: 'committed', epoch }])
})

test('a SQLite error names its extended result code', () => {
  const errors = [778, 6410, 1034, 1544, 1].map(errcode => Object.assign(new Error('failed'), { errcode }))
  expect(errors.map(reasonWithCode)).toEqual([
    'failed, SQLITE_IOERR_WRITE, code 778',
    'failed, SQLITE_IOERR_GETTEMPPATH, code 6410',
    'failed, SQLITE_IOERR_FSYNC, code 1034',
    'failed, SQLITE_READONLY_DIRECTORY, code 1544',
    'failed, code 1',
  ])
})

test('a damaged SQLite page fails only the batches that need it', async () => {
  const first = new SqliteStore(await openFile())
  const { location } = first.info
  const epoch = await new Writer(first).commit(a, 0, { state: '1', rows: [['long', `"${'#'.repeat(30_000)}"`]] })
  const long = { ...a, key: 'long' }
  await new Writer(first).commit(long, 0, { state: `"${'%'.repeat(30_000)}"` })
  await first.close()
  const bytes = readFileSync(location)
  for (const char of '#%') {
    const page = 4_096 * (Math.ceil(bytes.indexOf(char.repeat(4_000)) / 4_096) + 1)
    bytes.fill(0, page, page + 4_096)
  }
  writeFileSync(location, bytes)
  const store = new SqliteStore(await openFile(location))
  const operations = [
    { kind: 'claim', ...long },
    commitOf(a, epoch, { state: '2' }),
    { kind: 'row', ...a, name: 'long' },
  ] as const
  const rejected = { kind: 'rejected', reason: expect.stringContaining('SQLITE_CORRUPT') as string }
  const results = await Promise.all(operations.map(one => store.exchange(new Writer(store).batch(one))))
  expect([results, await store.peek(a)]).toMatchObject([[rejected, { kind: 'applied' }, rejected], { state: '2' }])
})

describe.skipIf(process.platform === 'win32')('while a SQLite store is open', () => {
  function replace(path: string): void {
    copyFileSync(path, `${path}.new`)
    renameSync(`${path}.new`, path)
  }
  /** Opens a store that has been closed before, with a backup and a plain copy from earlier times beside it. */
  async function usedStore(): Promise<[SqliteStore, commit: () => Promise<number>]> {
    const path = newPath()
    for (const key of ['x', 'y']) {
      const earlier = new SqliteStore(await openFile(path))
      await new Writer(earlier).commit({ ...a, key }, 0, { state: '0' })
      await earlier.close()
      if (key === 'x') copyFileSync(path, `${path}.copy`)
    }
    await backupStore(sqlite(path), `${path}.backup`)
    const store = new SqliteStore(await openFile(path))
    const writer = new Writer(store)
    const epoch = await writer.commit(a, 0, { state: '1' })
    return [store, () => writer.commit(a, epoch, { state: '2' })]
  }

  test.each<[string, (path: string) => void]>([
    [' has been deleted', path => rmSync(path)],
    ['-wal has been deleted', path => rmSync(`${path}-wal`)],
    ['-shm has been deleted', path => rmSync(`${path}-shm`)],
    [' has been replaced', replace],
    ['-wal has been replaced', path => replace(`${path}-wal`)],
    [' has been overwritten', path => copyFileSync(`${path}.backup`, path)],
    [' has been overwritten', path => copyFileSync(`${path}.copy`, path)],
    [' has been overwritten', path => truncateSync(path)],
    ['-wal has been overwritten', path => truncateSync(`${path}-wal`)],
  ])('writes and reads fail once the database file or its log is damaged: store%s (%#)', async (what, change) => {
    const [store, commit] = await usedStore()
    change(store.info.location)
    await expect(commit()).rejects.toThrow(`.sqlite${what}`)
    await expect(store.peek(a)).rejects.toMatchObject({ code: 'store-unusable' })
  })

  test('the commits in a deleted write-ahead log are saved to the main file', async () => {
    const [{ info }, commit] = await usedStore()
    rmSync(`${info.location}-wal`)
    await expect(commit()).rejects.toThrow('deleted')
    copyFileSync(info.location, `${info.location}.after`)
    expect(await new SqliteStore(await openFile(`${info.location}.after`)).peek(a)).not.toBeNull()
  })

  test('checkpoints and vacuums of other connections, and a deleted symlink, are not reported as data loss', async () => {
    const [{ info }, commit] = await usedStore()
    const link = newPath()
    symlinkSync(info.location, link)
    const other = new Writer(new SqliteStore(await openFile(link)))
    rmSync(link)
    for (const key of ['pragma wal_checkpoint(passive)', 'vacuum', 'pragma wal_checkpoint(truncate)']) {
      execute(info.location, key)
      expect(Math.min(await commit(), await other.commit({ ...a, key }, 0, { state: '1' }))).toBeGreaterThan(0)
    }
  })
})

test('if SQLite has the bug in which checkpoints race with writers, the store runs checkpoints itself', async () => {
  const versions = vi.spyOn(process, 'versions', 'get').mockReturnValue({ ...process.versions, sqlite: '3.47.2' })
  const file = await openFile().finally(() => versions.mockRestore())
  const writer = new Writer(new SqliteStore(file))
  for (let key = 0; key < 12; key++)
    await writer.commit({ ...a, key: `${key}` }, 0, { state: `"${'x'.repeat(2 ** 20)}"` })
  expect(file.get('pragma wal_autocheckpoint')).toEqual({ wal_autocheckpoint: 0 })
  expect(statSync(`${file.path}-wal`).size).toBeLessThan(6 * 2 ** 20)
})

test("a write waits for another connection's lock, while reads and empty sweeps go on", async () => {
  const store = new SqliteStore(await openFile())
  const other = await openFile(store.info.location)
  other.run('begin immediate')
  const committed = new Writer(store).commit(a, 0, { state: '1' })
  await new Promise(setImmediate)
  expect([await store.peek(a), (await store.sweep(['g'], 0, 9)).items, await store.expire(0, 9)]).toEqual([null, [], 0])
  other.run('commit')
  expect(await committed).toBeGreaterThan(0)
})

test('batches that share a transaction do not share a rejection', async () => {
  const store = new SqliteStore(await openFile())
  const bad = commitOf({ ...a, key: 'bad' }, 0, { state: '1', events: [[] as never] })
  const results = await Promise.all(
    [bad, commitOf(a, 0, { state: '1' })].map(one => store.exchange(new Writer(store).batch(one))),
  )
  expect(results.map(({ kind }) => kind)).toEqual(['rejected', 'applied'])
  expect((await store.keys({ group: 'g', limit: 9 })).items).toMatchObject([{ key: 'a' }])
})

test('no statement scans or sorts a table that grows with the keys', async () => {
  const file = await openFile()
  const texts = new Set<string>()
  const statement = file.statement.bind(file)
  file.statement = text => (texts.add(text), statement(text))
  await useAsActors(new SqliteStore(file))
  await useAsOperator(new SqliteStore(file))
  expect(texts.size).toBeGreaterThan(35)
  const steps = [...texts].flatMap(text =>
    file.database
      .prepare(`explain query plan ${text}`)
      .all()
      .map(({ detail }) => `${String(detail)}: ${text}`),
  )
  // A partial index holds only what its query counts or lists. A whole group is the range of `grp=?` alone.
  const scans = steps.filter(step =>
    /^SCAN (?!store|writer|listed|CONSTANT|.*(actor_status|message_failing):)|TEMP B-TREE/.test(step),
  )
  expect(scans).toEqual([])
  expect(steps.filter(step => /(?<!message_failing) \(grp=\?\):/.test(step))).toEqual([])
})
