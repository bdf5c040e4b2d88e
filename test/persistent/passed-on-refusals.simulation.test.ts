// A refusal that only passes through a persistent handler rolls its turn back, whoever has made it.
import { behavior, type Context, declareRefusals, type Ref, refusal } from '@troupe/actors'
import { persistent, transaction, workflow } from '@troupe/actors/persistent'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { lockServer, mutex } from '@troupe/lock'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const SoldOut = refusal('sold-out')
class Closed extends Error {}
declareRefusals({ Closed })

const shelf = behavior(import.meta, {
  name: 'shelf',
  state: () => ({}),
  handlers: {
    take(): void {
      throw SoldOut()
    },
    takeLater(ctx) {
      const reply = ctx.later<void>()
      reply.reject(SoldOut())
      return reply
    },
    enter(): void {
      throw new Closed('closed')
    },
  },
})
const delivery = workflow(import.meta, {
  name: 'delivery',
  run: (): Promise<void> => Promise.reject(SoldOut()),
})

let work: (ctx: Context, to: any) => Promise<unknown>
const wallet = behavior(import.meta, {
  name: 'wallet',
  state: () => ({ balance: 100 }),
  handlers: {
    async buy(ctx, to: unknown) {
      ctx.state.balance -= 30
      await work(ctx as never, to)
    },
    order: (ctx, buyer: Ref<{ buy(to: unknown): void }>) => buyer.tell.buy(undefined),
    balance: ctx => ctx.state.balance,
  },
})
const open = async (sim: Simulation) => await sim.on('log', () => {}).spawn(sharded(persistent(wallet)))
const codeOf = (error: Error & { code?: string }): string => error.code ?? error.message

const plain = (sim: Simulation) => sim.spawn(shelf)
const stored = async (sim: Simulation) => (await sim.spawn(sharded(persistent(shelf)))).at('lamp')
const locks = (sim: Simulation) => sim.spawn(lockServer)
async function takenLock(sim: Simulation): Promise<unknown> {
  const server = await locks(sim)
  await mutex(server, 'stock', { renew: false }).acquire({ lease: 60_000 })
  return server
}
const amend = (error: Error): never => {
  throw Object.assign(error, { during: 'purchase' })
}

test.each<[string, (sim: Simulation) => Promise<unknown>, typeof work, string]>([
  ['a plain actor', plain, (_, to) => to.ask.take(), 'sold-out'],
  ['a deferred reply', plain, (_, to) => to.ask.takeLater(), 'sold-out'],
  ['a declared class that the handler amends', plain, (_, to) => to.ask.enter().catch(amend), 'closed'],
  ['a persistent actor', stored, (_, to) => to.ask.take(), 'sold-out'],
  ['a receipt', stored, (_, to) => to.with({ idempotencyKey: 'k' }).ask.take(), 'sold-out'],
  [
    'a replicated actor',
    sim => sim.spawn(replicated(shelf, { replicas: 1, durable: false })),
    (_, to) => to.ask.take(),
    'sold-out',
  ],
  ['a run', async sim => (await sim.spawn(sharded(delivery))).at('k'), (_, to) => to.ask.run(), 'sold-out'],
  ['a busy lock', takenLock, (_, to) => mutex(to, 'stock').acquire({ wait: 0 }), 'lock-busy'],
  ['the wait for a lock', takenLock, (_, to) => mutex(to, 'stock').acquire({ wait: 50 }), 'lock-wait-timeout'],
  [
    'a lost lock, whatever its work throws',
    locks,
    (_, to) =>
      mutex(to, 'stock', { renew: false }).using(
        ({ signal }) =>
          new Promise((_resolve, reject) => signal.addEventListener('abort', () => reject(new Error('cut')))),
        { lease: 100 },
      ),
    'lock-lost',
  ],
])('a persistent handler that passes on the refusal of %s leaves its state unchanged', (_, source, call, code) =>
  simulate(1, async sim => {
    const [ann, to] = [(await open(sim)).at('ann'), await source(sim)]
    work = call
    expect([await ann.ask.buy(to).catch(codeOf), await ann.ask.buy(to).catch(codeOf)]).toEqual([code, code])
    expect(await ann.ask.balance()).toBe(100)
  }),
)

test("a persistent handler that catches another actor's refusal and throws its own commits its state", () =>
  simulate(1, async sim => {
    const ann = (await open(sim)).at('ann')
    work = (_, to) => to.ask.take().catch(() => Promise.reject(SoldOut()))
    expect([await ann.ask.buy(await plain(sim)).catch(codeOf), await ann.ask.balance()]).toEqual(['sold-out', 70])
  }))

test('a transaction fails although its function catches a refusal that has passed through a handler', () =>
  simulate(1, async sim => {
    const [ann, to] = [(await open(sim)).at('ann'), await plain(sim)]
    work = (_, ref) => ref.ask.take()
    const outcome = await transaction(sim, [ann], held => held.ask.buy(to).catch(() => {})).catch(codeOf)
    expect([outcome, await ann.ask.balance()]).toEqual(['sold-out', 100])
  }))

test("a stored tell, and a call with an idempotency key, run again after their handler has passed on another actor's refusal", () =>
  simulate(1, async sim => {
    const [wallets, to] = [await open(sim), await plain(sim)]
    const once = wallets.at('cleo').with({ idempotencyKey: 'k' })
    work = () => to.ask.take()
    await wallets.at('ann').ask.order(wallets.at('bob'))
    await expect(once.ask.buy(undefined)).rejects.toSatisfy(SoldOut.is)
    await sim.sleep(2_000)
    expect(await wallets.at('bob').ask.balance()).toBe(100)
    work = async () => {}
    await once.ask.buy(undefined)
    await sim.sleep(5_000)
    expect([await wallets.at('bob').ask.balance(), await wallets.at('cleo').ask.balance()]).toEqual([70, 70])
  }))
