import { persistent } from '@troupe/actors/persistent'
import { crashTest } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test, vi } from 'vitest'
import { cart } from '../src/cart.ts'
import { checkout, type Order } from '../src/checkout.ts'
import { payments } from '../src/payments.ts'

test('an order is charged once and shipped, wherever the server crashes', async () => {
  const order: Order = { id: 1, items: [], cents: 1400, status: 'placed' }
  const charge = vi.spyOn(payments, 'charge').mockResolvedValue(true)

  const { effects } = await crashTest(sharded(checkout), {
    setup: sim => sim.spawn(sharded(persistent(cart))),
    reset: () => void charge.mockClear(),
    input: carts => ({ order, cart: carts.at('ann') }),
    observe: async carts => ({
      charges: new Set(charge.mock.calls.map(([, key]) => key)).size,
      orders: await carts.at('ann').ask.orders({}),
    }),
  })
  expect(effects).toMatchObject({ charges: 1, orders: [{ status: 'shipped' }] })
})
