// The result, the log and the exit code of a leave count exactly the actors that another node then finds without state.
import { type AnyBehavior, behavior, type Keyed, node, type Ref } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const KEYS = Array.from({ length: 40 }, (_, key) => `${key}`)
let other: Simulation

const cart = behavior(import.meta, {
  name: 'cart',
  state: () => ({ items: 0, hookMs: 0 }),
  stopping: (ctx, why) => (why === 'moved' ? other.sleep(ctx.state.hookMs) : undefined),
  handlers: { add: (ctx, hookMs: number) => ((ctx.state.hookMs = hookMs), ++ctx.state.items) },
})
const saved = behavior(import.meta, {
  name: 'saved',
  state: () => ({ items: 0 }),
  checkpoint: 'turn',
  handlers: { add: (ctx, _hookMs: number) => ++ctx.state.items },
})
const tree: AnyBehavior = behavior(import.meta, {
  name: 'tree',
  state: () => ({}),
  handlers: {
    grow: ctx => ctx.spawn(tree, undefined),
    holdFunction: ctx => void Object.assign(ctx.state, { unsendable: () => {} }),
  },
})
type Tree = Pick<Ref<typeof cart>, 'id' | 'move'> & { ask: { grow(): Promise<Tree>; holdFunction(): Promise<void> } }

function staged<T>(seed: number, play: (cluster: SimulatedNodes, logs: string[]) => Promise<T>): Promise<T> {
  const run = (cluster: SimulatedNodes): Promise<T> => {
    const logs: string[] = []
    other = cluster.system('a')
    for (const name of cluster.names) cluster.system(name).on('deadLetter', () => {})
    cluster.system('b').on('log', ({ actor, level, text }) => actor === 'shutdown' && logs.push(`${level} ${text}`))
    return play(cluster, logs)
  }
  return simulateNodes(seed, run, { nodes: 2, threads: 2, latency: 5 })
}
/** Gives each key a state. Returns a function that finds the keys that have lost theirs. */
async function fill(cluster: SimulatedNodes, group: unknown): Promise<() => Promise<string[]>> {
  const keys = (await other.spawn(group as AnyBehavior)) as unknown as Keyed<typeof cart>
  await cluster.system('b').spawn(group as AnyBehavior)
  await other.sleep(3_000)
  const addToAll = () =>
    Promise.all(
      KEYS.map((key, at) =>
        keys
          .at(key)
          .with({ deadline: 30_000 })
          .ask.add(at * 10),
      ),
    )
  await addToAll()
  await other.sleep(1_000)
  return async () => {
    await other.sleep(2_000)
    const counts = await addToAll()
    return KEYS.filter((_, at) => counts[at] === 1)
  }
}
const lineFor = ({ length }: string[]): unknown[] =>
  length > 0 ? [expect.stringMatching(`^error ${length} actor`)] : []

test.for([
  ['awake', sharded(cart, { shards: 4 }), [0, 15, 30, 60, 120, 200, 300, 400, 5_000]],
  ['idle', sharded(saved, { shards: 4, idle: 300 }), [0, 20, 40, 5_000]],
] as const)('leave() lists and logs exactly the %s keys that it loses', async ([, group, deadlines]) => {
  const counts: number[] = []
  for (const deadline of deadlines) {
    await staged(deadline + 1, async (cluster, logs) => {
      const findLost = await fill(cluster, group)
      const { left, lost = 0 } = await cluster.leave('b', { deadline })
      const found = await findLost()
      const listed = left.filter(one => one.lost).map(({ key }) => key)
      expect
        .soft([new Set(listed), lost, logs], `${deadline} ms`)
        .toEqual([new Set(found), found.length, lineFor(found)])
      counts.push(lost)
    })
  }
  expect([counts[0]! > 0, counts.at(-1)]).toEqual([true, 0])
})

test('leave() does not count persistent keys as lost', () =>
  staged(1, async (cluster, logs) => {
    const findLost = await fill(cluster, sharded(persistent(cart), { shards: 4 }))
    const { left, lost } = await cluster.leave('b', { deadline: 0 })
    expect([left.length > 0, lost, logs, await findLost()]).toEqual([true, undefined, [], []])
  }))

test.for([
  [5_000, 0],
  [6_000, 1],
] as const)('leaveOnSignal, with 10 s for a move of %i ms, exits with %i', ([hookMs, code]) =>
  staged(1, async (cluster, logs) => {
    const b = cluster.system('b')
    await (await b.spawn(cart)).ask.add(hookMs)
    await b.leaveOnSignal({ deadline: 10_000 })
    expect([await b.sigterm(), logs]).toEqual([code, lineFor(KEYS.slice(0, code))])
  }),
)

test('leaveOnSignal counts the descendants of an actor that cannot move, and exits with 0', () =>
  staged(1, async (cluster, logs) => {
    const b = cluster.system('b')
    const root = (await b.spawn(tree, undefined)) as unknown as Tree
    const [away] = [await root.ask.grow(), await root.ask.grow()]
    await away.move(node('a'))
    await (await away.ask.grow()).ask.grow()
    await root.ask.holdFunction()
    await b.leaveOnSignal()
    expect([await b.sigterm(), logs]).toEqual([0, [expect.stringMatching(/^warn 5 actors.*function/)]])
  }))
