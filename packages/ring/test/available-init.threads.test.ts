import { behavior, createSystem, moved } from '@troupe/actors'
import { available } from '@troupe/ring'
import { mergeable, register } from '@troupe/ring/mergeable'
import { expect, test } from 'vitest'

const flag = behavior(import.meta, {
  name: 'flag',
  state: (bytes: Uint8Array) => mergeable({ first: register(bytes[0]!) }),
  handlers: { read: ctx => ctx.state.first.value },
})

test('an available actor takes a moved init, although it sends its settings twice', async () => {
  await using system = await createSystem({ threads: 0 })
  const ref = await system.spawn(available(flag, { durable: false }), moved(Uint8Array.of(7)))
  expect(await ref.ask.read()).toBe(7)
})
