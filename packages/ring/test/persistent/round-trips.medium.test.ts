// Reads that wait together share a round trip to the store. The store's delay turns round trips into simulated time.
import { behavior, type Ref } from '@troupe/actors'
import { persistent, rows } from '@troupe/actors/persistent'
import { simulate } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const DELAY_MS = 20
const CALLS = 600
const numbers = Array.from({ length: CALLS }, (_, number) => number)

const till = behavior(import.meta, {
  name: 'till',
  state: () => ({ count: 0 }),
  handlers: {
    add: ctx => ++ctx.state.count,
    count: ctx => ctx.state.count,
    pay(_ctx, to: Ref<{ add(): number }>) {
      for (const number of numbers) to.with({ idempotencyKey: `told ${number >> 1}` }).tell.add()
    },
    write: ctx => numbers.forEach(number => rows(ctx, 'lines').set(number, number)),
    read: async ctx => await Promise.all(numbers.map(number => rows(ctx, 'lines').get(number))),
  },
})

test.for([
  { calls: 'new calls', keyOf: (n: number) => `new ${n}`, replyOf: (n: number) => CALLS + n + 1 },
  { calls: 'repeats', keyOf: (n: number) => `first ${n}`, replyOf: (n: number) => n + 1 },
  { calls: 'repeats of one call', keyOf: () => 'first 7', replyOf: () => 8 },
  { calls: 'calls sent twice', keyOf: (n: number) => `new ${n >> 1}`, replyOf: (n: number) => CALLS + (n >> 1) + 1 },
])('$calls share their reads, whether the key has slept or not', async ({ keyOf, replyOf }) => {
  for (const pauseMs of [0, 5_000]) {
    await simulate(1, async sim => {
      const shop = (await sim.spawn(sharded(persistent(till), { idle: 1_000 }))).at('shop')
      const add = (idempotencyKey: string) => shop.with({ idempotencyKey }).ask.add()
      await Promise.all(numbers.map(number => add(`first ${number}`)))
      await sim.sleep(pauseMs)
      sim.store.delay = DELAY_MS
      const startedAt = sim.now()
      expect(await Promise.all(numbers.map(keyOf).map(add))).toEqual(numbers.map(replyOf))
      expect((sim.now() - startedAt) / DELAY_MS).toBeLessThan(20)
    })
  }
})

test('stored tells with idempotency keys share their reads', async () => {
  await simulate(1, async sim => {
    const tills = await sim.spawn(sharded(persistent(till)))
    sim.store.delay = DELAY_MS
    await tills.at('ann').ask.pay(tills.at('shop'))
    await sim.sleep(50 * DELAY_MS)
    expect(await tills.at('shop').ask.count()).toBe(CALLS / 2)
  })
})

test('the rows of a Promise.all share their reads', async () => {
  await simulate(1, async sim => {
    const shop = (await sim.spawn(sharded(persistent(till)))).at('shop')
    await shop.ask.write()
    sim.store.delay = DELAY_MS
    const startedAt = sim.now()
    expect(await shop.ask.read()).toEqual(numbers)
    expect((sim.now() - startedAt) / DELAY_MS).toBeLessThan(5)
  })
})
