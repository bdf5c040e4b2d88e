// `node('b', 1)` names thread 1 of node b, or the thread that has replaced it.
import { behavior, node } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { UNRELATED_MODULE } from '../under-way/columns.ts'

const echo = behavior(import.meta, { name: 'echo', state: () => ({}), handlers: { ping: () => 'pong' } })

test.for([1, 2, 3])('other nodes can name a thread that upgrades have replaced, seed %i', seed =>
  simulateNodes(seed, async cluster => {
    for (const newcomer of ['d', 'e']) {
      await cluster.system('b').upgrade(UNRELATED_MODULE)
      await cluster.join(newcomer)
      for (const system of [cluster.system(newcomer), cluster.system('a')]) {
        await system.sleep(2_000)
        const ref = await system.spawn(echo, undefined, { on: node('b', 1) })
        await ref.move(node('c'))
        await ref.move(node('b', 1))
        expect(await ref.ask.ping()).toBe('pong')
        await expect(ref.move(node('b', 99))).rejects.toThrow("node 'b' has no thread 99")
      }
    }
  }),
)
