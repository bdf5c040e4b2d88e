import { persistent } from '@troupe/actors/persistent'
import { simulate } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { cart } from '../src/cart.ts'
import { checkout } from '../src/checkout.ts'

test.for([
  { product: 'espresso', cents: 2800, status: 'shipped' },
  { product: 'geisha', cents: 12_000, status: 'declined' },
])('two bags of $product are $status', async ({ product, cents, status }) => {
  await simulate(1, async sim => {
    await sim.spawn(sharded(checkout))
    const ann = (await sim.spawn(sharded(persistent(cart)))).at('ann')
    await ann.ask.add(product)
    await ann.ask.add(product)
    await ann.ask.placeOrder()
    await expect(ann.ask.placeOrder()).rejects.toThrow('Your cart is empty.')

    await sim.sleep(60_000) // simulated time passes at once
    expect(await ann.ask.orders({})).toMatchObject([{ cents, status }])
  })
})
