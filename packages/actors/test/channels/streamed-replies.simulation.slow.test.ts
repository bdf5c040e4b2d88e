// Channels as streamed replies, with the producer, the home and the reader on any threads and nodes, while homes move.
import { node, type Receiver, type System, thread } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { End } from '../../src/core/channels/ends.ts'
import { StreamReader } from '../../src/core/channels/stream.ts'
import { agent, type Ending } from '../fixtures/club.ts'

const seeds = Array.from({ length: Number(process.env['SEEDS'] ?? 25) }, (_, n) => n + 1)
const readerOf = (values: Receiver<number>): StreamReader => new StreamReader(End.chanOf(values as unknown as End))

/** Around 16 values, the home moves to the reader. */
const wordsOf = (seed: number): number => [0, 3, 15, 17, 40][seed % 5]!
async function answer(system: System, seed: number, words: number, end: Ending): Promise<Receiver<number>> {
  const ref = await system.spawn(agent, undefined, { on: [node('b'), thread(1), thread(0)][seed % 3]! })
  return await ref.ask.answer(words, end, [0, 4, 100, 1][seed % 4])
}
const quiet = (system: System): void => {
  for (const event of ['fault', 'log'] as const) system.on(event, () => {})
}

test.for([
  ['close', 'done'],
  ['fail', 'spent'],
  ['refuse', 'spent'],
  ['throw', 'the secret key is wrong'],
] as const)('a reader gets all values, and then how the producer has ended: %s', async ([end, expected]) => {
  for (const seed of seeds) {
    await simulateNodes(
      seed,
      async cluster => {
        for (const name of ['a', 'b']) quiet(cluster.system(name))
        const system = cluster.system('a')
        const values = await answer(system, seed, wordsOf(seed), end)
        if (seed % 2 === 0) await system.sleep(100)
        const reader = readerOf(values)
        for (let n = 0; n < wordsOf(seed); n++) expect(await reader.receive()).toMatchObject({ value: n })
        const last = await reader.receive().then(
          ({ done }) => done && 'done',
          (error: Error & { code?: string }) => error.code ?? error.message,
        )
        expect(last, `seed ${seed}`).toBe(expected)
      },
      { nodes: 2, threads: 2 },
    )
  }
})

test.for(['sends', 'waits'] as const)('a producer that %s ends without a fault when its reader leaves', async how => {
  for (const seed of seeds) {
    await simulateNodes(
      seed,
      async cluster => {
        const events: string[] = []
        for (const name of ['a', 'b']) {
          cluster.system(name).on('log', ({ text }) => void events.push(text))
          cluster.system(name).on('fault', () => void events.push('fault'))
        }
        const system = cluster.system('a')
        const words = wordsOf(seed)
        const reader = readerOf(await answer(system, seed, how === 'sends' ? Infinity : words, 'wait'))
        for (let n = 0; n < words; n++) await reader.receive()
        const pending = reader.receive()
        reader.leave()
        await pending
        await system.sleep(1_000)
        expect(events, `seed ${seed}`).toEqual(['ended'])
      },
      { nodes: 2, threads: 2 },
    )
  }
})
