import fs from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { afterEach, expect, type MockInstance, test, vi } from 'vitest'
import { replaceFile } from './replace-file.ts'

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
  await replaceFile('new', 'old')
  expect(rename).toHaveBeenCalledTimes(2)
})

test.each([
  ['win32', 'ENOENT'],
  ['linux', 'EPERM'],
] as const)('on %s, %s is reported at once', async (platform, code) => {
  renameFailsOnce(platform, code)
  await expect(replaceFile('new', 'old')).rejects.toEqual({ code })
})
