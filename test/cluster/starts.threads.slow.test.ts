// Nodes with join lists that start one after the other, or restart while others keep running.
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { createSystem, type NodeOptions, type System } from '@troupe/actors'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { account } from '../../packages/paxos/test/fixtures/replicated-actors.ts'

const ALL = { join: ['a', 'b', 'c'] }
const systems: System[] = []
let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'troupe-starts-'))
})
afterEach(async () => {
  for (const system of systems.splice(0)) await system.close()
  rmSync(folder, { recursive: true, force: true })
})
async function start(name: string, options: Partial<NodeOptions>, { disk = name, threads = 0 } = {}): Promise<System> {
  const node = { name, cluster: basename(folder), within: 60_000, ...options }
  const system = await createSystem({ threads, dataDir: join(folder, disk), node })
  systems.push(system)
  return system.on('nodeChanged', () => {})
}
const upNodes = (system: System): string[] => system.nodes().flatMap(({ node, state }) => (state === 'up' ? node : []))

test('createSystem joins a remembered member that join does not list, but not from a copy of the dataDir', async () => {
  const a = await start('a', { join: ['a'] })
  const b = await start('b', { join: ['a'] })
  const c = await start('c', { join: ['b'] }) // never dials a by itself
  await expect.poll(() => upNodes(a)).toContain('c')
  await b.leave()
  await a.leave()
  cpSync(join(folder, 'a'), join(folder, 'copy'), { recursive: true })
  for (let run = 0; run < 2; run++) {
    const copy = await start('a', { join: ['a'] }, { disk: 'copy' })
    expect(upNodes(copy)).toEqual(['a'])
    await copy.close()
  }
  await start('a', { join: ['a'] })
  await expect.poll(() => upNodes(c)).toEqual(['c', 'a'])
})

test('createSystem with expect: 3 resolves with three nodes up', async () => {
  const counts = ALL.join.map(async name => upNodes(await start(name, { ...ALL, expect: 3 })).length)
  expect(await Promise.all(counts)).toEqual([3, 3, 3])
})

test('spawn of a replicated actor waits for a late node, while a call to a key is refused', async () => {
  const early = await Promise.all(['a', 'b'].map(name => start(name, { join: ['a'], expect: 2 }, { threads: 1 })))
  for (const system of early) system.on('log', () => {}) // the refused key
  const spawned = Promise.all(early.map(system => system.spawn(replicated(account), 5)))
  const keys = await early[0]!.spawn(sharded(replicated(account), { name: 'keys', init: 0 }))
  await expect(keys.at('ann').with({ deadline: 20_000 }).ask.balance()).rejects.toThrow('it needs 3 nodes')
  await start('c', ALL)
  for (const ref of await spawned) expect(await ref.ask.balance()).toBe(5)
})

test('spawn of a replicated actor is refused once all nodes of join are up, and are too few', async () => {
  const [a] = await Promise.all(['a', 'b'].map(name => start(name, { join: ['a', 'b'] })))
  let message = ''
  a!.spawn(replicated(account), 5).catch((error: Error) => (message = error.message))
  await expect.poll(() => message, { timeout: 20_000 }).toContain('it needs 3 nodes')
})

test('close rejects a spawn that waits for nodes, and the spawn of another node goes on', async () => {
  const a = await start('a', { join: ['a'] })
  await expect(a.spawn(replicated(account), 5)).rejects.toThrow('it needs 3 nodes') // the supervisor now runs on a
  const b = await start('b', ALL)
  const spawned = b.spawn(replicated(account), 5).catch((error: Error) => error.name)
  await a.close()
  await expect.poll(() => upNodes(b)).toEqual(['b'])
  await b.close()
  expect(await spawned).toBe('SystemClosed')
})
