// `readReplicated`: what it finds in a data folder, and what it refuses. test/mixed/from-replicated.* reads released data.
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type AnyBehavior, behavior, createSystem, type Ref, type System } from '@troupe/actors'
import { openHosted } from '@troupe/actors/hosting'
import { readReplicated, replicated } from '@troupe/paxos'
import { afterAll, beforeAll, expect, test } from 'vitest'

/** Changing it stands for other code with the same name and version. */
let step = 1
const tally = behavior(import.meta, {
  name: 'tally',
  state: () => 0,
  handlers: {
    add: ctx => (ctx.state += step),
    addLater: (ctx, ms: number) => ctx.after(ms, 'add').timer,
    notify: (_ctx, whom: Ref<{ add(): number }>) => whom.tell.add(),
  },
})

const root = mkdtempSync(join(tmpdir(), 'troupe-read-'))
const folder = (name: string): string => join(root, name)
const start = (name: string, dataDir?: string): Promise<System> =>
  createSystem({ threads: 0, ...(dataDir && { dataDir }), node: { name, cluster: `read-${name}-${process.pid}` } })
let reader: System
const read = (name: string, group?: string, b: AnyBehavior = tally) =>
  Array.fromAsync(readReplicated(reader, folder(name), b, group === undefined ? {} : { name: group }))
const copyOf = (from: string, name: string): string => (cpSync(folder(from), folder(name), { recursive: true }), name)
let whileRunning: unknown

beforeAll(async () => {
  reader = await start('reader')
  await using system = await start('writer', folder('closed'))
  const alone = replicated(tally, { replicas: 1 })
  /** Opens a key as `sharded` does. */
  const open = async (group: string, key: string) =>
    (await openHosted(system, alone, undefined, { name: `${group}/${key}`, key })) as Ref<typeof tally>
  await (await open('eu', 'ann')).ask.add()
  await (await open('eu/carts', 'bob')).ask.addLater(3_600_000)
  await (await system.spawn(alone)).ask.add()
  whileRunning = await read('closed').catch((error: unknown) => error)
  const busy = await open('busy', 'key')
  await busy.ask.add()
  // A copy right after a reply is what a kill would leave: the last calls are in the log, and in no snapshot.
  copyOf('closed', 'killed')
})
afterAll(async () => {
  await reader.close()
  rmSync(root, { recursive: true })
})

test('it gives key, state and timers, and keeps groups apart whose names begin alike', async () => {
  expect(await read('closed')).toEqual([{ key: '', state: 1, version: 1, timers: [] }])
  expect(await read('closed', 'eu')).toMatchObject([{ key: 'ann', state: 1 }])
  expect(await read('closed', 'eu/carts')).toMatchObject([
    { key: 'bob', state: 0, timers: [{ id: 1, handler: 'add', args: [], at: expect.any(Number), every: undefined }] },
  ])
})

test('it replays calls that no snapshot has, and refuses code that gives other results', async ({ onTestFinished }) => {
  expect(await read('killed', 'busy')).toMatchObject([{ key: 'key', state: 1 }])
  onTestFinished(() => void (step = 1))
  step = 2
  await expect(read('killed', 'busy')).rejects.toThrow("the handler 'add' gives another reply")
})

test('it refuses a folder in use, and unlocks the folder when a reader stops early', async () => {
  expect(whileRunning).toMatchObject({ code: 'in-use', message: expect.stringContaining('end the program') })
  for await (const _ of readReplicated(reader, folder('closed'), tally))
    await expect(read('closed')).rejects.toMatchObject({ code: 'in-use' })
  for await (const _ of readReplicated(reader, folder('closed'), tally)) break
  expect(await read('closed')).toHaveLength(1)
})

test('a wrong folder, name or behavior does not read as empty', async () => {
  await expect(read('nowhere')).rejects.toThrow('is not the dataDir')
  await expect(read('closed', 'carts')).rejects.toThrow(/has no group 'carts' of 'tally'; it has .*'eu'/)
  await expect(read('closed', 'eu', { ...tally, name: 'other' })).rejects.toThrow("no group 'eu' of 'other'")
  expect(() => readReplicated(reader, folder('closed'), replicated(tally))).toThrow('pass the behavior itself')
  await using alone = await createSystem({ threads: 0 })
  expect(() => readReplicated(alone, folder('closed'), tally)).toThrow('must be a node')
  await using owner = await start('owner', folder('own'))
  expect(() => readReplicated(owner, folder('own'), tally)).toThrow('another dataDir')
})

test('it refuses a damaged folder', async () => {
  const file = join(folder(copyOf('closed', 'damaged')), 'replicas', '0000000001.log')
  const bytes = readFileSync(file)
  bytes.fill(0x55, bytes.indexOf('eu/ann'), bytes.indexOf('eu/ann') + 4)
  writeFileSync(file, bytes)
  await expect(read('damaged', 'eu')).rejects.toThrow('is damaged')
})

test('it refuses an actor whose tell may not have arrived', async () => {
  await using system = await start('sender', folder('sending'))
  const gate = Promise.withResolvers<void>()
  const busy = behavior(import.meta, {
    name: 'busy',
    state: () => 0,
    handlers: { wait: () => gate.promise, add: ctx => ++ctx.state },
    mailbox: { capacity: 2 },
  })
  const [from, to] = [await system.spawn(replicated(tally, { replicas: 1 })), await system.spawn(busy)]
  // The tell fills its mailbox, and so cannot be confirmed before the folder is copied.
  to.tell.wait()
  await to.ready()
  to.tell.add()
  await from.ask.notify(to)
  copyOf('sending', 'unconfirmed')
  gate.resolve()
  await expect(read('unconfirmed')).rejects.toThrow('delivery is not confirmed')
})

test('it refuses a group with several replicas', async () => {
  const node = (name: string) => ({ name, cluster: `read-several-${process.pid}`, join: ['a', 'b'] })
  const systems = await Promise.all(
    ['a', 'b'].map(name => createSystem({ threads: 0, dataDir: folder(name), node: node(name) })),
  )
  await systems[0]!.spawn(replicated(tally, { replicas: 2 }))
  await Promise.all(systems.map(system => system.on('log', () => {}).close()))
  await expect(read('a')).rejects.toThrow('it has several replicas')
})

test('remove deletes that group, and no other', async () => {
  await readReplicated(reader, folder(copyOf('closed', 'removed')), tally, { name: 'eu' }).remove()
  expect(await read('removed', 'eu')).toEqual([])
  expect([await read('removed'), await read('removed', 'eu/carts')]).toEqual([
    await read('closed'),
    await read('closed', 'eu/carts'),
  ])
})
