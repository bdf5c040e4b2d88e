// The replicas of each key stay on separate nodes through a rolling update in which every node gets a new name.
import { behavior } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const counter = behavior(import.meta, { name: 'counter', state: () => 0, handlers: { add: ctx => ++ctx.state } })
const counters = sharded(replicated(counter, { durable: false }), { shards: 4 })
const KEYS = Array.from({ length: 8 }, (_, n) => `key ${n}`)

test.each(['before', 'after'])('all keys survive a loss if each new node joins %s an old one leaves', order =>
  simulateNodes(1, async cluster => {
    const addAll = async (node: string): Promise<number[]> => {
      const group = await cluster.system(node).spawn(counters)
      return await Promise.all(KEYS.map(key => group.at(key).with({ deadline: 20_000 }).ask.add()))
    }
    await addAll('a')
    for (const [old, fresh] of Object.entries({ a: 'd', b: 'e', c: 'f' })) {
      if (order === 'before') await cluster.join(fresh)
      await cluster.leave(old)
      if (order === 'after') await (await cluster.join(fresh)).sleep(2_000)
    }
    cluster.kill('d')
    expect(await addAll('f')).toEqual(KEYS.map(() => 2))
  }),
)
