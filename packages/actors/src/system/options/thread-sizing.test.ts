import { afterEach, expect, test, vi } from 'vitest'
import { checkSystemOptions } from './options.ts'
import { limitsThatFit } from './thread-sizing.ts'

const GIB = 2 ** 30
const machine = vi.hoisted(() => ({ bytes: 2 ** 40 }))
vi.mock('node:os', async original => ({ ...(await original<object>()), totalmem: () => machine.bytes }))
afterEach(() => void vi.restoreAllMocks())

test.each([
  ['container', GIB / 2, 64 * GIB],
  ['machine', 0, GIB / 2],
  ['machine whose cgroup has no limit', 2 ** 64, GIB / 2],
])('the defaults fit into a %s, and options override them', (_, container, total) => {
  vi.spyOn(process, 'constrainedMemory').mockReturnValue(container)
  machine.bytes = total
  expect(checkSystemOptions({ balance: 'on' })).toMatchObject({
    threads: 1,
    resourceLimits: { maxOldGenerationSizeMb: 307 },
  })
  expect(checkSystemOptions({ threads: 8, resourceLimits: { stackSizeMb: 8 } }).resourceLimits).toMatchObject({
    stackSizeMb: 8,
    maxOldGenerationSizeMb: 128,
  })
  const resourceLimits = { maxOldGenerationSizeMb: 400, maxYoungGenerationSizeMb: 96 }
  expect(checkSystemOptions({ resourceLimits }).resourceLimits).toEqual(resourceLimits)
})

const caller = { oldMb: 2_048, youngMb: 96, isSetByFlag: false }

test('no heap gets larger than Node.js would make it', () => {
  const limits = [0, 1, 3].map(threads => limitsThatFit(undefined, threads, 4_096, caller))
  expect(limits).toEqual([{}, {}, { maxOldGenerationSizeMb: 819 }])
})

test('a small heap gets a small young generation', () => {
  const youngMb = (maxOldGenerationSizeMb: number) =>
    limitsThatFit({ maxOldGenerationSizeMb }, 1, 4_096, caller).maxYoungGenerationSizeMb
  expect([64, 256, 512].map(youngMb)).toEqual([12, 48, undefined])
})
