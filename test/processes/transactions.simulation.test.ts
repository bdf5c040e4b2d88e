// Transactions on the same actors, from processes that share a store and form no cluster.
import { after, behavior, select } from '@troupe/actors'
import { persistent, transaction } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { type Processes, withProcesses } from './simulated.ts'

const SEEDS = Array.from({ length: Math.ceil(Number(process.env['SEEDS'] ?? 100) / 25) }, (_, at) => at + 1)
const account = behavior(import.meta, {
  name: 'account',
  state: () => ({ balance: 0 }),
  handlers: {
    add: (ctx, by: number) => (ctx.state.balance += by),
    async tip(ctx, other: string): Promise<number> {
      await select({ later: after(1_000) })
      return await ctx.group(account).at(other).ask.add(1)
    },
  },
})

async function start(processes: Processes) {
  const system = processes.start()
  const accounts = await system.spawn(sharded(persistent(account), { shards: 2 }))
  const refs = ['a', 'b', 'c'].map(key => accounts.at(key))
  const transfer = (from: number, idempotencyKey: string, ms = 0): Promise<number> =>
    transaction(
      system,
      [refs[from % 3]!, refs[(from + 1) % 3]!],
      async (payer, payee) => {
        await payer.ask.add(-1 - (from % 3))
        await processes.sleep(ms)
        return await payee.ask.add(1 + (from % 3))
      },
      { idempotencyKey, deadline: 5_000 + ms },
    )
  const audit = (): Promise<number[]> =>
    transaction(system, refs, (...all) => Promise.all(all.map(({ ask }) => ask.add(0))))
  return { system, accounts, transfer, audit }
}

test.each(SEEDS)('all succeed, and each counts once although both processes make it: seed %i', seed =>
  withProcesses(async processes => {
    const [a, b] = [await start(processes), await start(processes)]
    const work = async (n: number): Promise<void> => {
      await processes.sleep(a.system.random() * 1_000)
      const [first, second, balances] = await Promise.all([a.transfer(n, `${n}`), b.transfer(n, `${n}`), b.audit()])
      expect([first, balances.reduce((x, y) => x + y)]).toEqual([second, 0])
    }
    await Promise.all(Array.from({ length: 15 }, (_, n) => work(n)))
    expect(await a.audit()).toEqual([10, -5, -5])
  }, seed),
)

test('a process that starts during a transaction waits for it', () =>
  withProcesses(async processes => {
    const slow = (await start(processes)).transfer(0, 'slow', 3_000)
    await processes.sleep(200)
    expect([await (await start(processes)).audit(), await slow]).toEqual([[-1, 1, 0], 1])
  }))

test('one whose process freezes stores nothing after the other has taken its actors', () =>
  withProcesses(async processes => {
    const [a, b] = [await start(processes), await start(processes)]
    await a.audit()
    const frozen = a.transfer(0, 'frozen', 20_000).catch(({ ran }: { ran: string }) => ran)
    await processes.sleep(500)
    const thaw = processes.freeze(a.system)
    await processes.sleep(8_000)
    await b.transfer(1, 'other')
    thaw()
    expect([await frozen, await a.audit()]).toEqual(['no', [0, -2, 2]])
  }))

test('they give way to a handler in another process that asks an actor which they hold', () =>
  withProcesses(async processes => {
    const [a, b] = [await start(processes), await start(processes)]
    const tip = b.accounts.at('b').ask.tip('a')
    await processes.sleep(500)
    expect(await processes.time(() => Promise.all([tip, a.transfer(0, 'first')]))).toBeLessThan(2_500)
    const next = b.accounts.at('c').ask.tip('a')
    await processes.sleep(500)
    expect(await processes.time(() => Promise.all([next, a.audit(), b.audit(), a.audit()]))).toBeLessThan(4_500)
  }))
