// `decommission` and `canStop` for available groups, with real disks and zones.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createSystem, type System, thread } from '@troupe/actors'
import { available, ownersOf, sharded } from '@troupe/ring'
import { expect, onTestFinished, test } from 'vitest'
import { crasher } from './fixtures/crasher.ts'
import { post } from './fixtures/posts.ts'

const KEYS = Array.from({ length: 50 }, (_, at) => `key ${at}`)
const open = (system: System) => system.spawn(sharded(available(post, { copies: 2 }), { shards: 16 }))

test('decommission leaves all keys in each zone, and refuses while a stored group is not open', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'troupe-available-machines-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  const start = async (name: string, zone: string, threads = 0): Promise<System> => {
    const node = { name, zone, join: ['a'], cluster: `available-machines-${process.pid}`, within: 60_000 }
    const system = await createSystem({ threads, dataDir: join(folder, name), askDeadline: 60_000, node })
    onTestFinished(() => system.close())
    return system
  }
  const all = [
    await start('a', 'east'),
    await start('b', 'east', 1),
    await start('c', 'west'),
    await start('d', 'west'),
  ]
  const [posts] = await Promise.all(all.map(open))
  await Promise.all(KEYS.map(key => posts!.at(key).ask.view()))
  expect((await all[2]!.decommission('b')).moved).toBeGreaterThan(0)
  // the replicas of b restart on a new thread, and must not rejoin the group
  await expect((await all[1]!.spawn(crasher, undefined, { on: thread(1) })).ask.crash()).rejects.toThrow(/thread/)
  await open(all[1]!)
  expect(await all[2]!.canStop('b', { wait: 30_000 })).toEqual({ ok: true, reasons: [] })
  for (const system of all) await system.close()

  const alone = await start('a', 'east')
  const unopened = `has not opened the available group in ${join(folder, 'a', 'available', 'post')}`
  expect((await alone.canStop('a')).reasons).toEqual([expect.stringContaining(unopened)])
  await expect(alone.decommission('c')).rejects.toThrow(unopened)
  const again = await open(alone)
  expect((await ownersOf(again).inspect()).map(({ node }) => node).toSorted()).toEqual(['a', 'c', 'd'])
  expect(await Promise.all(KEYS.map(key => again.at(key).ask.view()))).toEqual(KEYS.map(() => 2))
})
