// Why the keys of a lost shard end with it, also on a healthy node.
import { behavior } from '@troupe/actors'
import { environmentOf, tellOnce } from '@troupe/actors/hosting'
import { simulateNodes } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const account = behavior(import.meta, {
  name: 'account',
  state: () => ({ balance: 0 }),
  checkpoint: 'turn',
  handlers: {
    deposit: (ctx, amount: number) => void (ctx.state.balance += amount),
    balance: ctx => ctx.state.balance,
    node: ctx => environmentOf(ctx).node!,
  },
})
/** Stands for an adopted key: its state is in an actor that outlives the shard, and the shard's records are not. */
const adopted = behavior(import.meta, {
  name: 'adopted account',
  state: () => ({}),
  handlers: {
    deposit: async (ctx, amount: number) => (await ctx.lookup(account, 'survivor'))!.ask.deposit(amount),
    balance: async ctx => (await ctx.lookup(account, 'survivor'))!.ask.balance(),
    node: ctx => environmentOf(ctx).node!,
  },
})
const KEYS = Array.from({ length: 40 }, (_, at) => `user-${at}`)

test.for([
  { fate: 'ends with its shard', isAdopted: false, times: 1 },
  { fate: 'outlives its shard', isAdopted: true, times: 2 },
])('a key that $fate applies a resent tell $times times', ({ isAdopted, times }) =>
  simulateNodes(
    1,
    async cluster => {
      const a = cluster.system('a')
      await a.spawn(account, undefined, { name: 'survivor', pinned: true })
      const [accounts] = await Promise.all(
        cluster.names
          .map(name => cluster.system(name))
          .map(system => (isAdopted ? system.spawn(sharded(adopted)) : system.spawn(sharded(account)))),
      )
      await a.sleep(5_000)
      const homes = await Promise.all(KEYS.map(key => accounts!.at(key).ask.node()))
      const key = accounts!.at(KEYS[homes.indexOf('b')]!)
      // a replicated sender does this until it has stored the shard's confirmation, and again after a failover
      const send = (): unknown => tellOnce(key, 'bank', 1, 'deposit', [100])
      await send()
      await send()
      expect(await key.ask.balance()).toBe(100)
      cluster.kill('b')
      await a.sleep(5_000)
      await send()
      expect(await key.ask.balance()).toBe(100 * times)
    },
    { nodes: 3 },
  ),
)
