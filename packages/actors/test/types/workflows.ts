// What must and must not compile with workflows.
import type { Keyed } from '@troupe/actors'
import { workflow, type WorkflowContext } from '@troupe/actors/persistent'
import { expectTypeOf } from 'vitest'
import { z } from 'zod'

export const order = workflow(import.meta, {
  name: 'order',
  limit: ({ item }) => ({ name: item, concurrency: 1 }),
  async run(ctx: WorkflowContext<{ shipped: string; paid: void }>, input: { item: string }) {
    const price = await ctx.step('price', async () => input.item.length, {
      undo: result => expectTypeOf(result).toEqualTypeOf<number | undefined>(),
    })
    expectTypeOf(await ctx.receive('shipped')).toEqualTypeOf<string>()
    expectTypeOf(await ctx.receive('shipped', { within: 1 })).toEqualTypeOf<string | undefined>()
    const either = await ctx.receive(['shipped', 'paid'])
    if (either.name === 'shipped') expectTypeOf(either.value).toEqualTypeOf<string>()
    // @ts-expect-error -- there is no such signal
    await ctx.receive('lost')
    return price
  },
})

export const nightly = workflow(import.meta, {
  name: 'nightly',
  async run(ctx) {
    expectTypeOf(await ctx.child(order, { item: 'lamp' })).toEqualTypeOf<number>()
    expectTypeOf(await ctx.start(order, { item: 'lamp' })).toEqualTypeOf<string>()
    // @ts-expect-error -- the child needs its input
    await ctx.child(order)
    // @ts-expect-error -- the input is of another type
    await ctx.child(order, { item: 1 })
  },
})

export const checked = workflow(import.meta, {
  name: 'checked',
  input: z.object({ amount: z.number() }),
  signals: { approved: z.boolean() },
  run: async (ctx, input) => [input.amount, await ctx.receive('approved'), await ctx.child(nightly)] as const,
})

export async function calls(orders: Keyed<typeof order>, nights: Keyed<typeof nightly>, all: Keyed<typeof checked>) {
  const { ask } = orders.at('17')
  expectTypeOf(await ask.run({ item: 'lamp' })).toEqualTypeOf<number>()
  expectTypeOf(await all.at('1').ask.result()).toEqualTypeOf<readonly [number, boolean, void]>()
  await ask.signal('paid')
  await nights.at('monday').ask.start()
  // @ts-expect-error -- the input is missing
  await ask.start()
  // @ts-expect-error -- the value is of another type
  await ask.signal('shipped', 9)
  // @ts-expect-error -- this workflow has no signals
  await nights.at('monday').ask.signal('any', 1)
}
