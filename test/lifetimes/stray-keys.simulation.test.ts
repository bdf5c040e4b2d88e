// The actor of a key ends while its shard moves, or runs on another thread or node than that shard.
import { after, behavior, type Context, event, select } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const KEYS = ['a', 'b', 'c', 'd', 'e', 'f']
const SEEDS = Number(process.env['SEEDS'] ?? 1)
const upTo = (count: number): number[] => Array.from({ length: count }, (_, n) => n)
const pause = (ms: number): Promise<unknown> => select({ late: after(ms) })
const news = event<number>('news')

/** By key: what its actors have handled, in order. */
let done: Record<string, unknown[]> = {}
const note = (ctx: Context, what: unknown): void => void (done[ctx.key!] ??= []).push(what)

export const publisher = behavior(import.meta, {
  name: 'publisher',
  state: () => ({}),
  handlers: { emit: (ctx, n: number) => news.emit(ctx, n) },
})
export const clerk = behavior(import.meta, {
  name: 'clerk',
  state: () => ({}),
  stopping: () => pause(10),
  options: { hang: { deadline: 3_000 } },
  handlers: {
    note,
    work: (ctx, n: number, ms: number): Promise<void> => pause(ms).then(() => note(ctx, n)),
    quit: (ctx, n: number, ms: number): Promise<void> => pause(ms).then(() => (note(ctx, n), ctx.stop())),
    stopSelf: (ctx, n: number, ms: number): Promise<void> => pause(ms).then(() => (note(ctx, n), ctx.self.stop())),
    hang: (): Promise<void> => new Promise(() => {}),
    plan(ctx, source: Parameters<typeof news.follow>[1]): void {
      ctx.after(9_000, 'note', 'timer')
      news.follow(ctx, source, 'note')
    },
  },
})

/** Moves shards to a new node and back, so that keys in long turns stay behind. */
async function joinAndLeave(cluster: SimulatedNodes): Promise<void> {
  await cluster.join('b')
  await cluster.system('a').sleep(1_500)
  await cluster.leave('b')
}
async function search(run: (cluster: SimulatedNodes) => Promise<void>): Promise<void> {
  for (const seed of upTo(SEEDS)) {
    done = {}
    await simulateNodes(seed, run, { nodes: 1, threads: 2 })
  }
}

test.for([
  ['plain', 'quit'],
  ['plain', 'stopSelf'],
  ['plain', 'ref.stop()'],
  ['plain', 'sleep'],
  ['persistent', 'quit'],
  ['persistent', 'stopSelf'],
] as const)('%s keys that end by %s during a join and a leave handle all messages in order', ([host, end]) =>
  search(async cluster => {
    const a = cluster.system('a')
    const options = { shards: 4, ...(end === 'sleep' && { idle: 40 }) }
    const group = await a.spawn(sharded(host === 'plain' ? clerk : persistent(clerk), options))
    const send = async (key: string): Promise<void> => {
      const ref = group.at(key)
      const calls: Promise<unknown>[] = []
      for (const n of upTo(30)) {
        const ms = n % 3 === 0 && end !== 'sleep' ? a.random() * 500 : 1
        const method = n % 3 === 0 && (end === 'quit' || end === 'stopSelf') ? end : 'work'
        if (n % 4 === 0) calls.push(ref.with({ deadline: 60_000 }).ask[method](n, ms))
        else ref.tell[method](n, ms)
        if (n % 3 === 0 && end === 'ref.stop()') calls.push(ref.stop())
        await a.sleep(a.random() * 180)
      }
      await Promise.all(calls)
    }
    await Promise.all([joinAndLeave(cluster), ...KEYS.map(send)])
    await Promise.all(KEYS.map(key => group.at(key).with({ deadline: 60_000 }).ask.work(30, 0)))
    for (const key of KEYS) expect(done[key], key).toEqual(upTo(31))
  }),
)

test('a persistent key whose turn times out after its shard has moved keeps its mailbox, timer and subscription', () =>
  search(async cluster => {
    const a = cluster.system('a').on('fault', () => {})
    const source = await a.spawn(publisher)
    const group = await a.spawn(sharded(persistent(clerk), { shards: 4 }))
    for (const key of KEYS) await group.at(key).ask.plan(source)
    for (const key of KEYS) group.at(key).tell.hang()
    for (const key of KEYS) for (const n of upTo(5)) group.at(key).tell.note(n)
    await cluster.join('b')
    await a.sleep(4_000)
    source.tell.emit(5)
    await a.sleep(6_000)
    for (const key of KEYS) expect(done[key], key).toEqual([...upTo(6), 'timer'])
  }))
