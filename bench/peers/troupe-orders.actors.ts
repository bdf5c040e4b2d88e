// The actor that takes the orders of bench/workloads/orders.ts.
//
// Host threads and the second node load this module, and nothing else of the trials.
import { behavior } from '@troupe/actors'
import { accept, type Order } from '../workloads/orders.ts'

export const desk = behavior(import.meta, {
  name: 'desk',
  state: () => ({ taken: 0 }),
  handlers: {
    place(ctx, order: Order): Order {
      ctx.state.taken++
      return accept(order)
    },
    taken: ctx => ctx.state.taken,
  },
})
