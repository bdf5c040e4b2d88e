// What the agent can do: look up an order, and refund it. Replace the shop with your own services.
//
// A tool runs in a step, so a crash can repeat it. It passes the step's idempotency key on, and takes effect once.
import { behavior } from '@troupe/actors'
import type { Step } from '@troupe/actors/persistent'
import { z } from 'zod'

/** A sample shop, in which each order exists and costs the same. */
export const order = behavior(import.meta, {
  name: 'order',
  state: () => ({ euros: 40, isRefunded: false }),
  handlers: {
    describe: ({ key, state }) =>
      `Order ${key} cost €${state.euros}, and is ${state.isRefunded ? 'refunded' : 'paid'}.`,
    refund({ key, state }) {
      if (state.isRefunded) return `Order ${key} was refunded before.`
      state.isRefunded = true
      return `Refunded €${state.euros} for order ${key}.`
    },
  },
  options: { describe: { readonly: true } },
})

export interface Tool {
  description: string
  needsApproval: boolean
  input: z.ZodType
  run(input: never, step: Step): Promise<string>
}

const orderNumber = z.strictObject({ order: z.int().positive() })
type OrderNumber = z.infer<typeof orderNumber>

export const tools = new Map<string, Tool>([
  [
    'look_up_order',
    {
      description: 'Gives the price and the status of an order.',
      needsApproval: false,
      input: orderNumber,
      run: (input: OrderNumber, step) => step.group(order).at(`${input.order}`).ask.describe(),
    },
  ],
  [
    'refund_order',
    {
      description: 'Refunds an order. A person must approve it.',
      needsApproval: true,
      input: orderNumber,
      run: (input: OrderNumber, step) => step.group(order).at(`${input.order}`).with(step).ask.refund(),
    },
  ],
])

/** The tools as the model is told of them. */
export const toolSchemas = Array.from(tools, ([name, { description, input }]) => ({
  type: 'function',
  function: { name, description, parameters: z.toJSONSchema(input) },
}))
