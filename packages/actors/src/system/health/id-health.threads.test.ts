import { expect, test, vi } from 'vitest'
import type { Core } from '../../core/thread/core.ts'
import { receiver } from '../../hosting/host.ts'
import { createSystem } from '../create-system.ts'
import { idHealth } from './id-health.ts'
import { behavior } from '../../api/behavior.ts'
import { createSharedSystem } from '../../runtime/threads/shared-system.ts'
import { incarnationLimit } from '../../runtime/lanes/thread-table.ts'

test('health() has the used share of thread ids from a half on', async () => {
  await using system = await createSystem({ threads: 0 })
  expect(system.health()).not.toHaveProperty('idsUsed')
  const count = vi.spyOn(receiver(system).core.platform, 'threadIdCount', 'get').mockReturnValue(2_048)
  expect(system.health().idsUsed).toBeCloseTo(0.5)
  count.mockRestore()
})

test('the threads of other nodes count too', () => {
  const platform = { threadIdCount: 2, node: { places: { taken: 46_080, capacity: 61_440 } } }
  expect(idHealth({ platform, directory: { serialsUsed: 0 } } as Core)).toEqual({ idsUsed: 0.75 })
})

test('nodes do not run out of ids together', () => {
  const nodes = Array.from(
    { length: 8 },
    () => createSharedSystem(1, 1, undefined, { id: 'a~1', dataDir: undefined, zone: '' }).node!,
  )
  expect(new Set(nodes.map(incarnationLimit)).size).toBeGreaterThan(1)
  expect(new Set(nodes.map(({ places }) => places.byteLength)).size).toBeGreaterThan(1)
})

const idle = behavior(import.meta, { name: 'idle', state: () => ({}), handlers: {} })

test('the serials of actors count too, and a spawn is refused when none is left', async () => {
  await using system = await createSystem({ threads: 0 })
  const { directory } = receiver(system).core
  directory.skipSerials(0, 2 ** 39 - 1)
  await system.spawn(idle)
  expect(system.health().idsUsed).toBe(0.5)
  directory.skipSerials(0, 2 ** 39 - 2)
  expect((await system.spawn(idle)).id).toBe(`idle#0.0.${2 ** 40 - 1}`)
  for (let attempt = 0; attempt < 2; attempt++) await expect(system.spawn(idle)).rejects.toThrow('restart the process')
})
