import { afterEach, expect, test, vi } from 'vitest'
import { heapThatFits } from './container.ts'
import { checkSystemOptions } from './options.ts'

const GIB = 2 ** 30
afterEach(() => void vi.restoreAllMocks())

test('the defaults fit into a container, and options override them', () => {
  vi.spyOn(process, 'constrainedMemory').mockReturnValue(GIB / 2)
  expect(checkSystemOptions({ balance: 'on' })).toMatchObject({
    threads: 1,
    resourceLimits: { maxOldGenerationSizeMb: 307 },
  })
  expect(checkSystemOptions({ threads: 8, resourceLimits: { stackSizeMb: 8 } }).resourceLimits).toEqual({
    stackSizeMb: 8,
    maxOldGenerationSizeMb: 128,
  })
  const resourceLimits = { maxOldGenerationSizeMb: 400 }
  expect(checkSystemOptions({ resourceLimits }).resourceLimits).toEqual(resourceLimits)
})

test.each([0, 2 ** 64])('a limit of %d is none', bytes => {
  vi.spyOn(process, 'constrainedMemory').mockReturnValue(bytes)
  expect(checkSystemOptions({ threads: 64 }).resourceLimits).toBeUndefined()
})

test('no heap gets larger than Node.js would make it', () => {
  expect([0, 1, 3].map(threads => heapThatFits(4 * GIB, threads, 2 * GIB))).toEqual([undefined, undefined, 819])
})
