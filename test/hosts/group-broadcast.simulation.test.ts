// `broadcast` to sharded and `perNode` groups, against a plain model under moves, joins, leaves and kills.
import { AskCycle, behavior, broadcast, identity, type MemberReply, perNode, refusal } from '@troupe/actors'
import { environmentOf, keyedHost, slotOf } from '@troupe/actors/hosting'
import { persistent } from '@troupe/actors/persistent'
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { available, sharded, singleton } from '@troupe/ring'
import { mergeable } from '@troupe/ring/mergeable'
import { expect, expectTypeOf, test } from 'vitest'
import { receiver } from '../../packages/actors/test/fixtures/display-names.ts'

const Unwilling = refusal<string>('unwilling')
const user = identity<{ name: string }>('user')
let sleep: Simulation['sleep']

const member = behavior(import.meta, {
  name: 'member',
  state: () => ({ seen: [] as number[] }),
  handlers: {
    add: (ctx, n: number) => ctx.state.seen.push(n),
    seen: ctx => ctx.state.seen,
    node: ctx => environmentOf(ctx).node!,
    caller: ctx => ctx.caller?.who,
    text: (_, length: number) => 'x'.repeat(length),
    async moody(ctx) {
      if (ctx.key === 'refuses') throw Unwilling('no')
      if (ctx.key === 'slow') await sleep(6_000)
      return ctx.key
    },
    async askAll(ctx): Promise<unknown[]> {
      const replies = await Array.fromAsync(broadcast(ctx.group(member), 'seen'))
      return replies.map(({ key, error }) => `${key} ${error instanceof AskCycle}`).toSorted()
    },
    tellAll: (ctx, n: number): void => broadcast.tell(ctx.group(member), 'add', n),
  },
})
const twoRouters = keyedHost(import.meta, { name: 'two routers', routers: () => ['x', 'y'] })
const range = (length: number): number[] => Array.from({ length }, (_, n) => n)
const keysOf = (count: number): string[] => range(count).map(n => `key ${n}`)
const sortedKeys = (replies: readonly MemberReply<unknown>[]): unknown[] => replies.map(({ key }) => key!).toSorted()
/** Counts the actors that hold replies, in a simulation with one thread. */
async function collectors(sim: Simulation): Promise<number> {
  await sim.sleep(100)
  return [...receiver(sim).core.directory].filter(({ address }) => address.protocol.name === 'broadcast collector')
    .length
}

const SEEDS = range(Number(process.env.BROADCAST_SEEDS ?? 3))
const KINDS = ['sharded', 'persistent'] as const

test.for(KINDS.flatMap(kind => SEEDS.map(seed => ({ kind, seed }))))(
  'each key gets each broadcast once and in order, through joins and leaves: $kind, seed $seed',
  ({ kind, seed }) =>
    simulateNodes(
      seed,
      async cluster => {
        const a = cluster.system('a')
        const host = sharded(kind === 'sharded' ? member : (persistent(member) as never), { shards: 7 })
        const group = await a.spawn(host)
        const model = new Map<string, number[]>()
        const changes = (async () => {
          await a.sleep(200 * a.random())
          await cluster.join('d')
          for (const name of ['b', 'c']) expect(await cluster.leave(name)).toMatchObject({ left: [] })
        })()
        let isChanging = true
        void changes.finally(() => (isChanging = false))
        const checks: Promise<void>[] = []
        for (let n = 0; n < 60 || isChanging; n++) {
          const [dice, key] = [a.random(), `key ${Math.floor(a.random() * 30)}`]
          if (dice < 0.6) {
            group.at(key).tell.add(n)
            model.set(key, [...(model.get(key) ?? []), n])
          } else {
            for (const seen of model.values()) seen.push(n)
            const expected = new Map([...model].map(([key, seen]) => [key, seen.length]))
            if (dice < 0.8) broadcast.tell(group, 'add', n)
            else {
              const [stream, delay] = [broadcast(group, 'add', n), dice < 0.9 ? 0 : 3_000]
              const check = async (): Promise<void> => {
                await a.sleep(delay) // the replies then wait on nodes that leave
                const replies = await stream
                expect(replies).toHaveLength(expected.size)
                expect(new Map(replies.map(({ key, value }) => [key, value]))).toEqual(expected)
              }
              checks.push(check())
            }
          }
          if (a.random() < 0.4) await a.sleep(30 * a.random())
        }
        await Promise.all([changes, ...checks])
        for (const [key, seen] of model) expect(await group.at(key).ask.seen()).toEqual(seen)
      },
      { threads: 1 + (seed % 2) },
    ),
)

