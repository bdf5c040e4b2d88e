// `goAll` with a function starts one goroutine on each worker thread.
import { createSystem, goroutine, type System } from '@troupe/actors'
import { simulate } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { share } from './fixtures/thread-share.ts'

const onEach = (system: Pick<System, 'goAll'>) => system.goAll((index, count) => share(index, count))
const nested = goroutine(import.meta, 'nested', ctx => onEach(ctx))

test.each([
  [0, ['0 of 1 on 0']],
  [3, ['0 of 3 on 1', '1 of 3 on 2', '2 of 3 on 3']],
])(
  'with %i threads, goAll gives each goroutine its index, the total count and a thread of its own',
  (threads, expected) =>
    simulate(
      1,
      async sim => {
        expect(await onEach(sim)).toEqual(expected)
        expect(await sim.go(nested()).done).toEqual(expected)
        expect(() => sim.goAll(share, { limit: 1 } as never)).toThrow("'limit'")
      },
      { threads },
    ),
)

test.each([
  [true, ['0 of 2 on 1', '1 of 2 on 2']],
  [false, ['0 of 1 on 2']],
])(
  'goAll with one goroutine on each thread includes a lost thread only if it is replaced: %s',
  (replaceThreads, expected) =>
    simulate(
      1,
      async sim => {
        sim.on('threadLost', () => {}).on('threadNotReplaced', () => {})
        sim.loseThread(1)
        await sim.sleep(5_000)
        expect(await onEach(sim)).toEqual(expected)
      },
      { replaceThreads },
    ),
)

test('goAll with one goroutine on each thread includes the threads that start on demand', async () => {
  await using system = await createSystem()
  const shares = await onEach(system)
  expect(shares).toEqual(shares.map((_, index) => `${index} of ${shares.length} on ${index + 1}`))
})
