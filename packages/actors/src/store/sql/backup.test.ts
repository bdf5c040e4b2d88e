import fs from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { sqlite } from '../description.ts'
import { backupStore } from './backup.ts'
import { openStore } from './open.ts'

test('on Windows, a backup that a virus scanner has open gets its name a moment later', async () => {
  const folder = await fs.mkdtemp(join(tmpdir(), 'troupe-backup-'))
  onTestFinished(async () => {
    vi.restoreAllMocks()
    syncBuiltinESMExports()
    await fs.rm(folder, { recursive: true })
  })
  const store = sqlite(join(folder, 'store.sqlite'))
  await (await openStore(store)).close()
  vi.spyOn(process, 'platform', 'get').mockReturnValue('win32')
  vi.spyOn(fs, 'rename').mockRejectedValueOnce(Object.assign(new Error('the file is open'), { code: 'EBUSY' }))
  syncBuiltinESMExports()
  await backupStore(store, join(folder, 'backups', 'monday.sqlite'))
  expect(await fs.readdir(join(folder, 'backups'))).toEqual(['monday.sqlite'])
})
