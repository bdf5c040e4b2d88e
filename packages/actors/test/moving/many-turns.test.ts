// An actor counts its turns in 32 bits, so the count is negative after 2^31 of them. Other nodes refuse a move that holds
// a negative number there.
import { behavior, node } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

const cellOf = (ref: unknown): { turns: number } => (ref as { owner: { turns: number } }).owner

const veteran = behavior(import.meta, {
  name: 'veteran',
  state: () => ({}),
  handlers: {
    age: (ctx, turns: number) => void (cellOf(ctx.self).turns = turns),
    turns: ctx => cellOf(ctx.self).turns,
  },
})

test('an actor moves to another node after 2^31 turns', async () => {
  await simulateNodes(1, async cluster => {
    const ref = await cluster.system('a').spawn(veteran)
    await ref.ask.age(2 ** 31 - 1)
    expect(await ref.ask.turns()).toBe(-(2 ** 31))
    await ref.move(node('b'))
    expect(await ref.ask.turns()).toBe(1 - 2 ** 31)
  })
})
