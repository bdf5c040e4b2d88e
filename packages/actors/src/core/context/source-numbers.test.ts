import { expect, test } from 'vitest'
import { SourceNumbers } from './source-numbers.ts'

const cart = { url: 'file:///cart.ts', name: 'cart' }
const user = { url: 'file:///user.ts', name: 'user' }

test('a source travels whole to each thread until a spawn has succeeded there', async () => {
  const [sender, receiver] = [new SourceNumbers(), new SourceNumbers()]
  sender.encode(cart, 1)
  sender.confirm(cart, 1, Promise.reject(new Error('the queue is full')))
  expect(sender.encode(cart, 1)).toMatchObject(cart)
  await Promise.resolve()

  for (const source of [cart, user]) {
    expect(receiver.decode(sender.encode(source, 1), 0)).toEqual(source)
    sender.confirm(source, 1, Promise.resolve())
  }
  await Promise.resolve()
  receiver.decode(new SourceNumbers().encode(user, 1), 2) // another sender gives `user` the number of `cart`

  const numbers = [user, cart].map(source => sender.encode(source, 1))
  expect(numbers).toEqual([1, 0])
  expect(numbers.map(number => receiver.decode(number, 0))).toEqual([user, cart])
  expect(sender.encode(cart, 2)).toMatchObject(cart)
})
