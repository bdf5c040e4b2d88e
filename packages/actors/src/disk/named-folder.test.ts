// Which folder a name gets. test/outside/programs/disk.js tries the same on a file system that ignores case.
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { namedFolder } from './named-folder.ts'

let parent: string
beforeEach(() => void (parent = mkdtempSync(join(tmpdir(), 'troupe-'))))
afterEach(() => {
  vi.restoreAllMocks()
  rmSync(parent, { recursive: true })
})

test('a folder that an earlier release has made is found', () => {
  mkdirSync(join(parent, 'Carts%2Feu'))
  expect(namedFolder(parent, 'Carts/eu')).toBe(join(parent, 'Carts%2Feu'))
})

test('any name has a folder of its own, and the same one each time', () => {
  const names = ['votes', 'Votes', 'con', 'a*b', 'a.', 'a', '票'.repeat(40), '票'.repeat(41)]
  const folders = names.map(name => namedFolder(parent, name))
  expect(new Set(folders).size).toBe(names.length)
  expect(names.map(name => namedFolder(parent, name))).toEqual(folders)
  expect(readdirSync(parent).toSorted()).toEqual(folders.map(folder => basename(folder)).toSorted())
})

test('a folder that got a hash on Windows is found on other systems', () => {
  const platform = vi.spyOn(process, 'platform', 'get').mockReturnValue('win32')
  const folder = namedFolder(parent, 'con')
  expect(basename(folder)).not.toBe('con')
  platform.mockReturnValue('linux')
  expect(namedFolder(parent, 'con')).toBe(folder)
})
