// Each of Troupe's own values in the state of an actor without `snapshot`, through each disturbance.
import * as actors from '@troupe/actors'
import { node } from '@troupe/actors'
import * as persistent from '@troupe/actors/persistent'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import * as lock from '@troupe/lock'
import * as paxos from '@troupe/paxos'
import * as ring from '@troupe/ring'
import { expect, test } from 'vitest'
import { type keeper, type RowName, ROWS } from './rows.ts'
import type * as Rows from './rows.ts'

const NAMES = Object.keys(ROWS) as RowName[]

/** The public names that need no row, by the reason. */
const WITHOUT_ROW = {
  'is code of its process, or makes it': `available balancePolicy behavior broadcast bytes checked chunks decisions event
    goroutine identity lockServer offload perNode persistent pool replicated resource shardTable singleton takes workflow
    wrapper`,
  'holds a function or a promise of its caller': 'Decree Replica progress settled',
  'holds files, sockets or threads': 'createSystem openStore postgres sharedSystem sqlite',
  'is for one turn or one call': 'moved rows',
  'returns the value of another row': 'copies groupOf',
  'is part of a LockTable': 'Lock',
  'returns plain data or nothing': `ALL backup backupStore codec copyStore countKeys declareRefusals deleteRuns
    fencingToken findKeys forget forwarded importActors keyOf keysOf postgresSchema readReplicated remind retryRuns select
    shardOf transaction trySelect`,
}
const isErrorClass = (value: unknown): boolean =>
  typeof value === 'function' && (value.prototype instanceof Error || 'is' in value)

test('each public name has a row, or a reason to have none', () => {
  const known = new Set([
    ...NAMES.map(name => name.split(':')[0]!),
    ...Object.values(WITHOUT_ROW).join(' ').split(/\s+/),
  ])
  const exported = [actors, persistent, ring, paxos, lock].flatMap(entry => Object.entries(entry))
  expect(exported.filter(([name, value]) => !known.has(name) && !isErrorClass(value)).map(([name]) => name)).toEqual([])
})

const TIMEOUT = 'a turn that times out'
const REVIVAL = 'a restart from a checkpoint'
/** Locks also end with a turn that times out, as its handler may be using them. */
const LOST_LOCKS: Partial<Record<RowName, unknown>> = {
  'fenced: a guarded ref': expect.stringContaining('is not held any more'),
  'mutex: a held lock': [true, false, 'free'],
  'semaphore: a handle and permits': [false, false, 'all'],
}
/** A channel and a held lock end with a lost thread. Their rows, and those of running tasks, then fail in these ways. */
const LOST: Partial<Record<RowName, unknown>> = {
  'channel: its ends and cases': expect.stringContaining('is lost'),
  'go: a task that runs': expect.stringContaining('is lost'),
  'go: a task that is stopped': 'thread-lost',
  ...LOST_LOCKS,
}

type Keeper = actors.Ref<typeof keeper>
const DISTURBANCES: Record<string, (cluster: SimulatedNodes, keepers: Keeper[], next: string) => Promise<unknown>> = {
  async nothing() {},
  async 'moves between threads and nodes'(_, keepers) {
    for (const place of [node('b', 2), node('c', 1), node('c', 0)])
      await Promise.all(keepers.map(ref => ref.move(place)))
  },
  async 'leaves in a row'(cluster, keepers) {
    expect(await cluster.leave('b')).toMatchObject({ left: [] })
    await cluster.join('d')
    await Promise.all(keepers.map(ref => ref.move(node('c'))))
    expect(await cluster.leave('c')).toMatchObject({ left: [] })
  },
  async 'an upgrade of threads'(cluster, keepers, next) {
    await cluster.system('b').upgrade(next)
    expect(await keepers[0]!.ask.version()).toBe(2)
  },
  async 'an upgrade in place'(cluster, keepers, next) {
    await Promise.all(keepers.map(ref => ref.move(node('b', 0))))
    await cluster.system('b').upgrade(next)
    expect(await keepers[0]!.ask.version()).toBe(2)
  },
  [TIMEOUT]: (_, keepers) => Promise.allSettled(keepers.map(ref => ref.ask.hang())),
  async [REVIVAL](cluster) {
    await cluster.system('a').sleep(100)
    cluster.system('b').loseThread(1)
  },
}

test.each(Object.keys(DISTURBANCES))('all values work after %s', async name => {
  const query = `copy=${Object.keys(DISTURBANCES).indexOf(name)}${name === REVIVAL ? '&checkpoint' : ''}`
  const urlOf = (version: number): string => new URL(`./rows.ts?${query}&version=${version}`, import.meta.url).href
  const rows = (await import(urlOf(1))) as typeof Rows
  const run = async (cluster: SimulatedNodes): Promise<void> => {
    const a = cluster.system('a')
    const reports: string[] = []
    for (const system of cluster.names.map(one => cluster.system(one))) {
      system.on('log', ({ text, level }) => void (level === 'info' || reports.push(text)))
      system.on('fault', ({ error }) => void reports.push(String(error)))
    }
    const props = await rows.spawnProps(a, node('a', 1))
    const keepers: Keeper[] = []
    for (const row of NAMES) {
      keepers.push(await a.spawn(rows.keeper, undefined, { on: node('b', 1) }))
      await keepers.at(-1)!.ask.make(row, props)
    }
    const began = a.now()
    await DISTURBANCES[name]!(cluster, keepers, urlOf(2))
    expect(a.now() - began, 'nothing waits for a lock in a state').toBeLessThan(5_000)
    await a.sleep(12_000) // longer than the leases
    for (const [at, row] of NAMES.entries())
      expect
        .soft(await keepers[at]!.ask.use(row, props).catch(String), row)
        .toEqual({ [REVIVAL]: LOST, [TIMEOUT]: LOST_LOCKS }[name]?.[row] ?? ROWS[row].expected)
    const expected = { [REVIVAL]: 'ThreadLost', [TIMEOUT]: 'TurnExpired' }[name]
    expect(reports.filter(text => expected === undefined || !text.startsWith(expected))).toEqual([])
  }
  await simulateNodes(1, run, { threads: 2 })
})
