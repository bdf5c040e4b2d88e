import { expect, test, vi } from 'vitest'
import type { Platform } from '../core/platform.ts'
import { receiver } from '../hosting/host.ts'
import { createSystem } from './create-system.ts'
import { threadIdHealth } from './thread-id-health.ts'

test('health() has the used share of thread ids from a half on', async () => {
  await using system = await createSystem({ threads: 0 })
  expect(system.health()).not.toHaveProperty('threadIdsUsed')
  const count = vi.spyOn(receiver(system).core.platform, 'threadIdCount', 'get').mockReturnValue(2_048)
  expect(system.health().threadIdsUsed).toBeCloseTo(0.5)
  count.mockRestore()
})

test('the threads of other nodes count too', () => {
  const platform = { threadIdCount: 2, node: { places: { length: 46_080 } } } as Platform
  expect(threadIdHealth(platform)).toEqual({ threadIdsUsed: 0.75 })
})
