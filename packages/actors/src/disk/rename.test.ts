import syncFs from 'node:fs'
import fs from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, type MockInstance, onTestFinished, test, vi } from 'vitest'
import { readRecovery, writeRecovery } from './recovery-record.ts'
import { renameWithRetry } from './rename.ts'

afterEach(() => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

/** On this system, the first rename fails with `code`, and the next one works. */
function renameFailsOnce(platform: NodeJS.Platform, code: string): MockInstance {
  vi.spyOn(process, 'platform', 'get').mockReturnValue(platform)
  const rename = vi.spyOn(fs, 'rename').mockRejectedValueOnce({ code }).mockResolvedValue()
  syncBuiltinESMExports()
  return rename
}

test('on Windows, a file that somebody has open is replaced a moment later', async () => {
  const rename = renameFailsOnce('win32', 'EPERM')
  await renameWithRetry('new', 'old')
  expect(rename).toHaveBeenCalledTimes(2)
})

test('so is the record of a recovery', () => {
  const folder = syncFs.mkdtempSync(join(tmpdir(), 'troupe-rename-'))
  onTestFinished(() => syncFs.rmSync(folder, { recursive: true }))
  vi.spyOn(process, 'platform', 'get').mockReturnValue('win32')
  vi.spyOn(syncFs, 'renameSync').mockImplementationOnce(() => {
    throw Object.assign(new Error('the file is open'), { code: 'EBUSY' })
  })
  syncBuiltinESMExports()
  const record = { lineage: 7, ids: ['first'], alone: true }
  writeRecovery(folder, record)
  expect(readRecovery(folder)).toEqual(record)
})

test.each([
  ['win32', 'ENOENT'],
  ['linux', 'EPERM'],
] as const)('on %s, %s is reported at once', async (platform, code) => {
  renameFailsOnce(platform, code)
  await expect(renameWithRetry('new', 'old')).rejects.toEqual({ code })
})
