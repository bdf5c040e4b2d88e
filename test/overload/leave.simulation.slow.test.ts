// Calls share the links and threads with the moves of a leave, so those must not all start at once.
import { behavior } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { receiver } from '../../packages/actors/test/fixtures/store-access.ts'

const KEYS = 2_400
/** The hook keeps its shard from carrying it, so each key has a move of its own. */
const tally = behavior(import.meta, {
  name: 'tally',
  state: () => 0,
  stopping() {},
  handlers: { work: ctx => ++ctx.state },
})

test('the keys of many shards leave a node a part at a time', () =>
  simulateNodes(
    1,
    async cluster => {
      const old = cluster.system('a')
      const tallies = await old.spawn(sharded(tally))
      await Promise.all(Array.from({ length: KEYS }, (_, key) => tallies.at(`${key}`).ask.work()))
      await cluster.join('b')
      const { departures } = receiver(old).core.handoffs
      const left = cluster.leave('a').then(() => true)
      let peak = 0
      while (!(await Promise.race([left, cluster.system('b').sleep(2)])))
        peak = Math.max(peak, departures.leaving.length)
      expect(peak).toBeGreaterThan(0)
      expect(peak).toBeLessThan(KEYS / 3)
    },
    { nodes: 1, threads: 0, latency: 5, steps: Infinity },
  ))
