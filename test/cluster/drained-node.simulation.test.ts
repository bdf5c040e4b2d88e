// A thread reaches a moved actor through the node that spawned it. After a drain, no message may depend on that node.
import { behavior, node } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'

const list = behavior(import.meta, {
  name: 'list',
  state: () => [] as number[],
  handlers: { add: (ctx, n: number) => void ctx.state.push(n), all: ctx => ctx.state },
})

describe.for(['a', 'b'])('system.drain() on %s', drained => {
  test.for([0, 10_000])('loses no tell to a moved actor or key if the node is killed %d ms later', pauseMs =>
    simulateNodes(1, async cluster => {
      const [group] = await Promise.all(
        ['c', 'a', 'b'].map(name => cluster.system(name).spawn(sharded(list, { shards: 8 }))),
      )
      const sender = cluster.system('c')
      const keys = Array.from({ length: 20 }, (_, key) => group!.at(String(key)))
      const refs = [...keys, await sender.spawn(list, undefined, { on: node(drained) })]
      await Promise.all(refs.map(ref => ref.ask.add(0)))
      expect((await cluster.system(drained).drain()).left).toEqual([])
      await sender.sleep(pauseMs)
      for (const ref of refs) ref.tell.add(1)
      cluster.kill(drained)
      for (const ref of refs) ref.tell.add(2)
      await sender.sleep(15_000)
      expect(await Promise.all(refs.map(ref => ref.ask.all()))).toEqual(refs.map(() => [0, 1, 2]))
    }),
  )
})

test.for(['abc', 'acb', 'bac', 'bca', 'cab', 'cba'])(
  'sharded keys answer after a drain of one node and a kill of another: %s',
  order =>
    simulateNodes(1, async cluster => {
      const [drained, killed, survivor] = order.split('') as [string, string, string]
      const system = cluster.system(survivor)
      const group = await system.spawn(sharded(list, { shards: 8 }))
      const readAll = () => Promise.all(Array.from({ length: 24 }, (_, key) => group.at(String(key)).ask.all()))
      await readAll()
      await cluster.system(drained).drain()
      await system.sleep(3_000)
      cluster.kill(killed)
      await system.sleep(15_000)
      await expect(readAll()).resolves.toHaveLength(24)
    }),
)
