// A key gets each message once and in order, while it goes idle, moves, and nodes leave.
import { behavior, type Context, type Keyed } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { type Disturbances, simulateNodes } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { seedsFrom } from '../harness/first-seed.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 12)
const KEYS = ['a', 'b', 'c']
const ENTRIES = Array.from({ length: 60 }, (_, entry) => entry)

const definition = {
  state: (): number[] => [],
  handlers: {
    add: (ctx: Context<number[]>, entry: number) => void ctx.state.push(entry),
    entries: (ctx: Context<number[]>) => ctx.state,
  },
}
const book = behavior(import.meta, { name: 'book', ...definition })
const checkpointedBook = behavior(import.meta, { name: 'checkpointed book', checkpoint: 'turn', ...definition })

const GROUPS = {
  persistent: sharded(persistent(book), { shards: 2, idle: 10 }),
  checkpointed: sharded(checkpointedBook, { shards: 2, idle: 10 }),
}

describe.each(Object.entries(GROUPS))('%s keys', (_, group) => {
  test.each<Disturbances>([{}, { moves: false }])('lose no tell under %j', async disturb => {
    for (const seed of seedsFrom(0, SEEDS)) {
      await simulateNodes(
        seed,
        async cluster => {
          const system = cluster.system('a')
          const books: Keyed<typeof book> = await system.spawn(group)
          const fill = async (key: string, index: number): Promise<number[]> => {
            for (const entry of ENTRIES) {
              books.at(key).tell.add(entry)
              await system.sleep(3 + 8 * index)
            }
            return await books.at(key).ask.entries()
          }
          expect(await Promise.all(KEYS.map(fill))).toEqual(KEYS.map(() => ENTRIES))
        },
        { disturb },
      )
    }
  })
})
