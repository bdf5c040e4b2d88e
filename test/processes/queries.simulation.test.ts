// Queries after a deployment of several processes that share a store and form no cluster.
import { behavior } from '@troupe/actors'
import { countKeys, persistent } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { expect, test, vi } from 'vitest'
import { withProcesses } from './simulated.ts'

function build(large: number) {
  const order = behavior(import.meta, {
    name: 'order',
    state: (init: { total: number }) => ({ ...init }),
    index: ({ total }) => ({ isLarge: total >= large }),
    handlers: { set: (ctx, total: number) => (ctx.state.total = total) },
  })
  return sharded(persistent(order), { shards: 1, init: { total: 0 } })
}

test.each([
  ['closed', 1_500],
  ['frozen', 13_000],
])('what an old process has indexed is repaired when it is %s, although two others stay', (how, withinMs) =>
  withProcesses(async processes => {
    const old = processes.start()
    const ofOld = await old.spawn(build(100))
    const ofNew = await Promise.all([processes.start(), processes.start()].map(one => one.spawn(build(50))))
    await ofOld.at('a').ask.set(70)
    if (how === 'closed') await old.close()
    else processes.freeze(old)
    await processes.sleep(withinMs)
    for (const orders of ofNew) expect(await countKeys(orders, { where: { isLarge: true } })).toEqual({ count: 1 })
  }),
)

test('a script of the same build causes no reindexing', () =>
  withProcesses(async processes => {
    const ofServer = await processes.start(1).spawn(build(50))
    const writes = (['reset', 'repair'] as const).map(name => vi.spyOn(processes.cluster.database.index, name))
    for (const count of [2, 4]) {
      const script = processes.start()
      const ofScript = await script.spawn(build(50))
      await Promise.all([ofScript, ofServer].map((orders, at) => orders.at(`${count + at}`).ask.set(70)))
      expect(await countKeys(ofScript, { where: { isLarge: true } })).toEqual({ count })
      await script.close()
      await processes.sleep(2_000)
      expect(await countKeys(ofServer, { where: { isLarge: true } })).toEqual({ count })
    }
    for (const write of writes) expect(write).not.toHaveBeenCalled()
  }))
