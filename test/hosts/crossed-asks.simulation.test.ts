// Keys that pay each other at the same moment.
import { behavior, type Context } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulateNodes, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

let sim: Simulation
export const account = behavior(import.meta, {
  name: 'account',
  state: () => ({ cents: 100 }),
  handlers: {
    deposit: (ctx: Context<{ cents: number }>, cents: number): number => (ctx.state.cents += cents),
    async pay(ctx: Context<{ cents: number }>, to: string): Promise<void> {
      await sim.sleep(200)
      await ctx.group(account, 'accounts').at(to).ask.deposit(10)
      ctx.state.cents -= 10
    },
  },
})

test.for([
  ['sharded', 1],
  ['sharded', 3],
  ['persistent', 1],
  ['persistent', 3],
] as const)(
  'in a cycle of payments among %s keys on %i nodes, one payment fails, and no money is lost',
  ([host, nodes]) =>
    simulateNodes(
      1,
      async cluster => {
        sim = cluster.system('a')
        const accounts = sharded(host === 'sharded' ? account : persistent(account), { name: 'accounts', shards: 8 })
        const systems = cluster.names.map(name => cluster.system(name).on('fault', () => {}))
        const [group] = await Promise.all(systems.map(system => system.spawn(accounts)))
        const keys = ['ann', 'bob', 'cid', 'dan']
        const balances = (): Promise<number[]> => Promise.all(keys.map(key => group!.at(key).ask.deposit(0)))
        await balances()
        const payments = await Promise.allSettled(keys.map((key, at) => group!.at(key).ask.pay(keys.at(at - 1)!)))
        expect(payments.filter(({ status }) => status === 'rejected')).toMatchObject([
          { reason: { cause: { code: 'ask-cycle' } } },
        ])
        expect((await balances()).toSorted((a, b) => a - b)).toEqual([90, 100, 100, 110])
      },
      { nodes, latency: 2 },
    ),
)
