// A workflow with schemas, for doors and traces on real threads.
import { trace } from '@opentelemetry/api'
import { workflow } from '@troupe/actors/persistent'
import { z } from 'zod'
// starts the tracing SDK on each thread that loads this module
import '../../packages/actors/test/fixtures/traced.ts'

export const refund = workflow(import.meta, {
  name: 'refund',
  input: z.object({ amount: z.number().positive() }),
  signals: { approved: z.boolean(), note: z.string() },
  async run(ctx, { amount }) {
    await ctx.step('check', ({ attempt }) => (attempt === 1 ? Promise.reject(new Error('busy')) : undefined), {
      backoff: { first: 1, longest: 1 },
    })
    if (!(await ctx.receive('approved'))) return 'declined'
    return await ctx.step('pay', () => (trace.getTracer('library').startSpan('query').end(), `paid ${amount}`))
  },
})
