// A caller that is cut off from the oldest node can look up no name, and still reaches the keys that it has opened.
import { behavior } from '@troupe/actors'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { restart, simulateWithDisks } from '../harness/disks.ts'

const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({ count: 0 }),
  handlers: { add: ctx => ++ctx.state.count },
})
const tallies = sharded(replicated(tally))
const KEYS = ['k0', 'k1', 'k2', 'k3', 'k4', 'k5']

test.for(['a', 'c'])('keys answer through followers while the caller is cut off from node %s', node =>
  simulateWithDisks(1, async cluster => {
    const created = await cluster.system('a').spawn(tallies)
    await Promise.all(KEYS.map(key => created.at(key).ask.add()))
    const caller = await restart(cluster, 'z')
    const group = await caller.spawn(tallies)
    const add = () => Promise.all(KEYS.map(key => group.at(key).ask.add()))
    await add()
    cluster.cut(node, 'z')
    cluster.cut('z', node)
    for (let count = 3; count < 33; count++) {
      expect(await add()).toEqual(KEYS.map(() => count))
      await caller.sleep(500)
    }
  }),
)
