// Why the keys of a lost shard end with it, also on a healthy node, and that a leave counts exactly those.
import { after, behavior, select } from '@troupe/actors'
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
    work: async (_, ms: number) => void (await select({ done: after(ms) })),
  },
  options: { work: { deadline: Infinity } },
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
const patient = { deadline: 60_000 }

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

test.for([1, 2])('a leave counts the busy, quiet and sleeping keys of a lost shard: seed %i', seed =>
  simulateNodes(
    seed,
    async cluster => {
      const kind = sharded(account, { shards: 12, idle: 4_000 })
      const [a, c] = [cluster.system('a'), cluster.system('c').on('log', () => {})]
      const [accounts] = await Promise.all(cluster.names.map(name => cluster.system(name).spawn(kind)))
      await a.sleep(1_000)
      const homes = await Promise.all(KEYS.map(key => accounts!.at(key).ask.node()))
      const onC = KEYS.filter((_, at) => homes[at] === 'c')
      for (const key of onC) accounts!.at(key).tell.deposit(1)
      await a.sleep(10_000)
      for (const [at, key] of onC.entries()) if (at % 3 > 0) accounts!.at(key).tell.work(at % 3 === 1 ? 0 : 8_000)
      await a.sleep(100)

      const leaving = c.leave()
      await a.sleep(2_000)
      cluster.kill('b')
      const { lost, left } = await leaving
      const balances = await Promise.all(onC.map(key => accounts!.at(key).with(patient).ask.balance()))
      const emptied = onC.filter((_, at) => balances[at] === 0)
      expect(new Set(emptied.map(key => onC.indexOf(key) % 3)).size).toBe(3)
      expect([lost, left.map(({ key }) => key!).toSorted()]).toEqual([emptied.length, emptied.toSorted()])
    },
    { nodes: 3, threads: seed % 2 },
  ),
)
