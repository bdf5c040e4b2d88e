// `system.backup` saves persistent, replicated and available actors at once, and a system starts from what it wrote.
import { mkdtempSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { behavior, createSystem, type Ref, type System } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { backup, replicated } from '@troupe/paxos'
import { available, sharded } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { beforeEach, expect, test } from 'vitest'

const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({ count: 0 }),
  handlers: { add: ctx => ++ctx.state.count, count: ctx => ctx.state.count },
})
const views = behavior(import.meta, {
  name: 'views',
  state: () => mergeable({ count: counter() }),
  handlers: { add: ctx => ctx.state.count.add(1) },
})
const relay = behavior(import.meta, {
  name: 'relay',
  state: () => ({ count: 0 }),
  handlers: {
    pass(ctx, to: Ref<typeof tally>) {
      ctx.state.count++
      to.tell.add()
    },
    count: ctx => ctx.state.count,
  },
})

let root: string
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'backup-'))
  return () => rmSync(root, { recursive: true })
})
const at = (...path: string[]): string => join(root, ...path)
const startNode = (): Promise<System> =>
  createSystem({ threads: 0, dataDir: at('data'), node: { name: 'a', cluster: `backup-${process.pid}` } })

async function addPersistent(system: System): Promise<number> {
  return await (await system.spawn(sharded(persistent(tally), { name: 'tallies', shards: 1 }))).at('key').ask.add()
}
async function addToAll(system: System): Promise<number[]> {
  const agreed = await system.spawn(replicated(tally, { replicas: 1 }))
  const merged = await system.spawn(available(views))
  return [await addPersistent(system), await agreed.ask.add(), await merged.ask.add()]
}

