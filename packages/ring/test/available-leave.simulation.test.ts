// The host of a node's copies stops some time before the node has left. Other nodes must not send to it until then.
import { behavior } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { available, sharded } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { expect, test } from 'vitest'

const votes = behavior(import.meta, {
  name: 'votes',
  state: () => mergeable({ count: counter() }),
  handlers: {
    add(ctx) {
      ctx.state.count.add(1)
      return ctx.state.count.value
    },
  },
})
const KEYS = Array.from({ length: 12 }, (_, at) => `key ${at}`)

test('every call is answered while a node leaves, and sees the calls before it', async () => {
  await simulateNodes(
    1,
    async cluster => {
      const open = (name: string) => cluster.system(name).spawn(sharded(available(votes, { durable: false })))
      for (const name of ['a', 'd']) await open(name)
      const group = await open('c')
      // The first thread that is asked to be the heir does not answer, which makes the leave slow.
      await cluster.system('c').sleep(1_200)
      cluster.block('b', 1)
      const leave = { isOver: false }
      const left = cluster.leave('a', { deadline: 1_000 }).then(() => (leave.isOver = true))
      for (let round = 1; !leave.isOver; round++) {
        expect(await Promise.all(KEYS.map(key => group.at(key).ask.add()))).toEqual(KEYS.map(() => round))
        await cluster.system('c').sleep(50)
      }
      await left
    },
    { nodes: 4, steps: 100_000 },
  )
})
