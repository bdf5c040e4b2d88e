// Ours in the subjects "persistent", "workflows" and "scale": the behaviors and workflows, as the manual writes them.
//
// They have a file of their own, as each host thread imports it.
import { behavior, takes } from '@troupe/actors'
import { remind, workflow, type WorkflowContext } from '@troupe/actors/persistent'
import { z } from 'zod'

const MONTH_MS = 30 * 86_400_000

export const counter = behavior(import.meta, {
  name: 'counter',
  state: () => ({ count: 0 }),
  handlers: { add: takes(z.int(), (ctx, by) => (ctx.state.count += by)) },
})

export const steps = workflow(import.meta, {
  name: 'steps',
  input: z.int(),
  async run(ctx: WorkflowContext, count: number) {
    let sum = 0
    for (let n = 0; n < count; n++) sum += await ctx.step(`step ${n}`, async () => n)
    return sum
  },
})

export const subscription = behavior(import.meta, {
  name: 'subscription',
  state: () => ({ months: 0 }),
  handlers: {
    subscribe(ctx): void {
      ctx.state.months = 1
      remind(ctx, 'renew', { every: MONTH_MS })
    },
    renew: ctx => void ctx.state.months++,
    months: ctx => ctx.state.months,
  },
  options: { months: { readonly: true } },
})

export const trialPeriod = workflow(import.meta, {
  name: 'trial period',
  async run(ctx: WorkflowContext) {
    await ctx.step('welcome', () => 'sent')
    await ctx.sleep(MONTH_MS)
    await ctx.step('invoice', () => 'sent')
  },
})
