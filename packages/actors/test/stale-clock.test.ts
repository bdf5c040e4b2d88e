// A frame has 32 bits for a deadline, which its receiver completes from a clock that it last read before it fell idle.
import { thread } from '@troupe/actors'
import { simulate } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { counter } from './fixtures/actors.ts'

const DAY_MS = 86_400_000

test.each([
  { idle: 26 * DAY_MS, deadline: 5_000 },
  { idle: DAY_MS / 2, deadline: 24.5 * DAY_MS },
])('a thread that was idle for $idle ms answers an ask with a deadline of $deadline ms', ({ idle, deadline }) =>
  simulate(1, async sim => {
    const ref = await sim.spawn(counter, 0, { on: thread(1) })
    await sim.sleep(idle)
    expect(await ref.with({ deadline }).ask.add(1)).toBe(1)
  }),
)
