// The error of a failed call shows the handler's line and the caller's, on real threads.
import { ActorFault, declareRefusals, thread } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import { sharded } from '@troupe/ring'
import { afterAll, expect, test } from 'vitest'
import { createTestSystem } from '../harness/system.ts'
import { HttpError, lookUp, shop } from './shop.ts'

declareRefusals({ HttpError })
const system = (await createTestSystem({ threads: 1 })).on('fault', () => {})
afterAll(() => system.close())

async function checkOut(call: () => Promise<unknown>): Promise<Error> {
  try {
    await call()
  } catch (error) {
    return error as Error
  }
  throw new Error('the call has not failed')
}

const refs = {
  'this thread': await system.spawn(shop, undefined, { on: thread(0) }),
  'another thread': await system.spawn(shop, undefined, { on: thread(1) }),
  'a key': (await system.spawn(sharded(shop))).at('a'),
}

test.each(Object.entries(refs))('an ask to %s', async (_, ref) => {
  const [refused, fault] = [await checkOut(() => ref.ask.find()), await checkOut(() => ref.ask.parse())]
  expect([refused.constructor, fault.constructor]).toEqual([HttpError, ActorFault])
  expect(refused.stack).toMatch(/^NotFound: status 404\n +at findItem [^]*checkOut /)
  expect(fault.stack).toMatch(/^ActorFault: .*\n +at parseItem [^]*checkOut /)
})

test('a run', async () => {
  const refused = await checkOut(() => system.run(lookUp, true))
  expect(refused).toBeInstanceOf(HttpError)
  expect(refused.stack).toMatch(/at findItem [^]*checkOut /)
  expect((await checkOut(() => system.run(lookUp, false))).stack).toMatch(/at parseItem [^]*checkOut /)
})

test('a door refuses with the declared name and the fields, and without a stack', async () => {
  const api = gateway(system, { shop: door(refs['another thread'], { calls: ['find'], allow: anyone }) })
  const headers = { 'content-type': 'application/json' }
  const response = await api.fetch(new Request('http://localhost/shop/find', { method: 'POST', headers, body: '[]' }))
  const text = await response.text()
  expect(JSON.parse(text)).toMatchObject({ code: 'HttpError', refused: true, data: { status: 404 } })
  expect(text).not.toMatch(/findItem|password/)
})

test.each(Object.entries(refs))('answers and errors of %s keep their order, also in a flood', async (_, ref) => {
  const order: number[] = []
  const calls = Array.from({ length: 600 }, (_, n) => {
    const note = (): number => order.push(n)
    return (n % 2 === 0 ? ref.ask.find() : ref.ask.visits()).then(note, note)
  })
  await Promise.all(calls)
  expect(order).toEqual([...calls.keys()])
})
