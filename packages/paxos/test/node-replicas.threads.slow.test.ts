// What a node keeps of its replicas: their specs, whatever ends and begins.
import fs, { mkdtempSync, rmSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { behavior, createSystem, type System } from '@troupe/actors'
import { backup, replicated } from '@troupe/paxos'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Store } from '../src/disk/store.ts'
import { nodeReplicas, type RunningReplica, stateOf } from '../src/hosting/node-replicas.ts'
import { replica } from '../src/hosting/replica-actor.ts'
import { groupStatus, startReplica } from '../src/hosting/group-status.ts'
import type { ReplicaSpec } from '../src/hosting/replica-spec.ts'
import { account } from './fixtures/replicated-actors.ts'
import { SimDisk } from './simulation/disk.ts'
import { Random } from './fixtures/random.ts'

const kind = replica(account, undefined)

// Handlers are a part of the protocol, which must be the same where an actor is spawned: a node of the first release
// that came back got no replicas any more
test('nodes of the first release can have replicas, as these have no handler more than there', () => {
  const handlersOf = (one: unknown): string => Object.keys((one as { handlers: object }).handlers).join(' ')
  expect(handlersOf(nodeReplicas)).toBe('running seats thread begins lives gone write forget broken')
  expect(handlersOf(kind)).toBe(
    'receive open submit read waits leads change warden guard guarded status flush tick gone written ended due found arrived',
  )
})

test('a replica without a disk that has ended does not come back under its name', async () => {
  await using system = await createSystem({ threads: 0 })
  await system.spawn(replicated(account, { durable: false }), 5)
  const { members, report } = await groupStatus(system, kind, account.name)
  const { ref, member } = report.replicas.find(({ role }) => role !== 'leader')!
  await ref.stop()
  const spec = members.find(one => one.member === member)!
  await expect(startReplica(system, kind, spec)).rejects.toThrow(/the data of this replica is lost/)
})

test('nodes that were given one folder hear that it is in use, and what to do', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'troupe-replicas-'))
  onTestFinished(() => rmSync(dataDir, { recursive: true, force: true }))
  const start = (cluster: string): Promise<System> =>
    createSystem({ threads: 0, dataDir, node: { name: 'a', cluster: `${cluster}-${process.pid}`, within: 60_000 } })
  await using one = await start('one')
  await using other = await start('other')
  const ref = await one.spawn(replicated(account, { replicas: 1 }), 5)
  await expect(other.spawn(replicated(account, { replicas: 1 }), 5)).rejects.toThrow(
    /is open already, .*give each node a directory of its own/,
  )
  expect(await ref.ask.balance()).toBe(5)
})

// They began one after the other, each with syncs of its own, and all writes of the node waited for that
test('replicas of several groups begin beside each other', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'troupe-replicas-'))
  onTestFinished(() => rmSync(dataDir, { recursive: true, force: true }))
  await using system = await createSystem({
    threads: 0,
    dataDir,
    node: { name: 'a', cluster: `replicas-${process.pid}` },
  })
  const { ready } = Store.prototype
  let [begin, most] = [0, 0]
  const waiting = vi.spyOn(Store.prototype, 'ready').mockImplementation(async function (this: Store) {
    most = Math.max(most, ++begin)
    await ready.call(this)
    begin--
  })
  onTestFinished(() => waiting.mockRestore())
  const names = ['one', 'two', 'three', 'four']
  await Promise.all(names.map(name => system.spawn(replicated(account, { name, replicas: 1 }), 5)))
  expect(most).toBeGreaterThan(1)
})

