// `ctx.group`: a handler reaches any sharded group by its behavior, whatever hosts that group.
import { behavior, checked } from '@troupe/actors'
import { persistent, remind, type Reminder } from '@troupe/actors/persistent'
import { simulate, simulateNodes } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { groupOf, keyOf, sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const savings = behavior(import.meta, {
  name: 'savings',
  state: () => 0,
  handlers: { deposit: (ctx, amount: number) => (ctx.state += amount) },
})
const checking = behavior(import.meta, {
  name: 'checking',
  state: () => 0,
  handlers: {
    deposit: (ctx, amount: number) => (ctx.state += amount),
    pay: (ctx, amount: number, name?: string) => ctx.group(savings, name).at('bob').ask.deposit(amount),
    save(ctx, amount: number, _due: Reminder) {
      groupOf(savings, ctx).at(keyOf(ctx)).tell.deposit(amount)
    },
    plan(ctx) {
      // @ts-expect-error -- the amount is a number
      remind(checked(checking, ctx), 'save', { in: 1_000 }, '5')
      remind(checked(checking, ctx), 'save', null)
      remind(checked(checking, ctx), 'save', { in: 1_000 }, 5)
    },
    planWithoutAmount(ctx) {
      // @ts-expect-error -- the amount is missing
      remind(checked(checking, ctx), 'save', { in: 1_000 })
      // @ts-expect-error -- the Reminder would take the place of the optional name
      remind(checked(checking, ctx), 'pay', { in: 1_000 }, 5)
      remind(checked(checking, ctx), 'pay', { in: 1_000 }, 5, undefined)
    },
    key: ctx => keyOf(ctx),
  },
})
const shards = 2

test.each([
  ['plain', savings],
  ['persistent', persistent(savings)],
  ['replicated', replicated(savings, { replicas: 1, durable: false })],
])('an actor on any thread reaches %s keys', (_, hosted) =>
  simulate(1, async sim => {
    const payer = await sim.spawn(checking, undefined, { on: { thread: 1 } })
    const group = await sim.spawn(sharded(hosted, { shards }))
    expect([await payer.ask.pay(5), await group.at('bob').ask.deposit(1)]).toEqual([5, 6])
  }),
)

test('a tell to the other group is stored with the turn', () =>
  simulate(1, async sim => {
    const accounts = await sim.spawn(sharded(persistent(checking), { shards }))
    await sim.spawn(sharded(persistent(savings), { shards }))
    await accounts.at('ann').ask.plan()
    await sim.store.crashAt(1, 'after')
    const next = sim.restart()
    const saved = await next.spawn(sharded(persistent(savings), { shards }))
    expect(await saved.at('ann').ask.deposit(0)).toBe(5)
  }))

test('a missing group, a wrong name and a missing key are errors', () =>
  simulate(1, async sim => {
    sim.on('fault', () => {})
    const payer = await sim.spawn(checking)
    await expect(payer.ask.pay(1)).rejects.toThrow("no group of 'savings' has been spawned")
    await sim.spawn(sharded(savings, { shards, name: 'gold' }))
    const copies = await sim.spawn(
      sharded(replicated(checking, { replicas: 1, durable: false }), { shards, name: 'other' }),
    )
    for (const name of [undefined, 'other']) await expect(payer.ask.pay(1, name)).rejects.toThrow("argument: 'gold'")
    expect(await payer.ask.pay(1, 'gold')).toBe(1)
    await expect(copies.at('ann').ask.pay(1, 'gold')).rejects.toThrow('pass its handle')
    await expect(payer.ask.key()).rejects.toThrow('this actor has no key')
  }))

test('a node that joins knows the groups before its program spawns them, and no name is too long for its link', () =>
  simulateNodes(1, async cluster => {
    await cluster.system('a').spawn(sharded(savings, { shards, name: 'x'.repeat(4_090) }))
    await cluster.system('a').spawn(sharded(persistent(savings), { shards }))
    await cluster.join('d')
    expect(await (await cluster.system('d').spawn(checking)).ask.pay(5)).toBe(5)
  }))
