// Queries after a deployment of several processes that share a store and form no cluster.
import { behavior } from '@troupe/actors'
import { countKeys, persistent } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { withProcesses } from './simulated.ts'

let large = 50
const order = behavior(import.meta, {
  name: 'order',
  state: () => ({ total: 0 }),
  index: ({ total }) => ({ isLarge: total >= large }),
  handlers: { set: (ctx, total: number) => (ctx.state.total = total) },
})

test.each([
  ['closed', 1_500],
  ['frozen', 13_000],
])('what an old process has indexed is repaired when it is %s, although two others stay', (how, withinMs) =>
  withProcesses(async processes => {
    const old = processes.start()
    const [ofOld, ...ofNew] = await Promise.all(
      [old, processes.start(), processes.start()].map(one => one.spawn(sharded(persistent(order), { shards: 1 }))),
    )
    await processes.sleep(6_000)
    large = 100 // Simulated processes share their modules, so the constant changes for the old one's turn.
    await ofOld!.at('a').ask.set(70)
    large = 50
    if (how === 'closed') await old.close()
    else processes.freeze(old)
    await processes.sleep(withinMs)
    for (const orders of ofNew) expect(await countKeys(orders, { where: { isLarge: true } })).toEqual({ count: 1 })
  }),
)