test('a sync that fails ends the replicas of the store, which is opened again, and nothing else', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'troupe-replicas-'))
  onTestFinished(() => rmSync(dataDir, { recursive: true, force: true }))
  const { fdatasync } = fs
  const sync = (own: unknown): void => {
    fs.fdatasync = own as typeof fdatasync
    syncBuiltinESMExports()
  }
  onTestFinished(() => sync(fdatasync))
  await using system = await createSystem({ threads: 0, dataDir, node: { name: 'a', cluster: `sync-${process.pid}` } })
  const bystander = await system.spawn(account, 7)
  const ref = (await system.spawn(replicated(account, { replicas: 1 }), 5)).with({ deadline: 15_000 })
  expect(await ref.ask.deposit(1)).toBe(6)
  sync((_fd: number, done: (error: Error) => void) => {
    sync(fdatasync)
    setImmediate(done, Object.assign(new Error('EIO: i/o error, fdatasync'), { code: 'EIO' }))
  })
  // what was under way may have been written, or not
  const ends = await ref.ask.deposit(1).catch((error: unknown) => error)
  expect([7, expect.objectContaining({ code: 'no-quorum' })]).toContainEqual(ends)
  expect(await ref.ask.deposit(0)).toBeGreaterThanOrEqual(6)
  expect(await bystander.ask.balance()).toBe(7)
})

test('a backup is made while clients write, and begins elsewhere with all that was acknowledged before', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'troupe-replicas-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  const open = (dataDir: string, cluster: string) =>
    createSystem({ threads: 0, dataDir, node: { name: 'a', cluster: `${cluster}-${process.pid}` } })
  const copy = join(folder, 'copy')
  const behaviors = ['one', 'two'].map(name => replicated(account, { name, replicas: 1 }))
  let before = 0
  {
    await using system = await open(join(folder, 'a'), 'source')
    const [one, two] = await Promise.all(behaviors.map(one => system.spawn(one, 5)))
    await two!.ask.deposit(2)
    let isDone = false
    const writing = (async () => {
      while (!isDone) await one!.ask.deposit(1)
    })()
    for (let i = 0; i < 20; i++) before = await one!.ask.deposit(1)
    expect(await backup(system, copy)).toEqual({ groups: ['one', 'two'], nodes: ['a'] })
    await expect(backup(system, copy)).rejects.toThrow(/exists already/)
    isDone = true
    await writing
  }
  await using system = await open(join(copy, 'a'), 'heir')
  const [one, two] = await Promise.all(behaviors.map(one => system.spawn(one, 99)))
  expect(await one!.ask.balance()).toBeGreaterThanOrEqual(before)
  expect(await two!.ask.deposit(1)).toBe(8)
})

const spec: ReplicaSpec = {
  group: 'g',
  member: 'a!1',
  founders: ['a!1', 'b!1', 'c!1'],
  isDurable: true,
  isNew: true,
  options: {},
}
/** The handlers of a node's replicas, on a simulated disk. */
function hosting(disk: SimDisk) {
  const store = new Store(disk, { segment: 1_000_000, reserve: 1_000 })
  const said: string[] = []
  const log = { warn: (text: string) => said.push(text) }
  const self = { tell: { broken: () => said.push('broken') } }
  const ctx = { state: stateOf(store), log, self, watch() {} } as never
  const { begins, seats } = (nodeReplicas as unknown as { handlers: Handlers }).handlers
  const begin = (isNew: boolean) =>
    begins(ctx, { seat: { ...spec, isNew }, ref: {}, readonly: [] } as unknown as RunningReplica)
  return { store, begin, said, seats: () => seats(ctx, 'g') }
}
const promise = (round: number, node = 'a!1') =>
  ({ do: 'persist', record: { promised: { round, node }, decided: 0 } }) as const
/** For this a log never has room already. */
const large = promise(1, 'a'.repeat(100_000))
interface Handlers {
  begins(ctx: never, one: RunningReplica): Promise<unknown>
  seats(ctx: never, group: string): readonly ReplicaSpec[]
}

// It read all specs of the node for each look at each group: with a hundred groups that was most of what a node at rest
// did
test('who asks for a group’s specs has nothing read from the disk', async () => {
  const { store, begin, seats } = hosting(new SimDisk(new Random(1), run => void setImmediate(run)))
  await begin(true)
  const read = vi.spyOn(store, 'snapshot')
  expect(seats()).toMatchObject([{ member: 'a!1', isNew: false }])
  expect(read).not.toHaveBeenCalled()
})

