import { expect, test } from 'vitest'
import type { TurnThread } from '../thread.ts'
import { Backlog } from './backlog.ts'

test('a flood of asks with short deadlines is announced four times a second, and forgotten soon after its end', () => {
  let [now, announcements] = [0, 0]
  const backlog = new Backlog({
    platform: { now: () => now },
    nodes: { everywhere: [1] },
    peers: { hasLost: () => false },
    calls: { send: () => announcements++ },
  } as unknown as TurnThread)
  for (; now < 1_000; now++) backlog.note(10, now)
  expect([announcements, backlog.exists]).toEqual([4, true])
  now += 500
  expect(backlog.exists).toBe(false)
})