// With seed 8, the replacement of a shard answers.
test.for([...new Set([...SEEDS, 8])])(
  'when a node is killed, a broadcast reports each key that it may have reached, and no key gets it twice: seed %i',
  seed =>
    simulateNodes(seed, async cluster => {
      const a = cluster.system('a')
      const [group, nodes] = [
        await a.spawn(sharded(member, { shards: 9 })),
        await a.spawn(perNode(member, { name: 'n' })),
      ]
      await a.sleep(2_000)
      const keys = keysOf(40)
      const homes = await Promise.all(keys.map(key => group.at(key).ask.node()))
      const streams = [broadcast(group, 'add', 1), broadcast(nodes, 'add', 1)] as const
      await a.sleep(12 * a.random())
      cluster.kill('b')
      const [replies, ofNodes] = await Promise.all([Array.fromAsync(streams[0]), Array.fromAsync(streams[1])])
      for (const [at, key] of keys.entries()) {
        const own = replies.filter(reply => reply.key === key)
        if (homes[at] !== 'b') expect(own).toEqual([{ key, value: 1 }])
        else
          expect(own.length === 1 || (own.length === 0 && replies.some(({ shard }) => shard === slotOf(key, 9)))).toBe(
            true,
          )
      }
      expect(sortedKeys(ofNodes)).toEqual(['a', 'b', 'c'])
      expect(ofNodes.filter(({ key }) => key !== 'b').map(({ value }) => value)).toEqual([1, 1])
    }),
)

test.for(SEEDS)('each node gets each broadcast once and in order, and a join or leave fails none: seed %i', seed =>
  simulateNodes(seed, async cluster => {
    const a = cluster.system('a')
    const nodes = await a.spawn(perNode(member))
    let isChanging = true
    void Promise.all([cluster.join('d'), cluster.leave('b')]).finally(() => (isChanging = false))
    const streams: Promise<MemberReply<number>[]>[] = []
    for (let n = 0; isChanging; n += 2) {
      nodes.at('c').tell.add(n)
      streams.push(Array.fromAsync(broadcast(nodes, 'add', n + 1)))
      await a.sleep(40 * a.random())
    }
    const all = (await Promise.all(streams)).flat()
    expect(all.filter(({ error }) => error !== undefined)).toEqual([])
    const seen = new Map((await broadcast(nodes, 'seen')).map(({ key, value }) => [key, value]))
    const odd = range(streams.length).map(n => 2 * n + 1)
    const ofD = odd.slice(odd.length - all.filter(({ key }) => key === 'd').length)
    expect(seen).toEqual(new Map(Object.entries({ a: odd, c: range(2 * streams.length), d: ofD })))
    const ofB = all.filter(({ key }) => key === 'b')
    expect(ofB.map(({ value }) => value)).toEqual(range(ofB.length).map(n => n + 1))
  }),
)

test('a broadcast names an unreachable shard or node, and the others reply before its deadline', () =>
  simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    const [group, nodes] = [await a.spawn(sharded(member)), await a.spawn(perNode(member, { name: 'n' }))]
    await a.sleep(2_000)
    const homes = await Promise.all(keysOf(100).map(key => group.at(key).ask.node()))
    cluster.cut('a', 'b')
    const [began, early, late] = [a.now(), [] as MemberReply<string>[], [] as MemberReply<string>[]]
    for await (const reply of broadcast(group, 'node')) (a.now() - began < 1_000 ? early : late).push(reply)
    expect(early.map(({ value }) => value!).toSorted()).toEqual(homes.filter(home => home !== 'b').toSorted())
    expect(new Set(late.map(({ shard, error }) => `${typeof shard} ${error?.code}`))).toEqual(
      new Set(['number expired']),
    )
    const failed = (await Array.fromAsync(broadcast(nodes, 'node'))).filter(({ error }) => error !== undefined)
    expect(sortedKeys(failed)).toEqual(['b'])
    cluster.mend('a', 'b')
  }))

