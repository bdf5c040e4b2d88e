import { afterEach, expect, test, vi } from 'vitest'
import { checkSystemOptions } from './options.ts'
import { limitsThatFit, fitPoolToMemory } from './thread-sizing.ts'

const GIB = 2 ** 30
const machine = vi.hoisted(() => ({ bytes: 2 ** 40, cores: 8 }))
vi.mock('node:os', async original => ({
  ...(await original<object>()),
  totalmem: () => machine.bytes,
  availableParallelism: () => machine.cores,
}))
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

test.for([
  { gib: 0.25, offload: {}, maxThreads: 1, heapMb: 153 },
  { gib: 0.5, offload: {}, maxThreads: 2, heapMb: 153 },
  { gib: 4, offload: {}, maxThreads: 8, heapMb: 307 },
  { gib: 4, offload: { maxThreads: 2, resourceLimits: { stackSizeMb: 8 } }, maxThreads: 2, heapMb: 1_228 },
  { gib: 0.5, offload: { minThreads: 3 }, maxThreads: 3, heapMb: 128 },
])(
  'the thread pool of run() fits into a container of $gib GiB with $offload',
  ({ gib, offload, maxThreads, heapMb }) => {
    vi.spyOn(process, 'constrainedMemory').mockReturnValue(gib * GIB)
    machine.bytes = 64 * GIB
    expect(checkSystemOptions({ offload }).offload).toMatchObject({
      maxThreads,
      resourceLimits: { ...offload.resourceLimits, maxOldGenerationSizeMb: heapMb },
    })
  },
)

test('the thread pool of run() is not reduced outside a container, or with an explicit limit', () => {
  machine.bytes = GIB
  const unset = { minThreads: 0, maxThreads: undefined, resourceLimits: undefined }
  const limited = { ...unset, resourceLimits: { maxOldGenerationSizeMb: 400 } }
  expect(fitPoolToMemory(unset, 1_024, caller)).toEqual(unset)
  expect(fitPoolToMemory(unset, 512, { ...caller, isSetByFlag: true })).toEqual(unset)
  expect(fitPoolToMemory(limited, 512, caller)).toEqual(limited)
})
