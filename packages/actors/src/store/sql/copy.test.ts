// Copies, backups and reads of SQLite files. test/store/copy.processes.test.ts has those with PostgreSQL.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { Writer } from '../../../test/store/client.ts'
import { expectSample, writeSample } from '../../../test/store/sample.ts'
import type { StateStore } from '../contract.ts'
import { sqlite, type SqliteDescription } from '../description.ts'
import { backupStore } from './backup.ts'
import { copyStore } from './copy.ts'
import { openStore } from './open.ts'
import { ReadOnlyStore } from './read-only.ts'

let folder: string
let from: SqliteDescription
let to: SqliteDescription
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'troupe-copy-'))
  from = sqlite(join(folder, 'from.sqlite'))
  to = sqlite(join(folder, 'to.sqlite'))
  await withStore(from, writeSample)
})
afterEach(() => rmSync(folder, { recursive: true }))

async function withStore(description: SqliteDescription, work: (store: StateStore) => Promise<unknown>): Promise<void> {
  const store = await openStore(description)
  try {
    await work(store)
  } finally {
    await store.close()
  }
}

test('a copy has everything, and can be repeated', async () => {
  expect(await copyStore(from, to)).toEqual(await copyStore(from, to))
  await withStore(to, expectSample)
})

test('a copy overwrites nothing', async () => {
  await withStore(to, writeSample)
  await expect(copyStore(from, to)).rejects.toThrow('not empty')
  await expect(copyStore(from, from)).rejects.toThrow('the source itself')
})

test.each([
  ['update store set format = 99', 'newer format'],
  ['delete from store', 'damaged'],
])('a source is refused after `%s`', async (statement, message) => {
  const database = new DatabaseSync(from.path)
  database.exec(statement)
  database.close()
  await expect(copyStore(from, to)).rejects.toThrow(message)
})

test('neither a path nor an empty file is a store', async () => {
  await expect(copyStore(from, to.path as never)).rejects.toThrow('takes two stores')
  await expect(backupStore(from.path as never, to.path)).rejects.toThrow('sqlite(path)')
  writeFileSync(to.path, '')
  await expect(copyStore(to, from)).rejects.toThrow(/there is no store|empty/)
})

test('a reader refuses a database that has no tables yet', async () => {
  const database = new DatabaseSync(to.path)
  database.exec('pragma journal_mode = wal')
  database.close()
  await expect(ReadOnlyStore.open(to)).rejects.toThrow('there is no store')
})

test('a backup has everything, and overwrites nothing', async () => {
  await backupStore(from, to.path)
  await expect(backupStore(from, to.path)).rejects.toThrow('exists already')
  await withStore(to, expectSample)
})

test('a SQLite backup has no write-ahead log, and restoring it does not change the file', async () => {
  const backup = `${from.path}.backup`
  await backupStore(from, backup)
  const before = readFileSync(backup)
  await copyStore(sqlite(backup), to)
  // byte 18 of the header is 2 in a file that has a log
  expect([before[18], readFileSync(backup).equals(before)]).toEqual([1, true])
  await withStore(to, expectSample)
})

test('a backup that cannot be written names its target', async () => {
  await expect(backupStore(from, `${from.path}/below`)).rejects.toThrow(`cannot write the backup ${from.path}`)
})

test('a reader sees one moment of a store that is in use', () =>
  withStore(from, async store => {
    const ann = { group: 'cart', key: 'ann' }
    const reader = await ReadOnlyStore.open(from)
    await reader.snapshot(async reads => {
      const before = await reads.peek(ann)
      await new Writer(store).commit(ann, before!.epoch, { state: '1' })
      expect(await reads.peek(ann)).toEqual(before)
    })
    expect(await reader.snapshot(reads => reads.peek(ann))).toMatchObject({ state: '1' })
    reader.close()
  }))
