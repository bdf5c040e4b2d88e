// What a fence keeps when its actor does not.
import { behavior } from '@troupe/actors'
import { fenced } from '@troupe/lock'
import { expect, test } from 'vitest'
import { createTestSystem } from '../../../test/harness/system.ts'
import { thrown } from './ways-of-hosting.ts'

let starts = 0
const fragile = behavior(import.meta, {
  name: 'fragile',
  state() {
    if (++starts === 2) throw new Error('not yet')
    return { value: 0 }
  },
  handlers: {
    set: (ctx, value: number) => (ctx.state.value = value),
    fail() {
      throw new Error('a bug')
    },
  },
  supervision: { onFault: 'restart' },
})

test('who was refused before a fault is refused after it, also where the first restart fails', async () => {
  await using system = await createTestSystem({ threads: 0 })
  system.on('fault', () => {})
  const ref = await system.spawn(fenced(fragile))
  expect(await ref.ask.set(6n, 1)).toBe(1)
  await thrown(ref.ask.fail(6n))
  expect(await thrown(ref.ask.set(5n, 2))).toMatchObject({ code: 'stale-token' })
  expect(await ref.ask.set(6n, 3)).toBe(3)
  expect(starts).toBe(3)
})