test('a broadcast names each key that refuses or misses the deadline, and awaiting the whole broadcast rejects', () =>
  simulate(1, async sim => {
    sleep = ms => sim.sleep(ms)
    const group = await sim.spawn(sharded(member, { shards: 1 }))
    expect(await broadcast(group, 'moody')).toEqual([])
    for (const key of ['slow', 'refuses', 'fine']) group.at(key).tell.add(0)
    const replies = await Array.fromAsync(broadcast(group, 'moody'))
    expect(replies.map(({ key, value, error }) => `${key} ${value ?? error?.code}`).toSorted()).toEqual([
      'fine fine',
      'refuses unwilling',
      'slow expired',
    ])
    await expect(broadcast.with({ deadline: 20_000 })(group, 'moody')).rejects.toMatchObject({ code: 'unwilling' })
    const asAnn = broadcast.with({ caller: user({ name: 'ann' }) })
    expect((await asAnn(group, 'caller')).map(({ value }) => value)).toEqual(Array(3).fill({ name: 'ann' }))
    expect(await group.at('fine').ask.askAll()).toEqual(['fine true', 'refuses false', 'slow false'])
    expectTypeOf(await broadcast(group, 'seen')).toEqualTypeOf<{ readonly key: string; readonly value: number[] }[]>()
    // @ts-expect-error `add` takes a number
    broadcast.tell(group, 'add', 'one')
  }))

test('the replies to a broadcast wait at their shards until they are read, and are freed when the reader leaves or stops reading', () =>
  simulate(
    1,
    async sim => {
      const group = await sim.spawn(sharded(member, { shards: 40 }))
      await Promise.all(keysOf(400).map(key => group.at(key).ask.add(0)))
      let read = 0
      for await (const _ of broadcast(group, 'text', 10_000)) {
        if (read++ === 0) expect(await collectors(sim)).toBeGreaterThanOrEqual(32)
        await sim.sleep(2_000)
      }
      expect([read, await collectors(sim)]).toEqual([400, 0])
      for await (const _ of broadcast(group, 'add', 1)) break
      expect(await collectors(sim)).toBe(0)
      const abort = new AbortController()
      const reading = async (): Promise<void> => {
        for await (const _ of broadcast.with({ signal: abort.signal })(group, 'add', 2)) abort.abort()
      }
      await expect(reading()).rejects.toMatchObject({ code: 'aborted' })
      expect(await collectors(sim)).toBe(0)
      const unread = broadcast(group, 'add', 3)
      await sim.sleep(8 * 60_000)
      expect(await collectors(sim)).toBe(0)
      await expect(unread).rejects.toMatchObject({ code: 'stopped', ran: 'unknown' })
      for (const { value } of await broadcast(group, 'seen')) expect(value).toEqual([0, 1, 2, 3])
    },
    { threads: 0 },
  ))

test('broadcasts neither wake a key nor keep it awake', () =>
  simulate(1, async sim => {
    const group = await sim.spawn(sharded(persistent(member), { idle: 1_000 }))
    group.at('ann').tell.add(0)
    const counts: number[] = []
    while (counts.length < 10) {
      counts.push((await broadcast(group, 'seen')).length)
      await sim.sleep(330)
    }
    expect([counts[0], counts.at(-1)]).toEqual([1, 0])
    await expect(group.at('ann').ask.tellAll(1)).rejects.toThrow('a broadcast cannot be')
  }))

test('a broadcast to a group whose host does not support it is refused', () =>
  simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    const counter = behavior(import.meta, { name: 'votes', state: () => mergeable({}), handlers: { get: () => 0 } })
    const groups = [
      await a.spawn(sharded(replicated(counter))),
      await a.spawn(sharded(available(counter, { durable: false }))),
      await a.spawn(twoRouters(counter, 'kit')),
    ]
    for (const group of groups) {
      expect(() => broadcast(group, 'get')).toThrow('call each key with at(key)')
      expect(() => broadcast.tell(group, 'get')).toThrow('call each key with at(key)')
    }
    const single = await a.spawn(singleton(member))
    await single.ask.seen()
    await expect(broadcast(single, 'seen')).rejects.toThrow('pass the ref of a pool')
  }))
