// A node that closes answers its last calls with SystemClosed. Other nodes must not take that for their own end.
import { behavior, type Keyed } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const SEEDS = Array.from({ length: 20 }, (_, seed) => seed)
const KEYS = ['1', '2', '3', '4']

const inbox = behavior(import.meta, {
  name: 'inbox',
  state: () => ({ last: 0 }),
  handlers: {
    put: (ctx, n: number) => void (ctx.state.last = n),
    last: ctx => ctx.state.last,
  },
})
const sender = behavior(import.meta, {
  name: 'sender',
  state: () => ({}),
  handlers: { send: (_ctx, to: Keyed<typeof inbox>, n: number) => KEYS.forEach(key => to.at(key).tell.put(n)) },
})

test.each(SEEDS)('a group is not reported missing while the node of its coordinator closes: seed %i', seed =>
  simulateNodes(
    seed,
    async cluster => {
      const [a, b] = [cluster.system('a'), cluster.system('b')]
      const faults: string[] = []
      b.on('fault', ({ error }) => faults.push(String(error)))
      const inboxes = sharded(inbox, { shards: 1 })
      await a.spawn(inboxes)
      const key = (await b.spawn(inboxes)).at('key')
      key.tell.put(1)
      await b.sleep(seed % 4)
      await a.close()
      await b.sleep(1_000)
      expect(faults).toEqual([])
    },
    { nodes: 2, threads: 2 },
  ),
)

test.each(SEEDS)('a replicated actor goes on telling after the node of a receiver has closed: seed %i', seed =>
  simulateNodes(
    seed,
    async cluster => {
      const [a, b] = [cluster.system('a'), cluster.system('b')]
      const inboxes = sharded(inbox, { shards: 2 })
      await a.spawn(inboxes)
      const to = await b.spawn(inboxes)
      const from = await b.spawn(replicated(sender, { replicas: 1, nodes: ['b'], durable: false }))
      await from.ask.send(to, 1)
      await b.sleep(100)
      await Promise.all([a.close(), b.sleep(seed).then(() => from.ask.send(to, 2))])
      await b.sleep(1_000)
      await from.ask.send(to, 3)
      await b.sleep(5_000) // a tell that was on its way to the node holds up the next until it counts as lost
      for (const key of KEYS) expect(await to.at(key).ask.last()).toBe(3)
    },
    { nodes: 2, threads: 2 },
  ),
)
