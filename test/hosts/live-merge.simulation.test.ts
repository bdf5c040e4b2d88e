// The live answers of an available actor follow a merge, though no handler runs for it.
import { behavior } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { available } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { expect, test } from 'vitest'
import { gatewayTo } from '../../packages/actors/test/fixtures/follower.ts'

const likes = behavior(import.meta, {
  name: 'likes',
  state: () => mergeable({ count: counter() }),
  handlers: { add: ctx => ctx.state.count.add(1), read: ctx => ctx.state.count.value },
  options: { read: { readonly: true } },
})

test.each([
  ['a', 'b'],
  ['b', 'a'],
])('a page at %s sees what %s has added during a partition, and after it', (near, far) =>
  simulateNodes(
    1,
    async cluster => {
      const system = cluster.system(near)
      const kind = available(likes, { durable: false })
      const [here, there] = await Promise.all([system.spawn(kind), cluster.system(far).spawn(kind)])
      cluster.cut('a', 'b')
      cluster.cut('b', 'a')
      await system.sleep(1_500)
      const { following, heard } = gatewayTo(system, here)
      let shown = 0
      /** Does what a gateway does for a live answer. */
      const follow = async (ms: number): Promise<number> => {
        for (const until = system.now() + ms; system.now() < until; await system.sleep(20)) {
          if (!heard.splice(0).some(({ changed }) => changed)) continue
          following.arm()
          shown = await here.ask.read()
        }
        return shown
      }
      following.arm()
      await there.ask.add()
      expect(await follow(500)).toBe(0)
      cluster.mend('a', 'b')
      expect(await follow(3_000)).toBe(1)
      await there.ask.add()
      expect(await follow(500)).toBe(2)
    },
    { nodes: 2 },
  ),
)
