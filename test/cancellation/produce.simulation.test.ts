// `produce` through plain refs: each way in which a producer or its reader can end, on threads, nodes and hosts.
import { behavior, goroutine, node, pool, type Produced, type Ref, type Sender, thread } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { available, sharded, singleton } from '@troupe/ring'
import { mergeable } from '@troupe/ring/mergeable'
import { describe, expect, expectTypeOf, test } from 'vitest'
import { agent, count, type Ending, read, reader } from './producers.ts'

interface Stage {
  readonly cluster: SimulatedNodes
  /** The node of the reader. */
  readonly a: Simulation
  /** An actor on thread 1 of node b. */
  readonly ref: Ref<typeof agent>
  readonly reports: string[]
}
const SEEDS = Number(process.env['PRODUCE_SEEDS'] ?? 1)
const UNRELATED_MODULE = new URL('../under-way/unrelated.ts', import.meta.url)
const WHOLE = [...Array.from({ length: 40 }, (_, index) => index + 1), 'end']

async function staged(run: (stage: Stage) => Promise<void>): Promise<void> {
  for (let seed = 1; seed <= SEEDS; seed++) {
    await simulateNodes(seed, async cluster => {
      const [a, reports] = [cluster.system('a'), [] as string[]]
      for (const system of cluster.names.map(name => cluster.system(name))) {
        system.on('log', ({ text }) => reports.push(text)).on('fault', () => reports.push('fault'))
        system.on('unhandledRejection', () => reports.push('unhandled'))
      }
      await run({ cluster, a, reports, ref: await a.spawn(agent, undefined, { on: node('b', 1) }) })
    })
  }
}

describe.for([{}, { capacity: 4 }, { on: node('b', 0), capacity: 4 }, { on: node('c') }])(
  'ctx.produce with %j',
  options => {
    test.for([
      ['returns', 'end', []],
      ['throws', 'RangeError', ['fault']],
      ['refuses', 'TooLong', []],
    ] as const)('a producer that %s gives its values, and then %s', ([ending, last, expected]) =>
      staged(async ({ a, ref, reports }) => {
        expect(await read(await ref.ask.answer(ending, options))).toEqual([1, 2, last])
        await a.sleep(500)
        expect(reports).toEqual(expected)
      }),
    )

    const home = options.on?.node ?? 'b'
    test.for<[string, (stage: Stage) => unknown]>([
      ['a stop', ({ ref }) => ref.stop({ drain: false })],
      ['a restart', ({ ref }) => ref.tell.crash()],
      ['a leave', ({ cluster }) => cluster.leave(home, { deadline: 2_000 })],
      ['a close', ({ cluster }) => cluster.system(home).close()],
      ["a close of the reader's node", ({ a }) => a.close()],
      ['a lost thread', ({ cluster }) => cluster.system('b').loseThread(1)],
      ['a lost node', ({ cluster }) => cluster.kill(home)],
    ])('%s gives the reader an error, even if the producer returns', ([, disturb]) =>
      staged(async stage => {
        const all = read(await stage.ref.ask.answer('waits', options))
        await stage.a.sleep(500)
        await disturb(stage)
        expect(await all).toEqual([1, 2, expect.stringMatching(/ActorStopped|Lost|SystemClosed/)])
      }),
    )

    test.for<[string, (stage: Stage) => unknown]>([
      ['a move', ({ ref }) => ref.move(node('a'))],
      ['a leave', ({ cluster }) => cluster.leave('b')],
      ['an upgrade', ({ cluster }) => cluster.system('b').upgrade(UNRELATED_MODULE)],
    ])('%s lets a short producer finish', ([, disturb]) =>
      staged(async stage => {
        const all = read(await stage.ref.ask.answer('goes on', options))
        await disturb(stage)
        expect(await all).toEqual(WHOLE)
      }),
    )

    test.for<[string, (values: Produced<number>, stage: Stage) => unknown]>([
      [
        'break',
        async values => {
          for await (const _ of values) break
        },
      ],
      ['cancel() before the first value', values => values.cancel()],
      [
        'a stop of the reader',
        async (values, { a }) => {
          const task = a.go(reader(values))
          await a.sleep(500)
          await task.stop()
        },
      ],
      [
        "a close of the reader's node",
        async (values, { a }) => {
          void read(values)
          await a.sleep(500)
          await a.close()
        },
      ],
      [
        "the loss of the reader's node",
        async (values, { a, cluster }) => {
          void read(values)
          await a.sleep(500)
          cluster.kill('a')
          await cluster.system('b').sleep(20_000)
        },
      ],
    ])('%s stops an idle producer without a fault', ([, leave]) =>
      staged(async stage => {
        await leave(await stage.ref.ask.answer('waits', options), stage)
        await stage.cluster.system('b').sleep(1_000)
        expect(stage.reports).toEqual(['stopped'])
      }),
    )
  },
)

