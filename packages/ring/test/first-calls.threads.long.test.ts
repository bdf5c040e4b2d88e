// Right after `spawn`, the calls for all keys wait in one proxy, which does not know the shards yet.
import { behavior, createSystem } from '@troupe/actors'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const KEYS = 100_000
const member = behavior(import.meta, { name: 'member', state: () => ({}), handlers: { key: ctx => ctx.key } })

test('a sharded group answers 100,000 asks that are made right after `spawn`', { timeout: 120_000 }, async () => {
  await using system = await createSystem({ threads: 0, askDeadline: 100_000 })
  const group = await system.spawn(sharded(member, { shards: 512 }))
  const keys = await Promise.all(Array.from({ length: KEYS }, (_, key) => group.at(`${key}`).ask.key()))
  expect(new Set(keys).size).toBe(KEYS)
})
