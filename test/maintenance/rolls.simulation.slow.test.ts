// A rolling restart that waits for `canStop` holds up no call for long, and raises no alarm.
import { behavior } from '@troupe/actors'
import type { SimulatedNodes, Simulation } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { Random } from '../../packages/paxos/test/fixtures/random.ts'
import { restart, simulateWithDisks } from '../harness/disks.ts'
import { seedsFrom } from '../harness/first-seed.ts'

const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({ count: 0 }),
  handlers: { add: ctx => ++ctx.state.count },
})

interface Roll {
  readonly seed: number
  readonly how: 'kill' | 'leave'
  readonly disk: 'old' | 'empty'
  /** The time between one node's start and the question whether the next may stop. */
  readonly pauseMs: number
  readonly replicas: number
  readonly keys: number
  readonly idleMs: number
}
/** The node that calls and watches. It joins after the groups are created, so it has none of their replicas. */
const OBSERVER = 'z'
/** An election may take one timeout to start, and another to end. */
const MAX_CALL_MS = 2_000

function rollOf(seed: number): Roll {
  const random = new Random(seed)
  return {
    seed,
    how: random.pick(['kill', 'leave'] as const),
    disk: random.pick(['old', 'old', 'empty'] as const),
    pauseMs: random.pick([0, 200, 400, 1_000, 2_500]),
    replicas: random.pick([3, 3, 5]),
    keys: random.pick([4, 4, 4, 40]),
    idleMs: random.pick([300, 300, 60_000]),
  }
}
/** Returns a function that adds 1 to each key and to a group without keys. */
async function openGroups(system: Simulation, { replicas, keys, idleMs }: Roll): Promise<() => Promise<number[]>> {
  const keyed = await system.spawn(sharded(replicated(tally, { replicas }), { name: 'keys', idle: idleMs, shards: 1 }))
  const plain = await system.spawn(replicated(tally, { replicas }), undefined, { name: 'plain' })
  const refs = [plain, ...Array.from({ length: keys }, (_, key) => keyed.at(`k${key}`))]
  return () => Promise.all(refs.map(ref => ref.ask.add()))
}
async function createGroups(cluster: SimulatedNodes, roll: Roll): Promise<void> {
  const add = await openGroups(cluster.system('a'), roll)
  await add()
}
/** Collects the reports of a lost majority until `signal` aborts. */
async function watchAlarms(system: Simulation, signal: AbortSignal): Promise<string[]> {
  const alarms = new Set<string>()
  for (; !signal.aborted; await system.sleep(20)) {
    const { withoutMajority, missingNodes } = system.health().replicas!
    if (withoutMajority > 0) alarms.add(`no majority without ${missingNodes.join(', ')}`)
  }
  return [...alarms]
}
async function expectSmoothRoll(cluster: SimulatedNodes, roll: Roll): Promise<void> {
  const nodes = [...cluster.names]
  await createGroups(cluster, roll)
  const observer = await restart(cluster, OBSERVER)
  await observer.sleep(6_000)
  const add = await openGroups(observer, roll)
  const ended = new AbortController()
  const alarms = watchAlarms(observer, ended.signal)
  let [count, slowestMs] = [1, 0]
  for (const node of [...nodes, ...nodes]) {
    while (!(await observer.canStop(node)).ok) await observer.sleep(50)
    if (roll.how === 'leave') await cluster.leave(node)
    else cluster.system(node).crash()
    const startedAt = observer.now()
    expect(new Set(await add())).toEqual(new Set([++count]))
    slowestMs = Math.max(slowestMs, observer.now() - startedAt)
    await restart(cluster, node, roll.disk)
    await observer.sleep(roll.pauseMs)
  }
  await observer.sleep(8_000)
  ended.abort()
  expect(await alarms).toEqual([])
  expect(slowestMs).toBeLessThan(MAX_CALL_MS)
  expect(observer.health().replicas).toMatchObject({ underReplicated: 0, missingNodes: [] })
}

/** In 6 and 54, a candidate has an old ref of a voter. In 50 and 58, two nodes restart in one census. 13 and 15 are larger. */
const KNOWN_SEEDS = [6, 54, 50, 58, 13, 15]
const seeds = [...new Set([...KNOWN_SEEDS, ...seedsFrom(1, Number(process.env['SEEDS'] ?? 0))])]

test.for(seeds.map(rollOf))(
  'a roll keeps calls quick and health true: seed $seed, $how, $disk disks, $replicas replicas, $keys keys',
  roll => simulateWithDisks(roll.seed, cluster => expectSmoothRoll(cluster, roll), { nodes: roll.replicas }),
)

test('a stalled node delays the report of a killed one by no more than one timeout', () =>
  simulateWithDisks(1, async cluster => {
    await createGroups(cluster, { ...rollOf(1), replicas: 3, keys: 4 })
    const observer = await restart(cluster, OBSERVER)
    for (const node of ['d', 'e']) await restart(cluster, node)
    await observer.sleep(6_000)
    const resume = cluster.block('d', 1)
    cluster.system('c').crash()
    await observer.sleep(500)
    cluster.system('e').crash() // changes the nodes while the census waits for d
    await observer.sleep(6_000)
    expect(observer.health().replicas!.missingNodes).toContain('c')
    resume()
  }))

test('health reports a lost majority although another node restarts again and again', () =>
  simulateWithDisks(1, async cluster => {
    await createGroups(cluster, { ...rollOf(1), replicas: 3, keys: 4 })
    const observer = await restart(cluster, OBSERVER)
    await restart(cluster, 'd')
    await observer.sleep(6_000)
    for (const node of ['b', 'c']) cluster.system(node).crash()
    for (let restarts = 0; restarts < 20; restarts++) {
      cluster.system('d').crash()
      await restart(cluster, 'd')
      await observer.sleep(100)
    }
    expect(observer.health().replicas).toMatchObject({ withoutMajority: 5, missingNodes: ['b', 'c'] })
  }))
