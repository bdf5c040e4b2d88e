// What stays as it is for Troupe's own values: the store refuses them, and a user's codec for their class counts.
import { behavior, codec, thread } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulate } from '@troupe/actors/testing'
import { LockTable } from '@troupe/lock'
import { ring, sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const tableAt = (counter: bigint) => new LockTable({ counter, most: 10, quietUntil: 0 })

export const box = behavior(import.meta, {
  name: 'box',
  state: () => ({ kept: undefined as unknown }),
  handlers: { keepRing: ctx => void (ctx.state.kept = ring(['a'])), counterOf: (_, table: LockTable) => table.counter },
})

test('a ring is not stored', async () => {
  await simulate(1, async sim => {
    const key = (await sim.spawn(sharded(persistent(box)))).at('k')
    await expect(key.ask.keepRing()).rejects.toThrow('state.kept is a troupe ring')
  })
})

test("a user's codec for a public class replaces Troupe's", async () => {
  codec(LockTable, { name: 'table', pack: table => table.counter + 1n, unpack: tableAt })
  await simulate(1, async sim => {
    const ref = await sim.spawn(box, undefined, { on: thread(1) })
    expect(await ref.ask.counterOf(tableAt(1n))).toBe(2n)
  })
})
