// What a folder proves to its next owner, and when it proves nothing.
import {
  type BigIntStats,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import type { VoteRecord } from '../membership/vote-records.ts'
import { VoteFile } from './vote-file.ts'

const roster = { cluster: 'a~1', number: 2, members: ['a~1', 'b~1'], voters: ['b~1'], by: 'a~1' }
const vote: VoteRecord = {
  id: 'b~1',
  roster,
  accepted: { ballot: { round: 1, by: 'a~1' }, roster: { ...roster, number: 3 } },
}

let folder: string
let warnings: string[]
beforeEach(() => {
  const root = mkdtempSync(join(tmpdir(), 'troupe-votes-'))
  folder = join(root, 'new', 'data')
  warnings = []
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation(text => void warnings.push(String(text)))
  onTestFinished(() => {
    spy.mockRestore()
    rmSync(root, { recursive: true })
  })
})
async function voted(): Promise<VoteFile> {
  const file = (await VoteFile.open(folder, 'b~1'))!
  expect(await file.store(vote)).toBe(true)
  return file
}
async function provenIn(path: string, id = 'b~2'): Promise<readonly VoteRecord[] | undefined> {
  const file = await VoteFile.open(path, id)
  await file?.store({ id, roster: null, accepted: null })
  await file?.close()
  return file?.earlier
}

test('the next incarnation finds the last vote, also after many failed attempts to join', async () => {
  await (await voted()).close()
  expect(await provenIn(folder)).toEqual([vote])
  for (let attempt = 3; attempt < 9; attempt++) await provenIn(folder, `b~${attempt}`)
  expect(await provenIn(folder, 'b~9')).toContainEqual(vote)
})
test('a folder whose owner still runs proves nothing', async () => {
  const file = await voted()
  expect(await provenIn(folder)).toBeUndefined()
  expect(warnings).toEqual([expect.stringContaining('another running node of this name has it')])
  await file.close()
})
test('nor does a copy, or a damaged file', async () => {
  await (await voted()).close()
  cpSync(folder, `${folder}-copy`, { recursive: true })
  expect(await provenIn(`${folder}-copy`)).toEqual([])
  writeFileSync(join(folder, 'votes-b.json'), '{ "format": 1, "rec')
  expect(await provenIn(folder)).toEqual([])
})
test('without statx, the original proves its vote, and a copy in the same inode does not', async () => {
  const stats = Object.getPrototypeOf(statSync('.', { bigint: true })) as object
  Object.defineProperty(stats, 'birthtimeNs', {
    configurable: true,
    get(this: BigIntStats) {
      return this.ctimeNs + this.size // so that a write changes it even within one tick of the kernel's clock
    },
    set() {},
  })
  onTestFinished(() => void Reflect.deleteProperty(stats, 'birthtimeNs'))
  await (await voted()).close()
  const path = join(folder, 'votes-b.json')
  const backup = readFileSync(path)
  expect(await provenIn(folder)).toEqual([vote])
  writeFileSync(path, backup)
  expect(await provenIn(folder, 'b~3')).toEqual([])
})
test('a node that cannot store a vote removes its stale record, and votes', async () => {
  const file = await voted()
  mkdirSync(join(folder, 'votes-b.json.new'))
  expect(await file.store({ ...vote, roster: { ...roster, number: 3 }, accepted: null })).toBe(true)
  await file.close()
  expect(warnings).toEqual([expect.stringContaining('cannot store its votes')])
  expect(await provenIn(folder)).toEqual([])
})
