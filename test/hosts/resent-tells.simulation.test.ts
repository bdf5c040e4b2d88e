// A replicated actor's next leader resends the unconfirmed tells. One table: what each host makes of them.
import { after, behavior, pool, type Ref, Refusal, select, type System } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulate, simulateNodes } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { available, sharded } from '@troupe/ring'
import { counter, mergeable, register } from '@troupe/ring/mergeable'
import { expect, test } from 'vitest'
import { perKey } from '../fixtures/per-key.ts'

const sink = behavior(import.meta, {
  name: 'sink',
  state: () => ({ ids: [] as number[] }),
  handlers: { note: (ctx, id: number) => void ctx.state.ids.push(id), ids: ctx => ctx.state.ids },
})
const mergingSink = behavior(import.meta, {
  name: 'merging sink',
  state: () => mergeable({ ids: register<number[]>([]) }),
  handlers: {
    note: (ctx, id: number) => void (ctx.state.ids.value = [...ctx.state.ids.value, id]),
    ids: ctx => ctx.state.ids.value,
  },
})
const source = behavior(import.meta, {
  name: 'source',
  state: () => ({ sent: 0 }),
  handlers: {
    send(ctx, sinks: Pick<Sink, 'tell'>[]) {
      ctx.state.sent++
      for (const to of sinks) to.tell.note(ctx.state.sent)
      return ctx.state.sent
    },
  },
})
type Sink = Ref<typeof sink>

const inMemory = { durable: false } as const
/** Enough keys that some are on the node that is killed. */
const keysOf = (group: { at(key: string): Sink }): Sink[] => ['1', '2', '3', '4'].map(key => group.at(key))
const HOSTS: Record<string, (system: System) => Promise<Sink[]>> = {
  plain: async system => [await system.spawn(sink)],
  pool: async system => [await system.spawn(pool(sink, { size: 1 }))],
  'sharded(persistent)': async system => keysOf(await system.spawn(sharded(persistent(sink), { shards: 6 }))),
  'sharded(replicated)': async system => keysOf(await system.spawn(sharded(replicated(sink, inMemory), { shards: 6 }))),
  available: async system => [await system.spawn(available(mergingSink, inMemory))],
  'a host written by hand': async system => keysOf(await system.spawn(perKey(sink, 'sinks'))),
}

test.for(Object.entries(HOSTS))("%s handles each tell once, although the leader's node is killed", ([, open]) =>
  simulateNodes(1, async cluster => {
    const system = cluster.system('c')
    const sinks = await open(system)
    await Promise.all(sinks.map(to => to.ask.ids())) // starts them
    await cluster.system('a').spawn(replicated(source, inMemory)) // the creating node leads
    const ref = await system.spawn(replicated(source, inMemory))
    const sends: Promise<number>[] = []
    for (let round = 0; round < 30; round++) {
      if (round === 20) cluster.kill('a')
      sends.push(ref.with({ deadline: 30_000 }).ask.send(sinks))
      await system.sleep(5)
    }
    const sent = await Promise.all(sends)
    await system.sleep(15_000)
    for (const to of sinks) expect(await to.ask.ids()).toEqual(sent)
  }),
)

test('a persistent actor still gets the tells from a replicated actor that were in its mailbox when its node was killed', () =>
  simulateNodes(1, async cluster => {
    const system = cluster.system('c')
    const slow = behavior(import.meta, {
      name: 'slow sink',
      state: () => ({ ids: [] as number[] }),
      handlers: {
        async note(ctx, id: number) {
          await select({ done: after(200) })
          if (id === 2) throw new Refusal('not that one')
          ctx.state.ids.push(id)
        },
        ids: ctx => ctx.state.ids,
      },
    })
    const sinks = keysOf((await system.spawn(sharded(persistent(slow), { shards: 6 }))) as never)
    await Promise.all(sinks.map(to => to.ask.ids()))
    const ref = await system.spawn(replicated(source, inMemory))
    await Promise.all([1, 2, 3, 4].map(() => ref.ask.send(sinks)))
    await system.sleep(300)
    cluster.kill('a')
    await system.sleep(20_000)
    for (const to of sinks) expect(await to.ask.ids()).toEqual([1, 3, 4])
  }))

test('senders whose names are too long for a key, and end alike, are told apart', () =>
  simulate(1, async system => {
    const to = (await system.spawn(sharded(persistent(sink), { shards: 1 }))).at('1')
    const sources = await system.spawn(sharded(replicated(source, { ...inMemory, replicas: 1 }), { shards: 1 }))
    for (const start of ['a', 'b']) await sources.at(start + '€'.repeat(400)).ask.send([to])
    await system.sleep(1_000)
    expect(await to.ask.ids()).toEqual([1, 1])
  }))

test.for([false, true])('a host that knows no repeats warns, unless the handler is idempotent: %s', idempotent =>
  simulate(1, async system => {
    const tally = behavior(import.meta, {
      name: `tally ${idempotent}`,
      state: () => mergeable({ notes: counter() }),
      handlers: { note: (ctx, _id: number) => void ctx.state.notes.add(1) },
      options: { note: { idempotent } },
    })
    const warnings: string[] = []
    system.on('log', ({ text }) => void (text.includes("may handle 'note' twice") && warnings.push(text)))
    const to = await system.spawn(available(tally, inMemory))
    await (await system.spawn(replicated(source, { ...inMemory, replicas: 1 }))).ask.send([to, to] as never)
    await system.sleep(1_000)
    expect(warnings).toHaveLength(idempotent ? 0 : 1)
  }),
)
