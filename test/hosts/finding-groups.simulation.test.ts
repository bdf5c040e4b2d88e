// How code that has no handle finds a group: `lookup` of a replicated actor, and `ctx.group` in a goroutine.
import { behavior, goroutine, node } from '@troupe/actors'
import { simulate, simulateNodes } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { available, sharded } from '@troupe/ring'
import { mergeable, set } from '@troupe/ring/mergeable'
import { expect, test } from 'vitest'

const counter = behavior(import.meta, {
  name: 'counter',
  state: () => 0,
  handlers: { add: (ctx, by: number) => (ctx.state += by) },
})
const bag = behavior(import.meta, { name: 'bag', state: () => mergeable({ items: set<number>() }), handlers: {} })
const addToReplicated = goroutine(import.meta, 'addToReplicated', async ctx =>
  (await ctx.lookup(replicated(counter), 'visits'))?.ask.add(1),
)
const addToKey = goroutine(import.meta, 'addToKey', ctx =>
  ctx
    .group(counter)
    .at('ann')
    .ask.add(ctx.random() + 1),
)

test('lookup finds a replicated actor, also after a restart, and never creates one', () =>
  simulateNodes(1, async cluster => {
    const [a, b] = [cluster.system('a'), cluster.system('b')]
    expect(await b.lookup(replicated(counter), 'visits')).toBeUndefined()
    expect(await b.go(addToReplicated()).done).toBeUndefined()
    const ref = await a.spawn(replicated(counter, { name: 'visits' }))
    expect((await b.lookup(replicated(counter), 'visits'))?.id).toBe(ref.id)
    expect(await b.go(addToReplicated()).done).toBe(1)
    await cluster.restart()
    expect(await cluster.system('c').go(addToReplicated()).done).toBe(2)
  }))

test("lookup's error explains why it cannot find an actor that a host such as sharded runs", () =>
  simulate(1, async sim => {
    const log: string[] = []
    sim.on('log', ({ text }) => log.push(text))
    expect(await sim.lookup(replicated(counter), 'counter')).toBeUndefined()
    await sim.spawn(replicated(counter, { durable: false }))
    expect([await sim.lookup(counter, 'other'), log]).toEqual([undefined, []])
    expect([await sim.lookup(counter, 'counter'), log]).toEqual([
      undefined,
      [expect.stringContaining('pass replicated(counter)')],
    ])
    await expect(sim.lookup(available(bag), 'bag')).rejects.toThrow('system.spawn finds it')
  }))

test('a goroutine on any node reaches a sharded group by ctx.group', () =>
  simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    await expect(a.go(addToKey()).done).rejects.toThrow('ctx.group')
    await a.spawn(sharded(counter, { shards: 2 }))
    expect(await a.go(addToKey(), { on: node('b') }).done).toBeGreaterThanOrEqual(1)
    expect(await a.go(addToKey()).done).toBeGreaterThanOrEqual(2)
  }))

test('sim.random follows the seed when it is passed as a callback', async () => {
  const numbers = (): Promise<number[]> => simulate(1, sim => Array.from({ length: 3 }, sim.random))
  expect(await numbers()).toEqual(await numbers())
})
