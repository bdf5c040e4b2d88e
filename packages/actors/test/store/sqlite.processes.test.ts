import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { forkForTest } from '../../../../test/harness/processes.ts'
import { sqlite } from '../../src/store/description.ts'
import { backupStore } from '../../src/store/sql/backup.ts'
import { copyStore } from '../../src/store/sql/copy.ts'
import { openStore } from '../../src/store/sql/open.ts'

const key = { group: 'counter', key: 'shared' }

/** The counter in a store, after checking that it has one row for each step. */
async function countIn(path: string): Promise<number> {
  const store = await openStore(sqlite(path))
  const count = Number((await store.peek(key))?.state)
  const { items } = await store.rows({ ...key, limit: Number.POSITIVE_INFINITY })
  await store.close()
  expect(items).toHaveLength(count)
  return count
}

test('processes that start together share one file, are backed up meanwhile, and lose nothing when killed', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'troupe-sqlite-'))
  const path = join(folder, 'data', 'store.sqlite')
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const children = [1, 2, 3].map(() => forkForTest(join(import.meta.dirname, '../fixtures/store-process.ts'), [path]))
  await Promise.all(children.map(child => child.next()))

  const ids: string[] = []
  const counts = children.map((child): number[] => {
    const confirmed: number[] = []
    child.onMessage((message: { id: string } | { count: number }) => {
      if ('id' in message) ids.push(message.id)
      else confirmed.push(message.count)
    })
    child.send('start')
    return confirmed
  })
  await expect.poll(() => counts.every(confirmed => confirmed.length >= 5)).toBe(true)
  expect([ids.length, new Set(ids).size]).toEqual([3, 1])

  const backup = join(folder, 'backups', 'first.sqlite')
  const confirmedBefore = Math.max(...counts.flat())
  await backupStore(sqlite(path), backup)
  expect(readdirSync(join(folder, 'backups'))).toEqual(['first.sqlite'])
  expect(await countIn(backup)).toBeGreaterThanOrEqual(confirmedBefore)
  await expect(backupStore(sqlite(path), backup)).rejects.toThrow('exists already')
  await expect(backupStore(sqlite(`${path}x`), `${backup}x`)).rejects.toThrow('there is no store')
  await expect(copyStore(sqlite(path), sqlite(join(folder, 'copy.sqlite')))).rejects.toThrow('in use')

  await Promise.all(children.map(child => child.kill()))
  expect(new Set(counts.flat()).size).toBe(counts.flat().length)
  expect(await countIn(path)).toBeGreaterThanOrEqual(Math.max(...counts.flat()))
})
