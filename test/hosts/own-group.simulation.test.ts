// `groupOf(ctx)`: a key reaches the other keys of its group, whatever hosts it.
import { behavior, type Context, type Hosted, type Keyed, type Ref, wrapper } from '@troupe/actors'
import { targetOf } from '@troupe/actors/internal'
import { persistent } from '@troupe/actors/persistent'
import { simulate, simulateNodes } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { available, groupOf, sharded } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { expect, expectTypeOf, test } from 'vitest'

interface Account {
  deposit(amount: number): void
  pay(to: string, amount: number): void
  balance(): number
  group(): Keyed<Account>
}
const pay = (ctx: Context<unknown, 'deposit'>, to: string, amount: number): void =>
  groupOf(ctx).at(to).tell.deposit(amount)
const group = (ctx: Context): unknown => groupOf(ctx)
const parts = {
  state: () => 0,
  handlers: {
    deposit: (ctx: Context<number>, amount: number) => void (ctx.state += amount),
    balance: (ctx: Context<number>) => ctx.state,
    pay,
    group,
  },
}
const account = behavior(import.meta, { name: 'account', ...parts })
const saved = behavior(import.meta, { name: 'saved account', checkpoint: 'turn', ...parts })
const merged = behavior(import.meta, {
  name: 'merged account',
  state: () => mergeable({ balance: counter() }),
  handlers: {
    deposit: (ctx, amount: number) => void ctx.state.balance.add(amount),
    balance: ctx => ctx.state.balance.value,
    pay,
    group,
  },
})
const counted = wrapper(import.meta, { name: 'counted', state: () => 0, around: (_ctx, call, next) => next(call) })

const hosts: Record<string, () => unknown> = {
  sharded: () => sharded(account, { name: 'eu/accounts', shards: 4 }),
  'sharded with a checkpoint': () => sharded(saved, { shards: 4 }),
  'sharded and wrapped': () => sharded(counted(account), { shards: 4 }),
  persistent: () => sharded(persistent(account), { name: 'eu/accounts', shards: 4 }),
  replicated: () => sharded(replicated(account, { durable: false }), { name: 'eu/accounts', shards: 4 }),
  available: () => sharded(available(merged, { durable: false }), { shards: 4 }),
}

test.each(Object.entries(hosts))('%s: a tell reaches a key that has no actor yet, once', async (_name, host) => {
  await simulateNodes(1, async cluster => {
    const opened = cluster.names.map(name => cluster.system(name).spawn(host() as Hosted<Keyed<Account>>))
    const accounts = (await Promise.all(opened))[0]!
    for (const from of ['ann', 'a/b', '']) await accounts.at(from).ask.pay('bob', 10)
    await cluster.system('a').sleep(2_000)
    expect(await accounts.at('bob').ask.balance()).toBe(30)

    const [inside, outside] = [(await accounts.at('a/b').ask.group()).at('bob'), accounts.at('bob')]
    expect([inside.id, targetOf(inside)]).toEqual([outside.id, targetOf(outside)])
  })
})

test('an actor without a key is told so', async () => {
  await simulate(1, async system => {
    for (const b of [account, replicated(account, { durable: false, replicas: 1 })]) {
      const ref = await system.spawn(b)
      await expect(ref.ask.pay('bob', 1)).rejects.toThrow('only the actor of a key has a group')
    }
  })
})

test('the compiler checks the names of handlers, and with the behavior their arguments and replies', async () => {
  const typed = behavior(import.meta, {
    name: 'typed account',
    state: () => 7,
    handlers: {
      balance: ctx => ctx.state,
      async balanceOf(ctx, key: string): Promise<number> {
        expectTypeOf(groupOf(ctx).at(key).tell).not.toHaveProperty('misspelt')
        expectTypeOf(groupOf(typed, ctx).at(key)).toEqualTypeOf<Ref<typeof typed>>()
        return await groupOf(typed, ctx).at(key).ask.balance()
      },
    },
  })
  await simulate(1, async system => {
    expect(await (await system.spawn(sharded(typed, { shards: 2 }))).at('ann').ask.balanceOf('bob')).toBe(7)
  })
})
