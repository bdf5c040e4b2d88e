// Calls to a pool after an input has ended a member's real thread. The simulation cannot show a caller on a third thread,
// as its threads learn of a loss in any order.
import { pool, thread } from '@troupe/actors'
import { expect, test } from 'vitest'
import { createTestSystem } from '../../../test/harness/system.ts'
import { caller, converter } from './fixtures/pools.ts'

test('a caller on a third thread waits for the member that replaces a crashed one', { timeout: 60_000 }, async () => {
  await using system = await createTestSystem({ threads: 2 })
  for (const event of ['threadLost', 'deadLetter'] as const) system.on(event, () => {})
  const ref = await system.spawn(pool(converter, { size: 1 }))
  const membersThread = Number(/#(\d+)/.exec(await ref.ask.who())![1])
  const third = await system.spawn(caller, undefined, { on: thread(3 - membersThread) })
  expect(await third.ask.convert(ref, ['bad', 'good', 'bad', 'good'])).toEqual(['thread-lost', 4, 'thread-lost', 4])
})
