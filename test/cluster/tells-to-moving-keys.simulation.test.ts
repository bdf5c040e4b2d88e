// A key drops a replicated actor's tell as a duplicate if a later one has overtaken it, so moves must keep their order.
import { behavior, type Ref } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const receiver = behavior(import.meta, {
  name: 'receiver',
  state: () => ({ count: 0 }),
  handlers: {
    add: (ctx, expected: number) => void (ctx.state.count === expected && ctx.state.count++),
    read: ctx => ctx.state.count,
  },
})
const teller = behavior(import.meta, {
  name: 'teller',
  state: (keys: Ref<typeof receiver>[]) => keys,
  handlers: { tellAll: (ctx, count: number) => ctx.state.forEach(key => key.tell.add(count)) },
})

test.for([1, 2, 3, 4, 5, 6])(
  'sharded keys get each tell of a replicated actor in order while their node leaves: seed %i',
  seed =>
    simulateNodes(
      seed,
      async cluster => {
        const a = cluster.system('a')
        const [group] = await Promise.all(
          cluster.names.map(name => cluster.system(name).spawn(sharded(receiver, { shards: 4 }))),
        )
        const keys = Array.from({ length: 60 }, (_, key) => group!.at(`${key}`))
        const sender = await a.spawn(replicated(teller, { replicas: 1, durable: false, nodes: ['a'] }), keys)
        await Promise.all([sender.ask.tellAll(0), a.sleep(1_000)])
        const left = cluster.leave('b')
        for (let count = 1; count < 30; count++) await Promise.all([sender.ask.tellAll(count), a.sleep(count)])
        await Promise.all([left, a.sleep(1_000)])
        expect(new Set(await Promise.all(keys.map(key => key.ask.read())))).toEqual(new Set([30]))
      },
      { nodes: 2, threads: 1, latency: 5 },
    ),
)
