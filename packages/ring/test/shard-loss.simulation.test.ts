// The event `shardLost` and the reason of `started`, against a plain model of which shards a crash has emptied.
import { behavior, type Keyed, wrapper } from '@troupe/actors'
import { environmentOf } from '@troupe/actors/hosting'
import { persistent } from '@troupe/actors/persistent'
import { simulate, type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { sharded, shardOf } from '@troupe/ring'
import { expect, test } from 'vitest'

const entry = behavior(import.meta, {
  name: 'entry',
  state: () => ({ isFilled: false, start: '' }),
  started(ctx, why, reason) {
    // Programs that know no reason test for 'spawned', and must get it after a crash too.
    if (why === 'spawned') ctx.state.start = reason ?? 'new'
  },
  handlers: {
    fill: ctx => void (ctx.state.isFilled = true),
    read: ctx => ({ ...ctx.state, node: environmentOf(ctx).node!, thread: environmentOf(ctx).logicalThread }),
  },
})
const saved = behavior(import.meta, {
  name: 'saved',
  state: () => ({ start: '' }),
  checkpoint: 'turn',
  started: (ctx, _, reason) => void (ctx.state.start ||= reason ?? 'new'),
  handlers: { read: ctx => ctx.state.start },
})
const plainly = wrapper(import.meta, { name: 'plainly', state: () => ({}), around: (_, call, next) => next(call) })

const SHARDS = 6
/** One key of each shard, in the order of the shards. */
const KEYS = Array.from({ length: SHARDS }, (_, shard) =>
  Array.from({ length: 200 }, (_, n) => `key ${n}`).find(key => shardOf(key, SHARDS) === shard)!,
)
const SETTLE_MS = 2_500
const SEEDS = Array.from({ length: Number(process.env['SEEDS'] ?? 2) }, (_, at) => at + 1)

const ascending = (a: number, b: number): number => a - b
function listen(system: Simulation, events: number[] = []): number[] {
  system.on('shardLost', ({ shard }) => events.push(shard))
  return events
}
const open = (system: Simulation): Promise<Keyed<typeof entry>> => system.spawn(sharded(entry, { shards: SHARDS }))
const readAll = (group: Keyed<typeof entry>) => Promise.all(KEYS.map(key => group.at(key).ask.read()))

async function crashAtRandom(cluster: SimulatedNodes): Promise<void> {
  const clock = cluster.system('a')
  const pick = <T>(all: readonly T[]): T => all[Math.floor(clock.random() * all.length)]!
  const events: number[] = []
  const groups = new Map<string, Keyed<typeof entry>>()
  // As most programs do, a node listens only once it has the group.
  async function start(name: string, system: Simulation): Promise<void> {
    groups.set(name, await open(system))
    listen(system, events)
  }
  const rejoin = async (name: string): Promise<void> => await start(name, await cluster.join(name))
  for (const name of cluster.names) await start(name, cluster.system(name))
  await clock.sleep(SETTLE_MS)
  const everLost = new Set<number>()
  const faults = ['kill', 'restart at once', 'two kills', 'thread', 'leave'].toSorted(() => clock.random() - 0.5)
  for (const fault of faults) {
    const victim = pick(cluster.names)
    const second = pick(cluster.names.filter(name => name !== victim))
    const group = groups.get(cluster.names.find(name => name !== victim && name !== second)!)!
    for (const key of KEYS) await group.at(key).ask.fill()
    const before = await readAll(group)
    const thread = pick([1, 2])
    if (fault === 'thread') cluster.system(victim).loseThread(thread)
    else if (fault === 'leave') await cluster.leave(victim)
    else cluster.kill(victim)
    if (fault === 'two kills') await clock.sleep(300 * clock.random()).then(() => cluster.kill(second))
    if (fault === 'restart at once') await rejoin(victim)
    await clock.sleep(SETTLE_MS)

    const isLost = (at: (typeof before)[number]): boolean =>
      fault === 'thread'
        ? at.node === victim && at.thread === thread
        : (fault !== 'leave' && at.node === victim) || (fault === 'two kills' && at.node === second)
    const lost = before.flatMap((at, shard) => (isLost(at) ? [shard] : []))
    // A shard that has restarted on the second victim is lost twice.
    const twice = (shard: number, at: number): boolean =>
      fault === 'two kills' && before[shard]!.node === victim && events.indexOf(shard) < at
    expect(events.filter((shard, at) => !twice(shard, at)).toSorted(ascending), fault).toEqual(lost)
    events.length = 0
    for (const shard of lost) everLost.add(shard)
    expect(
      (await readAll(group)).map(({ isFilled, start }) => [isFilled, start]),
      fault,
    ).toEqual(KEYS.map((_, shard) => [!lost.includes(shard), everLost.has(shard) ? 'shardLost' : 'new']))
    if (fault !== 'thread' && fault !== 'restart at once') await rejoin(victim)
    if (fault === 'two kills') await rejoin(second)
    await clock.sleep(1_000)
    expect(events, `the join after: ${fault}`).toEqual([])
  }
}
test.each(SEEDS)(
  'shardLost is emitted once for each shard that has lost its keys, even if nobody calls them, with seed %i',
  seed => simulateNodes(seed, crashAtRandom, { threads: 2 }),
)

test("when the shard coordinator's node is lost, shardLost reaches a node that hosts no shard and adds its listener late", () =>
  simulateNodes(1, async cluster => {
    await open(cluster.system('a'))
    const b = cluster.system('b')
    const group = await open(b)
    await b.sleep(SETTLE_MS)
    const lost = (await readAll(group)).flatMap(({ node }, shard) => (node === 'a' ? [shard] : []))
    cluster.kill('a')
    await b.sleep(2_000)
    const events = listen(await cluster.join('web'))
    await b.sleep(SETTLE_MS)
    expect([lost.length > 0, events.toSorted(ascending)]).toEqual([true, lost])
  }))

test('shardLost is emitted for a lost thread without a cluster, also through a wrapper, but not for persistent or checkpointed keys', () =>
  simulate(
    1,
    async sim => {
      const events: unknown[] = []
      sim.on('shardLost', event => events.push(event))
      const wrapped = await sim.spawn(sharded(plainly(entry), { name: 'wrapped', shards: 1 }))
      await (await sim.spawn(sharded(persistent(entry), { shards: 1 }))).at('ann').ask.fill()
      await (await sim.spawn(sharded(saved, { shards: 1 }))).at('ann').ask.read()
      sim.loseThread(1)
      await sim.sleep(SETTLE_MS)
      expect(events).toEqual([{ group: 'wrapped', shard: 0, shards: 1 }])
      expect((await wrapped.at('ann').ask.read()).start).toBe('shardLost')
    },
    { threads: 1 },
  ))

test('shardLost is emitted for the shards of a killed node, even if the thread that takes them over is lost too', () =>
  simulateNodes(
    1,
    async cluster => {
      const a = cluster.system('a')
      const group = await a.spawn(sharded(saved, { shards: SHARDS }))
      await a.sleep(SETTLE_MS)
      cluster.kill('b')
      await a.sleep(2_000)
      a.loseThread(1)
      const events = listen(a)
      await a.sleep(SETTLE_MS)
      const starts = await Promise.all(KEYS.map(key => group.at(key).ask.read()))
      expect(events).not.toEqual([])
      expect(events.toSorted(ascending)).toEqual(
        starts.flatMap((start, shard) => (start === 'shardLost' ? [shard] : [])),
      )
    },
    { nodes: 2 },
  ))
