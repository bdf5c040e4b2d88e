// Under each host, the log reports a readonly handler that changes the state, and a state that lacks a field.
import { behavior, node, pool, type Ref, Refusal } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const READ = { readonly: true }
const scores = behavior(import.meta, {
  name: 'scores',
  state: () => ({ all: [1, 2, 3], cached: 0 }),
  snapshot: ({ all }) => ({ all }),
  restore: ({ all }: { all: number[] }) => ({ all, cached: 0 }),
  handlers: {
    count: ctx => (ctx.state.cached = ctx.state.all.length),
    newestFirst: ctx => ctx.state.all.reverse(),
    refuse(ctx) {
      throw new Refusal('no', ctx.state.all.pop())
    },
    async late(ctx) {
      await Promise.resolve()
      ctx.state.all.push(4)
    },
  },
  options: { count: READ, newestFirst: READ, refuse: READ, late: READ },
})
const hosts: Record<string, (sim: Simulation) => Promise<Pick<Ref<typeof scores>, 'ask'>>> = {
  plain: sim => sim.spawn(scores),
  pool: sim => sim.spawn(pool(scores, { size: 2 })),
  sharded: async sim => (await sim.spawn(sharded(scores))).at('a'),
  replicated: sim => sim.spawn(replicated(scores, { replicas: 3, durable: false })),
}

function reportedHandlers(sim: Simulation): string[] {
  const names: string[] = []
  sim.on('log', ({ text }) => names.push(...(/^the readonly handler '(\w+)'/.exec(text)?.slice(1) ?? [])))
  return names
}

test.for(Object.entries(hosts))('%s: each handler that changes the state is reported once', ([host, spawn]) =>
  simulate(1, async sim => {
    const reported = reportedHandlers(sim)
    const ref = await spawn(sim)
    const guilty = ['newestFirst', 'refuse', ...(host === 'replicated' ? [] : (['late'] as const))] as const
    for (const name of ['count', ...guilty, ...guilty] as const) await ref.ask[name]().catch(() => {})
    await sim.sleep(100)
    expect(reported).toEqual(guilty)
  }),
)

test('persistent: each readonly call that changes the state fails, and the state is restored', () =>
  simulate(1, async sim => {
    const ref = (await sim.on('fault', () => {}).spawn(sharded(persistent(scores)))).at('a')
    for (let round = 0; round < 30; round++) {
      for (const name of ['newestFirst', 'refuse', 'late'] as const)
        await expect(ref.ask[name]()).rejects.toThrow(
          `the readonly handler '${name}' of scores/a has changed the state`,
        )
    }
    expect([await ref.ask.count(), sim.store.commits]).toEqual([3, 0])
  }))

test('a reader is not blamed for what an interleaving handler changes', () =>
  simulate(1, async sim => {
    const reported = reportedHandlers(sim)
    const counter = behavior(import.meta, {
      name: 'counter',
      state: () => ({ count: 0 }),
      handlers: { add: ctx => ++ctx.state.count, read: async (ctx): Promise<number> => await ctx.self.ask.add() },
      options: { add: { interleave: true }, read: READ },
    })
    expect(await (await sim.spawn(counter)).ask.read()).toBe(1)
    await sim.sleep(100)
    expect(reported).toEqual([])
  }))

test('a field that actors from another node lack is reported once', () =>
  simulateNodes(1, async cluster => {
    let defaults: object = { orders: 0 }
    const customer = behavior(import.meta, { name: 'customer', state: () => ({ ...defaults }), handlers: {} })
    const [a, b] = [cluster.system('a'), cluster.system('b')]
    const warnings: string[] = []
    b.on('log', ({ text }) => warnings.push(text))
    const refs = [await a.spawn(customer), await a.spawn(customer)]
    defaults = { orders: 0, spent: 0 }
    for (const ref of refs) await a.move(ref, node('b'))
    await b.sleep(100)
    expect(warnings).toEqual([expect.stringMatching(/'customer' lacks state\.spent/)])
  }))

test("a replicated actor's tell that loses its idempotency key is reported once", () =>
  simulate(1, async sim => {
    const warnings: string[] = []
    sim.on('log', ({ text }) => warnings.push(text))
    const sender = behavior(import.meta, {
      name: 'sender',
      state: () => undefined,
      handlers: { send: (_ctx, to: Ref<typeof scores>) => to.with({ idempotencyKey: 'k' }).tell.count() },
    })
    const to = (await sim.spawn(sharded(persistent(scores)))).at('a')
    await (await sim.spawn(replicated(sender, { replicas: 3, durable: false }))).ask.send(to)
    await sim.sleep(100)
    expect(warnings).toEqual([expect.stringMatching(/tells of 'count' leave without their idempotency key/)])
  }))
