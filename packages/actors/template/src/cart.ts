// Each user has one cart. It handles one message at a time, and each message is a transaction.
import { behavior, refusal, takes } from '@troupe/actors'
import { rows } from '@troupe/actors/persistent'
import { keyOf } from '@troupe/ring'
import { z } from 'zod'
import { checkout, type Order } from './checkout.ts'
import { contentsOf, products } from './products.ts'

interface Cart {
  quantities: Record<string, number>
  orderCount: number
}

const ProductId = z.enum(products.map(product => product.id))
const Page = z.object({ before: z.int().positive().optional() })
const EmptyCart = refusal('empty-cart', 'Your cart is empty.')

export const cart = behavior(import.meta, {
  name: 'cart',
  state: (): Cart => ({ quantities: {}, orderCount: 0 }),
  handlers: {
    add: takes(ProductId, (ctx, id) => {
      ctx.state.quantities[id] = (ctx.state.quantities[id] ?? 0) + 1
    }),
    remove: takes(ProductId, (ctx, id) => {
      delete ctx.state.quantities[id]
    }),
    contents: ctx => contentsOf(ctx.state.quantities),

    placeOrder(ctx) {
      const { items, cents } = contentsOf(ctx.state.quantities)
      if (items.length === 0) throw EmptyCart()
      const order: Order = { id: ++ctx.state.orderCount, items, cents, status: 'placed' }
      // The empty cart, the order and the start of its checkout are stored together.
      ctx.state.quantities = {}
      rows<Order>(ctx, 'orders').set(order.id, order)
      const run = ctx.group(checkout).at(`${keyOf(ctx)}-${order.id}`)
      run.tell.start({ order, cart: ctx.self })
    },
    updateOrder: (ctx, order: Order) => rows<Order>(ctx, 'orders').set(order.id, order),
    orders: takes(Page, async (ctx, { before }) => {
      const page = await rows<Order>(ctx, 'orders').list({ before, reverse: true, limit: 10 })
      return page.map(row => row.value)
    }),
  },
  options: { contents: { readonly: true }, orders: { readonly: true } },
})