test('a replica that has ended before it promised anything begins again', async () => {
  const disk = new SimDisk(new Random(1), run => void setImmediate(run))
  await hosting(disk).begin(true)
  disk.crash(true)
  expect(await hosting(disk).begin(false)).toEqual({ first: 1, votes: [], decided: 0 })
})

test('damage hides no spec; who has lost its promise loses its own, so that another one takes its place', async () => {
  const disk = new SimDisk(new Random(1), run => void setImmediate(run))
  const { store, begin } = hosting(disk)
  await begin(true)
  for (let round = 1; round < 30; round++) {
    store.write(round === 1 ? 'a!1' : 'other', [promise(round)])
    await store.sync()
  }
  const file = disk.open(disk.list().find(name => name.endsWith('.log'))!)
  const end = file.read(0, file.size).findLastIndex(byte => byte !== 0)
  file.write([new Uint8Array(512)], Math.floor(end / 2), true, () => {})
  const again = hosting(disk)
  expect(again.seats()).toMatchObject([{ member: 'a!1' }])
  await expect(again.begin(false)).rejects.toThrow(/cannot be read any more/)
  expect(again.said.at(-1)).toMatch(/lost what it has promised of the replica a!1; it gets that from the others/)
  await again.store.sync()
  expect(again.seats()).toEqual([])
})

test('a replica begins again once a full disk has room', async () => {
  const disk = new SimDisk(new Random(1), run => void setImmediate(run))
  const { store, begin } = hosting(disk)
  await begin(true)
  disk.capacity = 0
  store.write('a!1', [large])
  await expect(store.sync()).rejects.toThrow(/full/)
  await expect(begin(false)).rejects.toThrow(/full/)
  disk.capacity = Infinity
  await begin(false)
})

// It was told of by writes alone: where no replica lives there are none, and none could begin until the node was
// restarted
test('a store that fails while a replica begins is opened again', async () => {
  const disk = new SimDisk(new Random(1), run => void setImmediate(run))
  const { store, begin, said } = hosting(disk)
  await begin(true)
  disk.capacity = 0
  store.write('a!1', [large])
  await expect(store.sync()).rejects.toThrow(/full/)
  expect(said).toEqual([])
  Object.assign(disk, { capacity: Infinity, isFailing: true })
  await expect(begin(false)).rejects.toThrow(/has not stored/)
  expect(said).toEqual(['broken'])
})

/** Its state cannot be stored, so its calls stay in the log after a close, as they do after a kill. */
const journal = behavior(import.meta, {
  name: 'journal',
  state: (balance: number) => ({ balance, format: String }),
  handlers: { deposit: (ctx, amount: number) => (ctx.state.balance += amount) },
})

test('what the disk has lost is told, with its place; a group of one replica says that nobody else has it', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'troupe-replicas-'))
  onTestFinished(() => rmSync(dataDir, { recursive: true, force: true }))
  const open = () => createSystem({ threads: 0, dataDir, node: { name: 'a', cluster: `damage-${process.pid}` } })
  {
    await using system = await open()
    const ref = await system.spawn(replicated(journal, { replicas: 1 }), 5)
    for (let n = 0; n < 20; n++) await ref.ask.deposit(1_000_000 + n)
  }
  const file = join(dataDir, 'replicas/0000000001.log')
  const bytes = fs.readFileSync(file)
  // the argument of a call in the middle, as msgpack has it
  const at = bytes.indexOf(Buffer.from([0xce, 0x00, 0x0f, 0x42, 0x4a]))
  expect(at).toBeGreaterThan(0)
  bytes[at + 2]! ^= 1
  fs.writeFileSync(file, bytes)
  await using system = await open()
  const said: string[] = []
  system.on('log', ({ text }) => said.push(text))
  await expect(system.spawn(replicated(journal, { replicas: 1 }), 5)).rejects.toMatchObject({
    code: 'group-refused',
    message: expect.stringMatching(
      /^journal: the disk has lost the votes up to slot \d+ .* restore .*replicas from a backup/,
    ),
  })
  expect(said).toContainEqual(expect.stringMatching(/replicas\/0000000001\.log, byte \d+: the disk has not returned/))
})
