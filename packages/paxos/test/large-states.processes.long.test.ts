// A state of 200 MiB on real nodes, which is three times what one message between them holds.
import { renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { node, type Ref } from '@troupe/actors'
import { backup, replicas, replicated } from '@troupe/paxos'
import { afterEach, expect, test } from 'vitest'
import { GroupCluster } from './fixtures/group-cluster.ts'
import { archive } from './fixtures/replicated-actors.ts'

const FILES = 200
const TIMEOUT_MS = 240_000
type Archive = Ref<typeof archive>

let cluster: GroupCluster
afterEach(async () => await cluster.end())

async function open(durable = true): Promise<Archive> {
  const ref = await cluster.system.spawn(replicated(archive, { nodes: ['b', 'c', 'd'], durable }))
  return ref.with({ deadline: TIMEOUT_MS })
}
async function add(ref: Archive, calls: number): Promise<number> {
  return Math.max(...(await Promise.all(Array.from({ length: calls }, () => ref.ask.add()))))
}
/** Waits until a node has a voter that has decided all that the group had when the wait began. */
async function caughtUp(ref: Archive, node: string): Promise<void> {
  const count = await ref.ask.add()
  const hasCaughtUp = async (): Promise<boolean> =>
    (await replicas(ref).inspect()).replicas.some(
      one => one.node === node && one.role !== 'learner' && one.decided > count,
    )
  await expect.poll(hasCaughtUp, { timeout: TIMEOUT_MS, interval: 250 }).toBe(true)
}

test('a replica of 200 MiB catches up under load, and is backed up and restored', { timeout: 900_000 }, async () => {
  cluster = await GroupCluster.start('b', 'c', 'd')
  const ref = await open()
  await cluster.kill('d')
  await add(ref, 12_000)
  await ref.ask.grow(FILES)
  let count = await add(ref, 12_000)
  let isLoaded = true
  const load = (async () => {
    while (isLoaded) count = await add(ref, 20)
  })()
  load.catch(() => {}) // awaited below, unless the test fails first

  await cluster.add('d')
  await caughtUp(ref, 'd')

  await cluster.kill('c')
  rmSync(cluster.dataDir('c'), { recursive: true })
  await cluster.add('c')
  await caughtUp(ref, 'c')

  await cluster.add('e')
  await replicas(ref).replace('b', 'e')
  isLoaded = false
  await load

  // this process has no replica, and all that remain have received their state in pieces
  const copy = join(cluster.folder, 'copy')
  await backup(cluster.system, copy)
  const restored = new GroupCluster()
  for (const name of 'cde') renameSync(join(copy, name), restored.dataDir(name))
  await cluster.end()
  cluster = restored
  await cluster.begin()
  await Promise.all(['b', 'c', 'd', 'e'].map(name => cluster.add(name)))
  expect(await (await open()).ask.summary()).toEqual({ intact: FILES, count })
})

test(
  'a replica without a disk that is too large to move stays, and can be replaced',
  { timeout: 300_000 },
  async () => {
    cluster = await GroupCluster.start('b', 'c', 'd')
    const ref = await open(false)
    const { ref: replica } = (await replicas(ref).inspect()).replicas.find(one => one.node === 'b')!
    await ref.ask.grow(70)
    const count = await add(ref, 12_000)
    await expect(replica.move(node('a'))).rejects.toMatchObject({ why: 'too-large' })
    await replicas(ref).replace('b', 'a')
    await cluster.kill('c')
    expect(await ref.ask.summary()).toEqual({ intact: 70, count })
  },
)
