// Compares queries with a filter over plain states while a deployment replaces processes one by one.
import { behavior } from '@troupe/actors'
import { countKeys, persistent } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { generator } from '../chaos/chance.ts'
import { type Processes, withProcesses } from '../processes/simulated.ts'

async function start(processes: Processes, large: number) {
  const order = behavior(import.meta, {
    name: 'order',
    state: () => ({ total: 0 }),
    index: ({ total }) => ({ isLarge: total >= large }),
    handlers: { set: (ctx, total: number) => (ctx.state.total = total) },
  })
  const system = processes.start()
  return { system, large, orders: await system.spawn(sharded(persistent(order), { shards: 1 })) }
}

test.each([1, 2, 3].flatMap(seed => [3, 7].map(next => [next, seed] as const)))(
  'a complete answer is right while the constant goes from 7 to %i (seed %i)',
  (next, seed) =>
    withProcesses(async processes => {
      const random = generator(seed)
      const below = (end: number): number => Math.floor(random() * end)
      const running = [await start(processes, 7), await start(processes, 7)]
      const totals: number[] = []
      const writeAndCompare = async (mustBeComplete: boolean): Promise<void> => {
        for (let key = 0; key < 6; key++) {
          await running[below(running.length)]!.orders.at(`k${key}`).ask.set((totals[key] = below(10)))
          for (const { orders, large } of running) {
            const answer = await countKeys(orders, { where: { isLarge: true }, partial: true })
            if (mustBeComplete || large === next || !answer.incomplete)
              expect(answer).toEqual({ count: totals.filter(total => total >= large).length })
          }
        }
      }
      await writeAndCompare(true)
      for (const _replaced of [1, 2]) {
        running.push(await start(processes, next))
        await writeAndCompare(next === 7)
        await running.shift()!.system.close()
        await writeAndCompare(next === 7)
      }
      await writeAndCompare(true)
      expect(processes.problems).toEqual([])
    }, seed),
)

test('if two running builds differ in a constant that an index uses, the older refuses queries, and names the constant', () =>
  withProcesses(async processes => {
    const running = [await start(processes, 7), await start(processes, 3)]
    await running[1]!.orders.at('a').ask.set(5)
    await expect(countKeys(running[0]!.orders)).rejects.toThrow('the same values of large')
    expect(await countKeys(running[1]!.orders)).toEqual({ count: 1 })
  }))

test('an answer that is incomplete as other values keep writing names their variables', () =>
  withProcesses(async processes => {
    const [writer, reader] = [await start(processes, 7), await start(processes, 3)]
    const reasons: (string | undefined)[] = []
    const write = async (): Promise<void> => {
      for (let total = 1; total <= 50; total++) await writer.orders.at('a').ask.set(4 + (total % 2))
    }
    const query = async (): Promise<void> => {
      while (reasons.length < 50) reasons.push((await countKeys(reader.orders, { partial: true })).incomplete?.why)
    }
    await writer.orders.at('a').ask.set(100)
    await Promise.all([write(), query()])
    expect(reasons).toContainEqual(expect.stringContaining('the same values of large'))
  }))
