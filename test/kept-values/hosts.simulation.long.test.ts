// Each of Troupe's own values in the state of a hosted actor, through each disturbance. All must end as in the
// undisturbed run under the same host.
import { node, pool, type Ref } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { problemsOf } from '../disturbed/play.ts'
import { UNRELATED_MODULE } from '../under-way/columns.ts'
import { type keeper, type RowName, ROWS } from './rows.ts'
import type * as Rows from './rows.ts'

type Keeper = Ref<typeof keeper>
/** Returns a function that gives a new keeper for a row. All keepers of a group share a shard. */
type Host = (system: Simulation, inner: typeof keeper, idle: number) => Promise<(row: string) => Promise<Keeper>>

type Outcome = Record<string, unknown>

const NAMES = Object.keys(ROWS) as RowName[]
const SEED = Number(process.env['SEED'] ?? 1)
const EVICTION = 'an eviction'

const keyed =
  (wrap: (inner: typeof keeper) => typeof keeper): Host =>
  async (system, inner, idle) => {
    const group = await system.spawn(sharded(wrap(inner), { shards: 1, idle }))
    return async row => group.at(row)
  }
const HOSTS: Record<string, Host> = {
  pool: async (system, inner) => () => system.spawn(pool(inner, { size: 1 }), undefined, { on: node('b') }),
  sharded: keyed(inner => inner),
  'sharded, with checkpoints': keyed(inner => inner),
  persistent: keyed(persistent),
}

/** `home` is the node of the keepers. */
const DISTURBANCES: Record<string, (cluster: SimulatedNodes, home: string, next: string) => Promise<unknown>> = {
  'a leave': async (cluster, home) =>
    expect(await cluster.leave(home)).toEqual({ moved: expect.any(Number), left: [] }),
  'an upgrade': (cluster, home, next) => cluster.system(home).upgrade(next),
  'the upgrade of another behavior': (cluster, home) => cluster.system(home).upgrade(UNRELATED_MODULE),
  async 'an upgrade, and then a leave'(cluster, home, next) {
    await cluster.system(home).upgrade(next)
    await cluster.leave(home)
  },
  async [EVICTION]() {},
}

let copies = 0

async function play(host: string, disturbance?: string): Promise<Outcome> {
  const query = `copy=hosted${++copies}${host.endsWith('checkpoints') ? '&checkpoint' : ''}`
  const urlOf = (version: number): string => new URL(`./rows.ts?${query}&version=${version}`, import.meta.url).href
  const rows = (await import(urlOf(1))) as typeof Rows
  const codeOf = (error: Error): string => (error.cause as { code: string }).code
  const run = async (cluster: SimulatedNodes): Promise<Outcome> => {
    const problems: string[] = []
    let home = ''
    for (const name of cluster.names) {
      problemsOf(cluster.system(name), problems)
      cluster.system(name).on('log', ({ text }) => void (text === 'here' && (home = name)))
    }
    const open = (name: string) =>
      HOSTS[host]!(cluster.system(name), rows.keeper, disturbance === EVICTION ? 2_000 : 1e7)
    await (await (await open('a'))('probe')).ask.where()
    await cluster.system('a').sleep(100)
    const away = home === 'a' ? 'b' : 'a'
    const system = cluster.system(away)
    const [keeperOf, props] = [await open(away), await rows.spawnProps(system, node(away, 1))]
    const keepers = new Map<RowName, Keeper>()
    const outcome: Outcome = {}
    for (const row of NAMES) {
      const ref = await keeperOf(row)
      outcome[row] = await ref.ask.make(row, props).then(() => void keepers.set(row, ref), codeOf)
    }
    await system.sleep(100)
    problems.length = 0 // The store has refused the values that it cannot keep.
    if (disturbance !== undefined) await DISTURBANCES[disturbance]!(cluster, home, urlOf(2))
    await system.sleep(12_000) // longer than the leases
    for (const [row, ref] of keepers) outcome[row] = await ref.ask.use(row, props).catch(String)
    return { ...outcome, problems: [...problems] }
  }
  return await simulateNodes(SEED, run, { nodes: 2, threads: 2 })
}

describe.each(Object.keys(HOSTS))('%s', host => {
  let undisturbed: Promise<Outcome> | undefined
  const expected = (): Promise<Outcome> => (undisturbed ??= play(host))

  test('keeps each value, or its store refuses it', async () => {
    const isStored = host === 'persistent'
    const { problems, ...outcome } = await expected()
    expect.soft(problems).toEqual([])
    for (const row of NAMES)
      if (!isStored || outcome[row] !== 'not-storable') expect.soft(outcome[row], row).toEqual(ROWS[row].expected)
  })

  // An evicted key keeps its state only by a checkpoint or a store.
  const disturbances = Object.keys(DISTURBANCES).filter(
    name => name !== EVICTION || !['pool', 'sharded'].includes(host),
  )
  test.each(disturbances)('its values work after %s', async name => {
    expect(await play(host, name)).toEqual(await expected())
  })
})