test("a node's folder restores all its actors, and only its owner can read it", async () => {
  {
    await using system = await startNode()
    await addToAll(system)
    const stores = [expect.stringMatching(/^a\//), 'store.sqlite']
    expect(await system.backup(at('monday'))).toEqual({ groups: ['tally'], nodes: ['a'], stores })
    expect(await addToAll(system)).toEqual([2, 2, 2])
  }
  const paths = ['', ...readdirSync(at('monday'), { recursive: true, encoding: 'utf8' })]
  expect(paths.filter(path => statSync(at('monday', path)).mode & 0o077)).toEqual([])

  rmSync(at('data'), { recursive: true })
  renameSync(at('monday', 'a'), at('data'))
  await using restored = await startNode()
  expect(await addToAll(restored)).toEqual([2, 2, 2])
})

test('a restored backup has a tell from a replicated actor to a persistent one exactly if it has the turn that sent it', async () => {
  const spawn = async (system: System) =>
    [
      (await system.spawn(sharded(persistent(tally), { name: 'tallies', shards: 1 }))).at('key'),
      await system.spawn(replicated(relay, { replicas: 1 })),
    ] as const
  {
    await using system = await startNode()
    const [receiver, sender] = await spawn(system)
    await sender.ask.pass(receiver)
    const saving = { isDone: false }
    const saved = system.backup(at('monday')).finally(() => (saving.isDone = true))
    while (!saving.isDone) await sender.ask.pass(receiver)
    await saved
  }
  rmSync(at('data'), { recursive: true })
  renameSync(at('monday', 'a'), at('data'))
  await using restored = await startNode()
  const [receiver, sender] = await spawn(restored)
  await sender.ask.pass(receiver)
  await expect.poll(() => receiver.ask.count(), { timeout: 5_000 }).toBe(await sender.ask.count())
})

test('the backup of a system without a cluster is usable as a dataDir, and names the files that it lacks', async () => {
  await using system = await createSystem({ threads: 0, dataDir: at('data') })
  await addPersistent(system)
  writeFileSync(at('data', 'notes.txt'), '')
  expect((await system.on('log', () => {}).backup(at('monday'))).omitted).toMatchObject([{ path: 'notes.txt' }])
  await using restored = await createSystem({ threads: 0, dataDir: at('monday') })
  expect(await addPersistent(restored)).toBe(2)
})

test('onBackup adds files after the store is saved, and its error leaves no backup', async () => {
  const onBackup = async (folder: string): Promise<void> => {
    if (folder.includes('tuesday')) throw new Error('the users cannot be read')
    await writeFile(join(folder, 'users.txt'), readdirSync(folder).join())
  }
  await using system = await createSystem({ threads: 0, dataDir: at('data'), onBackup })
  await addPersistent(system)
  await system.backup(at('monday'))
  expect(await readFile(at('monday', 'users.txt'), 'utf8')).toBe('store.sqlite')
  expect(statSync(at('monday', 'users.txt')).mode & 0o077).toBe(0)
  await expect(system.backup(at('tuesday'))).rejects.toThrow('the users cannot be read')
  expect(readdirSync(root).toSorted()).toEqual(['data', 'monday'])
})

test('the result and the log name what a backup lacks', async () => {
  await using system = await startNode()
  const log: string[] = []
  system.on('log', ({ text }) => log.push(text))
  await addPersistent(system)
  writeFileSync(at('data', 'notes.txt'), '')
  expect((await system.backup(at('monday'))).omitted).toMatchObject([{ path: 'a/notes.txt' }])
  await expect.poll(() => log.join()).toContain('lacks the files of a/notes.txt')
  await expect(backup(system, at('tuesday'))).rejects.toMatchObject({ code: 'backup-incomplete' })
  const { omitted } = await backup(system, at('tuesday'), { partial: true })
  expect(omitted).toMatchObject([{ path: 'a/notes.txt' }, { path: at('data', 'store.sqlite') }])
})

test.each([
  ['replicas', replicated(tally, { replicas: 3 })],
  ['copies', available(views)],
])(
  'a backup without a node that has %s needs `partial`, and one without a node that has no data does not',
  async (kind, group) => {
    const cluster = `backup-${kind}-${process.pid}`
    await using running = new AsyncDisposableStack()
    const nodes: System[] = []
    for (const name of ['a', 'b', 'c', 'diskless']) {
      const system = await createSystem({
        threads: 0,
        ...(name.length === 1 && { dataDir: at(name) }),
        node: { name, cluster, ...(name !== 'a' && { join: ['a'] }) },
      })
      nodes.push(system.on('log', () => {}).on('nodeChanged', () => {}))
      running.use(system)
      if (name === 'c')
        await Promise.all(nodes.map(async node => await (await node.spawn(group as typeof tally)).ask.add()))
    }
    const a = nodes[0]!
    const lose = async (): Promise<void> => {
      await nodes.pop()!.close()
      await expect
        .poll(() => a.nodes().filter(({ state }) => state === 'up' || state === 'suspect'))
        .toHaveLength(nodes.length)
    }
    await lose()
    expect(await a.backup(at('monday'))).toMatchObject({ nodes: ['a', 'b', 'c'] })
    await lose()
    await expect(a.backup(at('tuesday'))).rejects.toThrow(/lacks the files of c \(.*partial: true/)
    expect((await a.backup(at('tuesday'), { partial: true })).omitted).toContainEqual(
      expect.objectContaining({ path: 'c' }),
    )
  },
)

test('a backup replaces no other, and one that fails leaves nothing', async () => {
  await using system = await startNode()
  await addPersistent(system)
  const both = await Promise.allSettled([system.backup(at('monday')), system.backup(at('monday'))])
  expect(both.map(({ status }) => status).toSorted()).toEqual(['fulfilled', 'rejected'])
  await expect(system.backup(at('monday'))).rejects.toThrow('exists already')

  await using diskless = await createSystem({ threads: 0 })
  await expect(diskless.backup(at('tuesday'))).rejects.toThrow('nothing to back up')
  await system.close()
  await expect(system.backup(at('tuesday'))).rejects.toMatchObject({ code: 'system-closed' })
  expect(readdirSync(root).toSorted()).toEqual(['data', 'monday'])
})
