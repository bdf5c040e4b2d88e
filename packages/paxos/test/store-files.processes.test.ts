// The store on real files: who may have it open, and what a killed process leaves.
import { once } from 'node:events'
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { openStore, type Store, type StoreEffect } from '@troupe/paxos'
import { afterEach, expect, test, vi } from 'vitest'
import { TestProcess } from '../../../test/harness/processes.ts'

/** What has been synced. What is published takes its functions out of Node's modules when it is loaded. */
const synced = vi.hoisted(() => {
  const fs = process.getBuiltinModule('node:fs')
  const { fsyncSync } = fs
  const paths: string[] = []
  fs.fsyncSync = fd => {
    if (process.platform === 'linux') paths.push(fs.readlinkSync(`/proc/self/fd/${fd}`))
    fsyncSync(fd)
  }
  process.getBuiltinModule('node:module').syncBuiltinESMExports()
  return paths
})

const owner = join(import.meta.dirname, 'fixtures/store-owner.ts')
const ends: (() => unknown)[] = []
afterEach(async () => {
  for (const end of ends.splice(0).toReversed()) await end()
})
function directory(): string {
  const made = mkdtempSync(join(tmpdir(), 'troupe-store-'))
  ends.push(() => rmSync(made, { recursive: true, force: true }))
  return made
}
function processOn(at: string, mode: string): TestProcess {
  const child = new TestProcess(owner, [at, mode])
  ends.push(() => child.kill())
  return child
}

test('a store has one owner, in this thread, another one, or another process; a dead one has none', async () => {
  const at = directory()
  const store = await openStore(at, { reserve: 0 })
  const { id } = store
  await expect(openStore(at)).rejects.toMatchObject({ code: 'in-use', message: expect.stringContaining(at) })
  const thread = new Worker(owner, { workerData: [at, 'hold'] })
  expect(await once(thread, 'message')).toEqual(['in-use'])
  expect(await processOn(at, 'hold').printed()).toEqual(['in-use'])
  await store.close()

  const second = processOn(at, 'hold')
  expect(await second.printed()).toEqual(['open'])
  await expect(openStore(at)).rejects.toMatchObject({ code: 'in-use' })
  await second.kill()
  const heir = new Worker(owner, { workerData: [at, 'hold'] })
  expect(await once(heir, 'message')).toEqual(['open'])
  await heir.terminate()
  const last = await openStore(at)
  ends.push(() => last.close())
  expect(last.id).toBe(id)
})
// The lock of the operating system is gone once the program has copied the folder
test('whoever has the store learns that another process has opened it since, before it acknowledges anything', async () => {
  const at = directory()
  const store = await openStore(at, { reserve: 0 })
  ends.push(() => store.close().catch(() => {}))
  cpSync(at, join(directory(), 'copy'), { recursive: true })
  store.write('r', [{ do: 'persist', record: { decided: 0 } }])
  await store.sync()
  expect(await processOn(at, 'hold').printed()).toEqual(['open'])
  store.write('r', [{ do: 'persist', record: { decided: 1 } }])
  await expect(store.sync()).rejects.toMatchObject({ code: 'in-use' })
})

test.runIf(process.platform === 'linux')('a power cut leaves no folder out that was made for it', async () => {
  const at = directory()
  await (await openStore(join(at, 'new/data'), { reserve: 0 })).close()
  expect(synced).toEqual(expect.arrayContaining([at, join(at, 'new'), join(at, 'new/data')]))
})

test('what a killed process has said to be on disk is there', async () => {
  const at = directory()
  let said = 0
  for (let life = 0; life < 2; life++) {
    const child = processOn(at, 'write')
    await child.printed(100)
    await child.kill()
    expect(Number(child.lines[1])).toBeGreaterThan(said)
    said = Number(child.lines.at(-1))
    const store = await openStore(at, { segment: 20_000, reserve: 0 })
    const { first: from, votes, decided } = store.load('r')!
    expect(votes.map(({ value }) => value.time)).toEqual(votes.map((_, n) => from + n))
    expect(from + votes.length - 1).toBeGreaterThanOrEqual(said)
    expect(decided).toBe(from + votes.length - 2)
    await store.close()
  }
})
test('a copy of a store is known as such, until each replica has all that it lacked', async () => {
  const at = directory()
  const copy = join(directory(), 'copy')
  const promise = (round: number, isSure = false): StoreEffect<never> => ({
    do: 'persist',
    record: { promised: { round, node: 'a' }, decided: 0, ...(isSure ? { isSure } : {}) },
  })
  const opened = async <T>(folder: string, use: (store: Store) => T): Promise<T> => {
    const store = await openStore(folder, { reserve: 0 })
    const result = use(store)
    await store.close()
    return result
  }
  await opened(at, store => store.writeAll(new Map([['r', [promise(1)]], ['s', [promise(1)]]]))) // prettier-ignore
  cpSync(at, copy, { recursive: true })
  const copies = (store: Store): unknown => store.replicas.map(name => [name, store.load(name)?.isCopy === true])
  expect(await opened(at, copies)).toEqual([['r', false], ['s', false]]) // prettier-ignore
  expect(await opened(copy, copies)).toEqual([['r', true], ['s', true]]) // prettier-ignore
  await opened(copy, store => store.write('r', [promise(2, true)]))
  expect(await opened(copy, copies)).toEqual([['r', false], ['s', true]]) // prettier-ignore
})
