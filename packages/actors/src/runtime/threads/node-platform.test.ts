// What the platform of a thread says of threads that are not this process's.
import { expect, test } from 'vitest'
import { FIRST_REMOTE_THREAD } from '../../core/platform.ts'
import { NodePlatform } from './node-platform.ts'
import { createSharedSystem } from './shared-system.ts'

test('no thread of another node is about to be replaced here, whatever number it has', () => {
  const parts = createSharedSystem(2, 2, undefined, { id: 'a~1', dataDir: undefined, zone: '' })
  const platform = new NodePlatform(parts, 0, () => {})
  const awaited = (): number[] =>
    Array.from({ length: 65_536 - FIRST_REMOTE_THREAD }, (_, at) => FIRST_REMOTE_THREAD + at).filter(one =>
      platform.awaited(one),
    )
  expect(awaited()).toEqual([])
})

test('a timer that is set after the end does not keep the process alive', () => {
  const platform = new NodePlatform(createSharedSystem(1, 1, 0), 0, () => {})
  const timers = (): number => process.getActiveResourcesInfo().filter(kind => kind === 'Timeout').length
  const before = timers()
  platform.close()
  platform.wakeAt(platform.now() + 60_000)
  expect(timers()).toBe(before)
})
