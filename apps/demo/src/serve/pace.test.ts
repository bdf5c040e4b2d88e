import { createSystem } from '@troupe/actors'
import { expect, test } from 'vitest'
import { Batcher, type Batch } from '../batch.ts'
import { paced } from './pace.ts'

test('batches go on in parts, no faster than wanted; each airport is met before its first flight', async () => {
  await using system = await createSystem({ threads: 0 })
  const batches = system.channel<Batch>({ capacity: 2 })
  const parts = system.channel<Batch>()
  const batcher = new Batcher()
  for (const codes of [
    ['AAA', 'BBB'],
    ['BBB', 'CCC'],
  ]) {
    for (let delay = 0; delay < 500; delay++)
      batcher.add({ origin: codes[0]!, destination: codes[1]!, hour: delay % 24, delay })
    await batches.send({ ...batcher.take(), read: 0.5 })
  }
  batches.close()

  const met: string[] = []
  const meet = async (codes: readonly string[]): Promise<void> => void met.push(...codes)
  let ms = 0
  const over = paced(batches.receiver, parts.sender, { perSecond: 2_000, meet }, () => (ms += 50))
  const delays: number[] = []
  const newcomers: string[] = []
  for await (const part of parts) {
    expect(part.origins.length).toBeLessThanOrEqual(100)
    newcomers.push(...part.newcomers)
    expect(met).toEqual(newcomers)
    delays.push(...part.delays)
  }
  await over
  expect(newcomers).toEqual(['AAA', 'BBB', 'CCC'])
  expect(delays).toEqual([...Array(500).keys(), ...Array(500).keys()])
})

test('a part has only as many flights as are admitted', async () => {
  await using system = await createSystem({ threads: 0 })
  const batches = system.channel<Batch>({ capacity: 1 })
  const parts = system.channel<Batch>({ capacity: 2 })
  const batcher = new Batcher()
  for (let delay = 0; delay < 5; delay++) batcher.add({ origin: 'AAA', destination: 'BBB', hour: 0, delay })
  await batches.send({ ...batcher.take(), read: 1 })
  batches.close()

  const requests: number[] = []
  const admit = async (wanted: number): Promise<number> => (requests.push(wanted), Math.min(wanted, 3))
  await paced(batches.receiver, parts.sender, { perSecond: 2_000, meet: async () => {}, admit })
  expect((await Array.fromAsync(parts)).map(({ delays }) => Array.from(delays))).toEqual([
    [0, 1, 2],
    [3, 4],
  ])
  expect(requests).toEqual([5, 2])
})
