import { behavior, createSystem, moved } from '@troupe/actors'
import { replicated } from '@troupe/paxos'
import { expect, test } from 'vitest'

const table = behavior(import.meta, {
  name: 'table',
  state: (bytes: Uint8Array) => ({ bytes }),
  handlers: { read: ctx => ctx.state.bytes },
})

test('a spawn takes a moved init before its first attempt, so that a retry can send it again', async () => {
  await using system = await createSystem({ threads: 0 })
  const bytes = Uint8Array.of(7)
  const spawned = system.spawn(replicated(table, { replicas: 1, durable: false }), moved(bytes))
  expect(bytes.length).toBe(0)
  expect(await (await spawned).ask.read()).toEqual(Uint8Array.of(7))
})