test('an upgrade that aborts a producer gives the reader ActorStopped, even if the producer returns', () =>
  staged(async ({ a }) => {
    const all = read(a.produce(count, 'waits'))
    await a.sleep(500)
    await a.upgrade(UNRELATED_MODULE)
    expect(await all).toEqual([1, 2, 'ActorStopped'])
  }))

test("the loss of a producer's thread fails the reader, although another thread holds an unused end", () =>
  staged(async ({ cluster, a, ref }) => {
    const values = await ref.ask.answer('goes on')
    const task = a.go(reader(values), { on: node('b', 0) })
    await a.sleep(1_800) // The channel's home has moved to the reader.
    cluster.system('b').loseThread(1)
    expect((await task.done).at(-1)).toBe('ThreadLost')
  }))

test('system.produce passes the sender as the last argument, and infers the type of the values', () =>
  staged(async ({ a }) => {
    const values = a.produce(count, 'returns')
    expectTypeOf(values).toEqualTypeOf<Produced<number>>()
    expect(await read(values)).toEqual([1, 2, 'end'])
  }))

test('produce throws InvalidCall for a wrong argument or option', () =>
  staged(async ({ a }) => {
    // @ts-expect-error the goroutine has been called already
    expect(() => a.produce(count('returns', a.channel()))).toThrow('produce: pass a goroutine')
    // @ts-expect-error the function calls no goroutine
    expect(() => a.produce(async () => {})).toThrow('produce: pass a goroutine')
    // @ts-expect-error a producer cannot be supervised
    expect(() => a.produce(out => count('returns', out), { localName: 'x' })).toThrow("there is no option 'localName'")
  }))

const double = goroutine(import.meta, 'double', async (ctx, out: Sender<number>) => {
  for await (const n of ctx.produce(count, 'waits')) await out.send(2 * n)
})
test('break stops each stage of a pipeline of producers', () =>
  staged(async ({ a, reports }) => {
    for await (const n of a.produce(double)) if (n === 4) break
    await a.sleep(500)
    expect(reports).toEqual(['stopped'])
  }))

const job = goroutine(import.meta, 'job', ctx => read(ctx.produce(count, 'goes on')))
const owner = behavior(import.meta, {
  name: 'owner',
  state: () => ({}),
  handlers: { start: ctx => ctx.go(job(), { localName: 'job', kind: 'job' }) },
})
test('a move does not abort the signal of a producer below a supervised goroutine', () =>
  staged(async ({ a, reports }) => {
    const ref = await a.spawn(owner, undefined, { on: thread(1) })
    const task = await ref.ask.start()
    await ref.move(node('c'))
    expect([await task.done, reports]).toEqual([WHOLE, []])
  }))

const mergingAgent = behavior(import.meta, {
  name: 'mergingAgent',
  state: () => mergeable({}),
  handlers: { answer: (ctx, ending: Ending) => ctx.produce(count, ending) },
})
test.for<[string, (a: Simulation) => Promise<Pick<Ref<typeof mergingAgent>, 'ask'>>]>([
  ['pool', a => a.spawn(pool(agent, { size: 2 }))],
  ['available', a => a.spawn(available(mergingAgent, { durable: false }))],
  ['singleton', a => a.spawn(singleton(agent))],
  ['sharded', async a => (await a.spawn(sharded(agent, { shards: 2, idle: 300 }))).at('key')],
  ['persistent', async a => (await a.spawn(sharded(persistent(agent), { shards: 2, idle: 300 }))).at('key')],
])('ctx.produce streams values and errors in the host %s', ([, spawn]) =>
  staged(async ({ a }) => {
    const { ask } = await spawn(a)
    expect(await read(await ask.answer('goes on'))).toEqual(WHOLE)
    expect(await read(await ask.answer('refuses'))).toEqual([1, 2, 'TooLong'])
  }),
)

const undone = behavior(import.meta, {
  name: 'undone',
  state: () => ({}),
  handlers: {
    async answer(ctx) {
      await ctx.produce(count, 'waits').receive()
      throw new Error('undone')
    },
  },
})
test('the rollback of a persistent turn stops its producer', () =>
  staged(async ({ a, reports }) => {
    const key = (await a.spawn(sharded(persistent(undone), { shards: 1 }))).at('key')
    await expect(key.ask.answer()).rejects.toThrow('undone')
    await a.sleep(500)
    expect(reports).toContain('stopped')
  }))

test('a close right after the reply does not make the stream look empty', () =>
  staged(async ({ a, ref }) => {
    const [all] = await Promise.all([read(await ref.ask.answer('waits')), a.close()])
    expect(all.at(-1)).toBe('SystemClosed')
  }))

test('ctx.produce is refused in a replicated actor', () =>
  staged(async ({ a }) => {
    await expect((await a.spawn(replicated(agent, { durable: false }))).ask.answer('returns')).rejects.toThrow(
      'ctx.produce',
    )
  }))
