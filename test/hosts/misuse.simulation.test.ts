// Uses of a host that cannot work are refused or reported.
import { behavior, pool } from '@troupe/actors'
import { simulate, simulateNodes } from '@troupe/actors/testing'
import { lockServer } from '@troupe/lock'
import { available } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { expect, test } from 'vitest'

test('a lock server is refused where two actors would grant one lock', async () => {
  expect(() => pool(lockServer)).toThrow('would grant the same locks')
  expect(() => pool(lockServer, { size: 1 })).not.toThrow()
  const spawned = simulate(1, sim => sim.spawn(available(lockServer as unknown as typeof stock, { durable: false })))
  await expect(spawned).rejects.toThrow('mergeable')
})

const stock = behavior(import.meta, {
  name: 'stock',
  state: () => mergeable({ items: counter() }),
  handlers: {
    add: (ctx, count: number) => ctx.state.items.add(count),
    count: ctx => ctx.state.items.add(1),
    repair: ({ state: { items } }) => items.value < 0 && items.add(-items.value),
  },
})

test.for([
  ['count', [expect.stringContaining("'count' changes the state after every merge")]],
  ['repair', []],
] as const)('a merged handler is reported if it always changes the state: %s', async ([merged, expected]) => {
  await simulateNodes(
    1,
    async cluster => {
      const [a, b] = [cluster.system('a'), cluster.system('b')]
      const warnings: string[] = []
      const ref = await a.spawn(available(stock, { durable: false, merged }))
      await b.spawn(available(stock, { durable: false, merged }))
      b.on('log', ({ level, text }) => level === 'warn' && warnings.push(text))
      for (let count = -3; count < 30; count++) await ref.ask.add(count)
      await a.sleep(1_000)
      expect(warnings).toEqual(expected)
    },
    { nodes: 2 },
  )
})
